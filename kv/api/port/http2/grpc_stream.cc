#include "kv/api/port/http2/grpc_stream.h"

#include <absl/container/inlined_vector.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "kv/api/port/http/gzip.h"
#include "kv/api/port/http2/grpc_framing.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/protocol/wire.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

// The first message on the peer port is a handshake or a small request, from anyone. Only a caller whose
// second message is read gets the port's limit, and a window of twice Linux's largest default send buffer.
constexpr std::size_t kMaxFirstPeerMessageBytes = 4 << 20;
constexpr std::size_t kPeerWindowBytes = 8 << 20;

class GrpcStream final : public Http2Stream, private CallStream {
 public:
  GrpcStream(Http2Session& session, Http2Session::StreamId id, const RequestHead& head,
             const std::shared_ptr<ClientConnection>& client, CallReceiver& receiver)
      : Http2Stream(session, id, head.bytes()), receiver_(receiver), context_{.connection = client} {
    input_error_ = ParseHead(head);
  }

 private:
  using Fields = absl::InlinedVector<nghttp2_nv, 5>;

  absl::Status ParseHead(const RequestHead& head) {
    if (head.too_large()) {
      return absl::ResourceExhaustedError(fmt::format("grpc: received metadata larger than max ({} vs. {})",
                                                      head.bytes(), RequestHead::kMaxBytes));
    }
    std::string_view path;
    std::string_view timeout;
    std::string_view encoding = "identity";
    head.ForEach([&](std::string_view name, std::string_view value) {
      if (name == ":path") path = value;
      if (name == "grpc-timeout") timeout = value;
      if (name == "grpc-encoding" && !value.empty()) encoding = value;
      context_.metadata.Set(name, value);
    });
    const bool is_peer = session().port().is_for_peers();
    if (is_peer) {
      context_.path = path;
    } else {
      context_.method = session().port().methods->Find(path);
      if (context_.method == nullptr) return UnknownMethod(path);
      is_unary_ = !context_.method->is_served_as_stream();
    }
    has_encoding_ = encoding != "identity";
    if (has_encoding_ && (encoding != "gzip" || is_peer)) {
      return absl::UnimplementedError(fmt::format(
          "grpc: Decompressor is not installed for grpc-encoding \"{}\"", encoding.substr(0, 100)));
    }
    if (timeout.empty()) return absl::OkStatus();
    const std::optional<std::chrono::nanoseconds> duration = ParseGrpcTimeout(timeout);
    if (!duration) return absl::InternalError("malformed grpc-timeout");
    context_.deadline = Clock::now() + *duration;
    SetDeadline(context_.deadline);
    return absl::OkStatus();
  }

  void OnData(std::string_view bytes) override {
    bytes_to_skip_ -= std::min(bytes_to_skip_, bytes.size());
    if (input_error_.ok() && writable() && !TryBuffer(bytes)) FailInput(errors::TooManyRequests());
  }

  // HAProxy turns a status that precedes the end of the request into a cancellation. So the rest of a
  // rejected message is skipped first, unless it is far too large.
  void FailInput(absl::Status reason) {
    input_error_ = std::move(reason);
    if (reader_.prefix() && reader_.missing() <= 2 * MessageLimit()) bytes_to_skip_ = reader_.missing();
    DropInput();
  }

  std::size_t OnInput() override {
    if (handler_ == nullptr && !input_error_.ok()) {
      Finish(input_error_);
      return 0;
    }
    if (handler_ == nullptr) handler_ = &receiver_.BeginCall(*this, std::move(context_));
    if (!reading_ || !writable()) return 0;
    std::optional<Bytes> message;
    if (input_error_.ok()) {
      if (absl::Status status = MaybeTakeMessage(message); !status.ok()) FailInput(std::move(status));
    }
    if (bytes_to_skip_ > 0 && !input_ended()) {
      OpenWindow(bytes_to_skip_);
      return 0;
    }
    reading_ = false;
    if (message) {
      handler_->OnMessage(*message);
    } else if (!input_error_.ok()) {
      handler_->OnBadMessage(input_error_);
    } else if (input_ended() && input().size() == 0) {
      handler_->OnHalfClosed();
    } else {
      reading_ = true;
    }
    return std::exchange(inflated_bytes_, 0);
  }

  // Without a complete message, asks the client for the rest.
  absl::Status MaybeTakeMessage(std::optional<Bytes>& message) {
    const auto [flags, bytes] = reader_.prefix().value_or(MessageReader::Prefix{});
    const std::size_t limit = MessageLimit();
    if (bytes > limit) return MessageTooLarge(bytes, limit);
    if (flags > 1)
      return absl::InternalError(fmt::format("grpc: received unexpected payload format {}", flags));
    const bool compressed = flags == 1;
    if (compressed && !has_encoding_)
      return absl::InternalError("grpc: compressed flag set with identity or empty encoding");
    if (const std::size_t missing = reader_.missing(); missing > 0) {
      if (input_ended())
        return input().size() == 0 ? absl::OkStatus() : absl::InternalError("unexpected EOF");
      if (session().port().is_for_peers()) ReserveForPeer(bytes, missing);
      is_unary_ ? AskForRequest(missing) : OpenWindow(missing);
      return absl::OkStatus();
    }
    // Streaming calls have budgets of their own, and may stay open for hours.
    const bool queues = is_unary_ && (compressed || bytes > BufferPool::kSmallBytes);
    if (queues && !delivery().TryAdmit(compressed ? limit : bytes)) return absl::OkStatus();
    Bytes taken = reader_.Take();
    had_message_ = true;
    if (compressed) {
      CAIRN_ASSIGN_OR_RETURN(taken, Decompress(taken.view, limit));
      if (queues) delivery().TryAdmit(taken.view.size());
    }
    message = std::move(taken);
    return absl::OkStatus();
  }

