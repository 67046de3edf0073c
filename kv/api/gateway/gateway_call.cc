#include "kv/api/gateway/gateway_call.h"

#include "kv/api/protocol/errors.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

// At least kLargeResponse, so that the write of each piece has a timeout.
constexpr std::size_t kJsonPieceBytes = 128 << 10;
// A smaller message is one chunk, because some clients parse each chunk by itself.
constexpr std::size_t kMaxWholeMessageBytes = 4 << 20;

HttpResponse JsonHead(int status) {
  return {.status = status,
          .content_type = "application/json",
          .body = "",
          .headers = {{"Grpc-Metadata-Content-Type", "application/grpc"}}};
}

absl::StatusOr<std::string> WholeJson(const Method& method, const EncodedMessage& message) {
  const bool is_stream = method.type != RpcType::kUnary;
  std::string json = is_stream ? "{\"result\":" : "";
  CAIRN_RETURN_IF_ERROR(AppendResponseJson(method, message, json));
  if (is_stream) json += "}\n";
  return json;
}

}  // namespace

GatewayCall::GatewayCall(Host& gateway, Id id, Request request)
    : gateway_(gateway),
      backend_(gateway.poller().backend()),
      id_(id),
      request_(std::move(request)),
      values_(request_.body.bytes) {}

void GatewayCall::Start() {
  if (backend_.stopping.load()) return Abort(errors::Stopped());
  if (request_.open_body) return OnBodyPiece(std::exchange(request_.body, {}));
  request_.websocket ? ReadInput() : BeginCall();
}

void GatewayCall::BeginCall() {
  absl::StatusOr<std::optional<Bytes>> message = NextMessage();
  // On a bidirectional stream, etcd's gateway reports a malformed first message as Unknown.
  if (!message.ok())
    return Abort(is_bidi_stream() ? absl::UnknownError(message.status().message()) : message.status());
  if (!*message && request_.open_body) return AwaitBodyPiece();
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
  partial_message_.reset();
}

void GatewayCall::Read() { gateway_.Post(id_, &GatewayCall::DeliverMessage); }

void GatewayCall::DeliverMessage() {
  const absl::StatusOr<std::optional<Bytes>> message = NextMessage();
  if (message.ok() && *message) return handler_->OnMessage(**message);
  if (message.ok() && request_.open_body) return AwaitBodyPiece();
  FreeBody();
  // As in etcd, a malformed later message only ends a request's body.
  if (!request_.websocket || !is_bidi_stream()) return handler_->OnHalfClosed();
  message.ok() ? ReadInput() : handler_->OnBadMessage(message.status());
}

void GatewayCall::ReadInput() {
  request_.exchange.Read([&gateway = gateway_, id = id_](HttpBody body) {
    gateway.Post(id, [body = std::move(body)](GatewayCall& call) mutable {
      call.request_.websocket ? call.OnWebSocketMessage(std::move(body)) : call.OnBodyPiece(body);
    });
  });
}

void GatewayCall::AwaitBodyPiece() {
  const std::size_t partial = values_.rest().size();
  if (partial > backend_.options.json_limit())
    return Abort(MessageTooLarge(partial, backend_.options.receive_limit()));
  if (partial < request_.body.bytes.size()) std::string(values_.rest()).swap(request_.body.bytes);
  partial_message_.reset();
  if (partial > HttpBody::kPieceBytes) {
    partial_message_ = backend_.limits.stream_request_bytes.TryTake(connection_->HolderOf(""), partial);
    if (partial_message_ == nullptr) return Abort(errors::TooManyRequests());
  }
  ReadInput();
}

void GatewayCall::OnBodyPiece(const HttpBody& piece) {
  request_.open_body = !piece.last;
  request_.body.bytes += piece.bytes;
  values_.Continue(request_.body.bytes, /*more_follows=*/request_.open_body);
  handler_ == nullptr ? BeginCall() : DeliverMessage();
}

void GatewayCall::OnWebSocketMessage(HttpBody body) {
  if (!is_bidi_stream()) {
    ReadInput();  // Further messages are dropped, so that a disconnect is noticed.
    if (handler_ != nullptr) return;
  }
  request_.body = std::move(body);
  values_ = JsonValues(request_.body.bytes);
  handler_ == nullptr ? BeginCall() : DeliverMessage();
}

void GatewayCall::Write(EncodedMessage message) {
  // No budget counts a stream's message before it is converted, so large ones must not queue up. SendNext()
  // reports an error, since that ends the call.
  if (!is_unary() && !sending_ && SizeOf(message) >= kLargeResponse && !IsLarge(message)) {
    absl::StatusOr<std::string> json = WholeJson(method_, message);
    sending_ = json.ok();
    if (sending_) return SendPiece(*std::move(json));
  }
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

bool GatewayCall::IsLarge(const EncodedMessage& message) {
  const std::size_t bytes = SizeOf(message);
  if (bytes >= kMaxWholeMessageBytes) return true;
  if (bytes < kLargeResponse) return false;
  if (!is_unary()) return !backend_.response_memory.HasSpace();
  return MemoryBytesOf(message) < bytes || backend_.response_memory.full();
}

void GatewayCall::SendWhole(const EncodedMessage& message) {
  absl::StatusOr<std::string> json = WholeJson(method_, message);
  if (!json.ok()) return Abort(json.status());
  if (!is_unary()) return SendPiece(*std::move(json));
  HttpResponse response = JsonHead(200);
  response.keep = ChargeBudget(json->size());
  response.body = *std::move(json);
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
  EncodedMessage piece = {Bytes::Own(std::move(json))};
  ResponseMemory& memory = backend_.response_memory;
  // A call has one piece at a time, so memory may take it after all.
  if (!is_unary() && SizeOf(piece) >= kLargeResponse && memory.full())
    memory.files().Spill(piece).IgnoreError();
  std::shared_ptr<const void> held = ChargeBudget(MemoryBytesOf(piece));
  request_.exchange.Write(std::move(piece.front()), std::move(held),
                          [&gateway = gateway_, id = id_] { gateway.Post(id, &GatewayCall::SendNext); });
}

void GatewayCall::BeginChunked() {
  if (!std::exchange(begun_, true)) request_.exchange.Begin(JsonHead(200));
}

std::shared_ptr<const void> GatewayCall::ChargeBudget(std::size_t bytes) {
  auto held = std::make_shared<ResponseReservation>(backend_.response_memory);
  held->Set(bytes);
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
