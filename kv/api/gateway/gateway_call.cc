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
bool IsOfServer(const grpc::Status& status) { return status.error_message().starts_with("etcdserver: "); }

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
  if (backend_.draining.load()) return Refuse(errors::Stopped());
  absl::StatusOr<std::optional<std::string_view>> json = values_.Next();
  absl::StatusOr<grpc::ByteBuffer> message = grpc::ByteBuffer(nullptr, 0);  // For an empty body.
  if (!json.ok()) {
    message = json.status();
  } else if (*json) {
    message = RequestFromJson(request_.method, **json);
  }
  // On a bidirectional stream, etcd's gateway reports a malformed first message as Unknown.
  if (!message.ok())
    return Refuse(takes_many() ? absl::UnknownError(message.status().message()) : message.status());
  if (!takes_many() || *json) first_ = *std::move(message);
  if (!takes_many()) request_.body = {};
  channel_ = gateway_.channel().Get();
  if (channel_ == nullptr) return Refuse(errors::TooManyRequests());
  stream_ = grpc::GenericStub(channel_).PrepareCall(&context_, Methods()[request_.method].Path(),
                                                    &gateway_.queue());
  ++tags_;
  stream_->StartCall(static_cast<raft::CompletionTag*>(&started_tag_));
}

void GatewayCall::Refuse(const absl::Status& status) {
  HttpResponse response = JsonHead(HttpStatusOf(status.code()));
  response.body = ErrorJson(status);
  request_.exchange.Respond(std::move(response));
  gateway_.Over(id_);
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
  Done();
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
    request_.body = {};
    values_ = JsonValues("");
    stream_->WritesDone(static_cast<raft::CompletionTag*>(&sent_tag_));
  } else if (takes_many()) {
    stream_->Write(*message, static_cast<raft::CompletionTag*>(&sent_tag_));
  } else {
    stream_->WriteLast(*message, grpc::WriteOptions(), static_cast<raft::CompletionTag*>(&sent_tag_));
  }
}

void GatewayCall::OnSent(bool ok) {
  // An empty body means that this is the completion of WritesDone().
  if (ok && takes_many() && !request_.body.bytes.empty() && !finish_called_) SendNext();
  Done();
}

// The response is ready. Flow control keeps all but one window of it in the server until it is read.
void GatewayCall::OnHead(bool /*ok*/) {
  if (cancelled_) {
    Finish();
  } else {
    gateway_.AwaitTurn(id_);
  }
  Done();
}

void GatewayCall::ReadAnswer() {
  has_turn_ = true;
  Read();
}

void GatewayCall::ReadOn() {
  if (reading_ || finish_called_) return;
  if (large_) return SendPieceOfLarge();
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
    SendPieceOfLarge();
  } else if (ok && !cancelled_ && !is_unary()) {
    SendPiece();
  } else {
    if (ok && !cancelled_) {
      answer_.emplace();
      broken_ = AppendAnswerJson(request_.method, std::exchange(incoming_, {}), *answer_);
    }
    Finish();
  }
  incoming_.Clear();
  if (std::exchange(has_turn_, false)) gateway_.NextTurn();
  Done();
}

void GatewayCall::SendPiece() {
  std::string line = "{\"result\":";
  broken_ = AppendAnswerJson(request_.method, std::exchange(incoming_, {}), line);
  if (!broken_.ok()) {
    context_.TryCancel();
    return Finish();
  }
  line += "}\n";
  Write(std::move(line));
}

bool GatewayCall::MaybeBeginLarge() {
  std::optional<ResponseHandoff::Response> response = backend_.handoff.Take(handoff_token_, incoming_);
  if (!response) return false;
  large_.emplace(AnswerTypeOf(request_.method), response->message, kJsonPieceBytes);
  large_share_ = std::move(response->share);
  return true;
}

void GatewayCall::SendPieceOfLarge() {
  std::string json = !is_unary() && !large_->begun() ? "{\"result\":" : "";
  broken_ = large_->AppendPiece(json);
  if (!broken_.ok()) {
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
  BeginPieces();
  std::shared_ptr<const void> held = Hold(json);
  request_.exchange.Write(std::move(json), std::move(held), gateway_.Wake(id_, &GatewayCall::ReadOn));
}

void GatewayCall::BeginPieces() {
  if (!std::exchange(begun_, true)) request_.exchange.Begin(JsonHead(200));
}

std::shared_ptr<const void> GatewayCall::Hold(const std::string& json) {
  auto share = std::make_shared<AnswerShare>(backend_.answers);
  share->Set(json.size());
  return share;
}

void GatewayCall::Cancel() {
  if (std::exchange(cancelled_, true)) return;
  context_.TryCancel();
  // An operation in flight now fails and finishes the call. Between messages there is none.
  if (reading_ || finish_called_) return;
  if (begun_ || gateway_.LeaveTurns(id_)) Finish();
}

void GatewayCall::Finish() {
  if (std::exchange(finish_called_, true)) return;
  ++tags_;
  stream_->Finish(&status_, static_cast<raft::CompletionTag*>(&finished_tag_));
}

absl::Status GatewayCall::StatusForClient() {
  if (!broken_.ok()) return broken_;
  if (large_) return errors::Stopped();  // Cancelled in the middle of a message.
  if (status_.ok()) return absl::OkStatus();
  // A client's cancellation does not mean that the shared connection failed.
  const bool of_connection = !cancelled_ && !IsOfServer(status_) &&
                             (status_.error_code() == grpc::StatusCode::UNAVAILABLE ||
                              status_.error_code() == grpc::StatusCode::CANCELLED);
  if (of_connection) gateway_.channel().Drop(channel_);
  // Shutdown closes the internal connection; report that instead of the transport error.
  if (of_connection && backend_.draining.load()) return errors::Stopped();
  return {static_cast<absl::StatusCode>(status_.error_code()), status_.error_message()};
}

void GatewayCall::OnFinished(bool /*ok*/) {
  Answer(StatusForClient());
  Done();
}

// Has no effect if the client has disconnected.
void GatewayCall::Answer(const absl::Status& status) {
  if (is_unary() && status.ok() && answer_) {
    HttpResponse response = JsonHead(200);
    response.body = *std::exchange(answer_, std::nullopt);
    response.keep = Hold(response.body);
    return request_.exchange.Respond(std::move(response));
  }
  if (!begun_ && !status.ok()) {
    HttpResponse response = JsonHead(HttpStatusOf(status.code()));
    response.body = ErrorJson(status);
    return request_.exchange.Respond(std::move(response));
  }
  BeginPieces();
  request_.exchange.End(status.ok() ? "" : StreamErrorJson(status));
}

void GatewayCall::Done() {
  CAIRN_ASSERT(tags_ > 0, "a tag that was not counted");
  if (--tags_ == 0 && finish_called_) gateway_.Over(id_);
}

}  // namespace cairn::kv::api
