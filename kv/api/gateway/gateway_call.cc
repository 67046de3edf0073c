#include "kv/api/gateway/gateway_call.h"

#include "kv/api/protocol/errors.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

// At least kLargeResponse, so that the write of each piece has a timeout.
constexpr std::size_t kJsonPieceBytes = 128 << 10;

HttpResponse JsonHead(int status) {
  return {.status = status,
          .content_type = "application/json",
          .body = "",
          .headers = {{"Grpc-Metadata-Content-Type", "application/grpc"}}};
}

// Distinguishes the server's own errors from gRPC's transport errors.
bool IsServerError(const grpc::Status& status) { return status.error_message().starts_with("etcdserver: "); }

}  // namespace

GatewayCall::GatewayCall(Host& gateway, Id id, Request request)
    : gateway_(gateway),
      backend_(gateway.backend()),
      id_(id),
      handoff_token_(backend_.handoff.Open()),
      request_(std::move(request)),
      values_(request_.body.bytes) {
  for (const auto& [name, value] : request_.metadata) context_.AddMetadata(name, value);
  context_.AddMetadata(ResponseHandoff::kMetadataKey, handoff_token_);
}

GatewayCall::~GatewayCall() { backend_.handoff.Close(handoff_token_); }

void GatewayCall::Begin() {
  if (backend_.draining.load()) return Reject(errors::Stopped());
  absl::StatusOr<std::optional<std::string_view>> json = values_.Next();
  absl::StatusOr<grpc::ByteBuffer> message = grpc::ByteBuffer(nullptr, 0);  // For an empty body.
  if (!json.ok()) {
    message = json.status();
  } else if (*json) {
    message = RequestFromJson(request_.method, **json);
  }
  // On a bidirectional stream, etcd's gateway reports a malformed first message as Unknown.
  if (!message.ok())
    return Reject(is_bidi_stream() ? absl::UnknownError(message.status().message()) : message.status());
  if (!is_bidi_stream() || *json) first_ = *std::move(message);
  if (!is_bidi_stream()) request_.body.Free();
  channel_ = gateway_.channel().Get();
  if (channel_ == nullptr) return Reject(errors::TooManyRequests());
  stream_ = grpc::GenericStub(channel_).PrepareCall(&context_, Methods()[request_.method].Path(),
                                                    &gateway_.queue());
  ++tags_;
  stream_->StartCall(static_cast<raft::CompletionTag*>(&started_tag_));
}

void GatewayCall::Reject(const absl::Status& status) {
  HttpResponse response = JsonHead(HttpStatusOf(status.code()));
  response.body = ErrorJson(status);
  request_.exchange.Respond(std::move(response));
  gateway_.DestroyCall(id_);
}

void GatewayCall::OnStarted(bool ok) {
  if (ok && !cancelled_) {
    SendNext();
    if (is_unary()) {
      ++tags_;
      stream_->ReadInitialMetadata(static_cast<raft::CompletionTag*>(&head_tag_));
    } else {
      Read();
    }
  } else {
    Finish();
  }
  ReleaseTag();
}

std::optional<grpc::ByteBuffer> GatewayCall::NextMessage() {
  if (first_) return std::exchange(first_, std::nullopt);
  const absl::StatusOr<std::optional<std::string_view>> json = values_.Next();
  if (!json.ok() || !*json) return std::nullopt;
  absl::StatusOr<grpc::ByteBuffer> message = RequestFromJson(request_.method, **json);
  if (!message.ok()) return std::nullopt;
  return *std::move(message);
}

void GatewayCall::SendNext() {
  const std::optional<grpc::ByteBuffer> message = NextMessage();
  ++tags_;
  if (!message) {
    request_.body.Free();
    values_ = JsonValues("");
    stream_->WritesDone(static_cast<raft::CompletionTag*>(&sent_tag_));
  } else if (is_bidi_stream()) {
    stream_->Write(*message, static_cast<raft::CompletionTag*>(&sent_tag_));
  } else {
    stream_->WriteLast(*message, grpc::WriteOptions(), static_cast<raft::CompletionTag*>(&sent_tag_));
  }
}

void GatewayCall::OnSent(bool ok) {
  // An empty body means that this is the completion of WritesDone().
  if (ok && is_bidi_stream() && !request_.body.bytes.empty() && !finish_called_) SendNext();
  ReleaseTag();
}

// The response is ready. Flow control keeps all but one window of it in the server until it is read.
void GatewayCall::OnInitialMetadata(bool /*ok*/) {
  if (cancelled_) {
    Finish();
  } else {
    gateway_.RequestReadSlot(id_);
  }
  ReleaseTag();
}

void GatewayCall::ReadResponse() {
  has_read_slot_ = true;
  Read();
}

void GatewayCall::OnChunkWritten() {
  if (reading_ || finish_called_) return;
  if (large_) return SendLargeChunk();
  is_unary() ? Finish() : Read();
}

