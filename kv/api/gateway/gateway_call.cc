#include "kv/api/gateway/gateway_call.h"

#include "kv/api/protocol/errors.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

// At least kLargeResponse, so that the write of each piece has a timeout.
constexpr std::size_t kJsonPieceBytes = 128 << 10;
// A smaller message is one chunk while memory lasts, because some clients parse each chunk by itself.
constexpr std::size_t kMaxWholeMessageBytes = 4 << 20;

HttpResponse JsonHead(int status) {
  return {.status = status,
          .content_type = "application/json",
          .body = "",
          .headers = {{"Grpc-Metadata-Content-Type", "application/grpc"}}};
}

}  // namespace

GatewayCall::GatewayCall(Host& gateway, Id id, Request request)
    : gateway_(gateway),
      backend_(gateway.poller().backend()),
      id_(id),
      request_(std::move(request)),
      values_(request_.body.bytes) {}

void GatewayCall::Start() {
  if (backend_.draining.load()) return Abort(errors::Stopped());
  request_.websocket ? ReadWebSocket() : BeginCall();
}

void GatewayCall::BeginCall() {
  absl::StatusOr<std::optional<Bytes>> message = NextMessage();
  // On a bidirectional stream, etcd's gateway reports a malformed first message as Unknown.
  if (!message.ok())
    return Abort(is_bidi_stream() ? absl::UnknownError(message.status().message()) : message.status());
  first_ = *std::move(message);
  if (!is_bidi_stream()) {
    if (!first_) first_ = Bytes::Own("");
    FreeBody();
  }
  handler_ = &gateway_.poller().BeginCall(*this, std::move(request_.context));
}

absl::StatusOr<std::optional<Bytes>> GatewayCall::NextMessage() {
  if (first_) return std::exchange(first_, std::nullopt);
  CAIRN_ASSIGN_OR_RETURN(const std::optional<std::string_view> json, values_.Next());
  if (!json) return std::nullopt;
  return RequestFromJson(method_, *json);
}

void GatewayCall::FreeBody() {
  values_ = JsonValues("");
  request_.body.Free();
}

void GatewayCall::Read() { gateway_.Post(id_, &GatewayCall::DeliverMessage); }

void GatewayCall::DeliverMessage() {
  const absl::StatusOr<std::optional<Bytes>> message = NextMessage();
  if (message.ok() && *message) return handler_->OnMessage(**message);
  FreeBody();
  // As in etcd, a malformed later message only ends a request's body.
  if (!request_.websocket || !is_bidi_stream()) return handler_->OnHalfClosed();
  message.ok() ? ReadWebSocket() : handler_->OnBadMessage(message.status());
}

void GatewayCall::ReadWebSocket() {
  request_.exchange.Read([&gateway = gateway_, id = id_](HttpBody body) {
    gateway.Post(id, [body = std::move(body)](GatewayCall& call) mutable {
      call.OnWebSocketMessage(std::move(body));
    });
  });
}

void GatewayCall::OnWebSocketMessage(HttpBody body) {
  if (!is_bidi_stream()) {
    ReadWebSocket();  // Further messages are dropped, so that a disconnect is noticed.
    if (handler_ != nullptr) return;
  }
  request_.body = std::move(body);
  values_ = JsonValues(request_.body.bytes);
  handler_ == nullptr ? BeginCall() : DeliverMessage();
}

void GatewayCall::Write(EncodedMessage message) {
  message_ = std::move(message);
  ScheduleSend();
}

void GatewayCall::Finish(const absl::Status& status) {
  status_ = status;
  ScheduleSend();
}

void GatewayCall::Cancel() {
  if (large_) return;  // Each piece has a write timeout, which spares a client that still reads.
  gateway_.Post(id_, [](GatewayCall& call) { call.Abort(RequestCanceled()); });
}

void GatewayCall::ScheduleSend() {
  if (!std::exchange(sending_, true)) gateway_.Post(id_, &GatewayCall::SendNext);
}

void GatewayCall::SendNext() {
  if (message_) {
    EncodedMessage message = *std::exchange(message_, std::nullopt);
    if (!IsLarge(message)) return SendWhole(message);
    large_.emplace(ResponseTypeOf(method_), std::move(message), kJsonPieceBytes);
  }
  if (large_) return SendLargePiece();
  if (status_) {
    SendStatus(*status_);
    return Close(/*cancelled=*/false);
  }
  sending_ = false;
  handler_->OnWritten();
}

bool GatewayCall::IsLarge(const EncodedMessage& message) const {
  const std::size_t bytes = SizeOf(message);
  if (bytes >= kMaxWholeMessageBytes) return true;
  return bytes >= kLargeResponse && (MemoryBytesOf(message) < bytes || backend_.response_memory.full());
}

void GatewayCall::SendWhole(const EncodedMessage& message) {
  std::string json = is_unary() ? "" : "{\"result\":";
  if (const absl::Status status = AppendResponseJson(method_, message, json); !status.ok())
    return Abort(status);
  if (!is_unary()) return SendPiece(std::move(json) + "}\n");
  HttpResponse response = JsonHead(200);
  response.keep = ChargeBudget(json);
  response.body = std::move(json);
  request_.exchange.Respond(std::move(response));
  Close(/*cancelled=*/false);
}

void GatewayCall::SendLargePiece() {
  std::string json = !is_unary() && !large_->begun() ? "{\"result\":" : "";
  if (const absl::Status status = large_->AppendPiece(json); !status.ok()) return Abort(status);
  if (large_->done()) {
    if (!is_unary()) json += "}\n";
    large_.reset();
  }
  SendPiece(std::move(json));
}

void GatewayCall::SendPiece(std::string json) {
  BeginChunked();
  json.shrink_to_fit();  // A stalled client keeps it.
  std::shared_ptr<const void> held = ChargeBudget(json);
  request_.exchange.Write(std::move(json), std::move(held),
                          [&gateway = gateway_, id = id_] { gateway.Post(id, &GatewayCall::SendNext); });
}

void GatewayCall::BeginChunked() {
  if (!std::exchange(begun_, true)) request_.exchange.Begin(JsonHead(200));
}

std::shared_ptr<const void> GatewayCall::ChargeBudget(const std::string& json) {
  auto held = std::make_shared<ResponseReservation>(backend_.response_memory);
  held->Set(json.size());
  return held;
}

// Has no effect if the client has disconnected.
void GatewayCall::SendStatus(const absl::Status& status) {
  if (!begun_ && !status.ok()) {
    HttpResponse response = JsonHead(HttpStatusOf(status.code()));
    response.body = ErrorJson(status);
    return request_.exchange.Respond(std::move(response));
  }
  BeginChunked();
  request_.exchange.End(status.ok() ? "" : StreamErrorJson(status));
}

void GatewayCall::Abort(const absl::Status& reason) {
  SendStatus(reason);
  Close(/*cancelled=*/true);
}

void GatewayCall::Close(bool cancelled) {
  if (handler_ != nullptr) handler_->OnClosed(cancelled);
  gateway_.DestroyCall(id_);
}

}  // namespace cairn::kv::api