  [[nodiscard]] std::size_t MessageLimit() {
    const Http2Port& port = session().port();
    return port.is_for_peers() && !had_message_ ? std::min(port.max_message_bytes, kMaxFirstPeerMessageBytes)
                                                : port.max_message_bytes;
  }

  // With space for the start of the next message, so that a large one is never copied.
  void ReserveForPeer(std::size_t bytes, std::size_t missing) {
    if (bytes > BufferPool::kSmallBytes && session().buffers().MayReserve(missing))
      input().Reserve(missing + std::min<std::size_t>(bytes / 8, 32 << 10));
  }

  absl::StatusOr<Bytes> Decompress(std::string_view compressed, std::size_t limit) {
    absl::StatusOr<std::string> bytes = Gunzip(compressed, limit);
    inflated_bytes_ = bytes.ok() ? bytes->size() : limit;
    if (bytes.ok()) return Bytes::Own(*std::move(bytes));
    if (!absl::IsResourceExhausted(bytes.status()))
      return absl::InternalError(
          fmt::format("grpc: failed to decompress the received message: {}", MessageOf(bytes.status())));
    return absl::ResourceExhaustedError(
        fmt::format("grpc: received message after decompression larger than max {}", limit));
  }

  void Read() override {
    reading_ = true;
    delivery().Release();
    if (had_message_ && writable() && session().port().is_for_peers()) {
      set_window(kPeerWindowBytes);
      OpenWindow(0);  // A distant sender must not wait for the buffer to be empty.
    }
    if (handler_ != nullptr) ScheduleInput();  // Otherwise OnInput() is running.
  }

  void Write(EncodedMessage message) override {
    if (!writable()) return;
    if (!reading_) delivery().Release();
    if (!head_sent()) SendHead(HeadFields(), Body::kFollows);
    Send(MessagePrefix(SizeOf(message)), message);
  }

  void Finish(const absl::Status& status) override {
    if (!writable()) return;
    DropInput();
    status_ = status;
    if (head_sent()) return EndOutput();
    WithStatus(HeadFields(), [this](const Fields& fields) { SendHead(fields, Body::kNone); });
  }

  bool MaybeSubmitTrailers() override {
    WithStatus({}, [this](const Fields& fields) {
      nghttp2_submit_trailer(session().get(), id(), fields.data(), fields.size());
    });
    return true;
  }

  [[nodiscard]] Fields HeadFields() const {
    Fields fields = {StaticField(":status", "200"), StaticField("content-type", "application/grpc")};
    if (has_encoding_) fields.push_back(StaticField("grpc-accept-encoding", "identity,gzip"));
    return fields;
  }

  template <class Submit>
  void WithStatus(Fields fields, const Submit& submit) const {
    const std::string code = std::to_string(static_cast<int>(status_.code()));
    const std::string text = EncodeGrpcMessage(MessageOf(status_));
    fields.push_back(Field("grpc-status", code));
    if (!text.empty()) fields.push_back(Field("grpc-message", text));
    submit(fields);
  }

  void Cancel() override { Reset(NGHTTP2_CANCEL); }
  void OnWritten() override { handler_->OnWritten(); }

  void OnDeadline() override {
    if (unsent() > 0) return Cancel();
    if (!writable()) return;
    Finish(absl::DeadlineExceededError("Deadline Exceeded"));
    OnClosed();  // The call need not wait for the status to be sent.
  }

  void OnClosed() override {
    if (handler_ != nullptr) std::exchange(handler_, nullptr)->OnClosed(/*cancelled=*/!end_sent());
  }

  CallReceiver& receiver_;
  CallContext context_;  // Until the call begins.
  Handler* handler_ = nullptr;
  MessageReader reader_{input()};
  absl::Status input_error_;
  absl::Status status_;
  std::size_t inflated_bytes_ = 0;  // In this OnInput().
  std::size_t bytes_to_skip_ = 0;   // Still to come before input_error_ is reported.
  bool is_unary_ = false;
  bool has_encoding_ = false;
  bool had_message_ = false;
  bool reading_ = false;
};

}  // namespace

std::unique_ptr<Http2Stream> MakeGrpcStream(Http2Session& session, Http2Session::StreamId id,
                                            const RequestHead& head,
                                            const std::shared_ptr<ClientConnection>& client,
                                            CallReceiver& receiver) {
  return std::make_unique<GrpcStream>(session, id, head, client, receiver);
}

}  // namespace cairn::kv::api