void GatewayCall::Read() {
  reading_ = true;
  ++tags_;
  stream_->Read(&incoming_, static_cast<raft::CompletionTag*>(&read_tag_));
}

void GatewayCall::OnRead(bool ok) {
  reading_ = false;
  if (ok && !cancelled_ && MaybeBeginLarge()) {
    SendLargeChunk();
  } else if (ok && !cancelled_ && !is_unary()) {
    SendStreamMessage();
  } else {
    if (ok && !cancelled_) {
      response_json_.emplace();
      conversion_status_ = AppendResponseJson(request_.method, std::exchange(incoming_, {}), *response_json_);
    }
    Finish();
  }
  incoming_.Clear();
  if (std::exchange(has_read_slot_, false)) gateway_.ReleaseReadSlot();
  ReleaseTag();
}

void GatewayCall::SendStreamMessage() {
  std::string line = "{\"result\":";
  conversion_status_ = AppendResponseJson(request_.method, std::exchange(incoming_, {}), line);
  if (!conversion_status_.ok()) {
    context_.TryCancel();
    return Finish();
  }
  line += "}\n";
  Write(std::move(line));
}

bool GatewayCall::MaybeBeginLarge() {
  std::optional<ResponseHandoff::Response> response = backend_.handoff.Take(handoff_token_, incoming_);
  if (!response) return false;
  large_.emplace(ResponseTypeOf(request_.method), response->message, kJsonPieceBytes);
  large_share_ = std::move(response->share);
  return true;
}

void GatewayCall::SendLargeChunk() {
  std::string json = !is_unary() && !large_->begun() ? "{\"result\":" : "";
  conversion_status_ = large_->AppendPiece(json);
  if (!conversion_status_.ok()) {
    context_.TryCancel();
    return Finish();
  }
  if (large_->done()) {
    if (!is_unary()) json += "}\n";
    large_.reset();
    large_share_.Set(0);
  }
  Write(std::move(json));
}

void GatewayCall::Write(std::string json) {
  BeginChunked();
  std::shared_ptr<const void> held = ChargeBudget(json);
  request_.exchange.Write(std::move(json), std::move(held),
                          gateway_.MakeCallback(id_, &GatewayCall::OnChunkWritten));
}

void GatewayCall::BeginChunked() {
  if (!std::exchange(begun_, true)) request_.exchange.Begin(JsonHead(200));
}

std::shared_ptr<const void> GatewayCall::ChargeBudget(const std::string& json) {
  auto share = std::make_shared<ResponseReservation>(backend_.response_memory);
  share->Set(json.size());
  return share;
}

void GatewayCall::Cancel() {
  if (std::exchange(cancelled_, true)) return;
  context_.TryCancel();
  // An operation in flight now fails and finishes the call. Between messages there is none.
  if (reading_ || finish_called_) return;
  if (begun_ || gateway_.CancelReadSlotRequest(id_)) Finish();
}

void GatewayCall::Finish() {
  if (std::exchange(finish_called_, true)) return;
  ++tags_;
  stream_->Finish(&status_, static_cast<raft::CompletionTag*>(&finished_tag_));
}

absl::Status GatewayCall::StatusForClient() {
  if (!conversion_status_.ok()) return conversion_status_;
  if (large_) return errors::Stopped();  // Cancelled in the middle of a message.
  if (status_.ok()) return absl::OkStatus();
  // A client's cancellation does not mean that the shared connection failed.
  const bool connection_error = !cancelled_ && !IsServerError(status_) &&
                                (status_.error_code() == grpc::StatusCode::UNAVAILABLE ||
                                 status_.error_code() == grpc::StatusCode::CANCELLED);
  if (connection_error) gateway_.channel().Drop(channel_);
  // Shutdown closes the internal connection; report that instead of the transport error.
  if (connection_error && backend_.draining.load()) return errors::Stopped();
  return {static_cast<absl::StatusCode>(status_.error_code()), status_.error_message()};
}

void GatewayCall::OnFinished(bool /*ok*/) {
  Respond(StatusForClient());
  ReleaseTag();
}

// Has no effect if the client has disconnected.
void GatewayCall::Respond(const absl::Status& status) {
  if (is_unary() && status.ok() && response_json_) {
    HttpResponse response = JsonHead(200);
    response.body = *std::exchange(response_json_, std::nullopt);
    response.keep = ChargeBudget(response.body);
    return request_.exchange.Respond(std::move(response));
  }
  if (!begun_ && !status.ok()) {
    HttpResponse response = JsonHead(HttpStatusOf(status.code()));
    response.body = ErrorJson(status);
    return request_.exchange.Respond(std::move(response));
  }
  BeginChunked();
  request_.exchange.End(status.ok() ? "" : StreamErrorJson(status));
}

void GatewayCall::ReleaseTag() {
  CAIRN_ASSERT(tags_ > 0, "a tag that was not counted");
  if (--tags_ == 0 && finish_called_) gateway_.DestroyCall(id_);
}

}  // namespace cairn::kv::api
