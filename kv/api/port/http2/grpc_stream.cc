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

// A message that decompresses to more needs a grant, however small it arrives.
constexpr std::size_t kUngrantedInflatedBytes = 64 << 10;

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
    const std::optional<MethodIndex> method = FindMethod(path);
    if (!method) return UnknownMethod(path);
    context_.method = *method;
    has_encoding_ = encoding != "identity";
    if (has_encoding_ && encoding != "gzip") {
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
    if (!input_error_.ok() || !writable()) return;
    const std::size_t before = reader_.capacity();
    reader_.Append(bytes);
    if (reader_.capacity() > before && reader_.buffered() > Http2Session::kSmallWindow &&
        session().IsOverBudget())
      return FailInput(errors::TooManyRequests());
    SetBufferBytes(reader_.capacity());
  }

  // HAProxy turns a status that precedes the end of the request into a cancellation. So the rest of a
  // rejected message is skipped first, unless it is far too large.
  void FailInput(absl::Status reason) {
    input_error_ = std::move(reason);
    if (reader_.prefix() && reader_.missing() <= 2 * session().port().max_message_bytes)
      bytes_to_skip_ = reader_.missing();
    DropInput();
  }

  void DropInput() {
    reader_.Clear();
    SetBufferBytes(0);
    grant().Release();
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
    SetBufferBytes(reader_.capacity());
    if (bytes_to_skip_ > 0 && !input_ended()) {
      OpenWindow(bytes_to_skip_, 0);
      return 0;
    }
    reading_ = false;
    if (message) {
      grant().Serve(message->view.size() > Http2Session::kSmallWindow ? message->view.size() : 0);
      handler_->OnMessage(*message);
    } else if (!input_error_.ok()) {
      handler_->OnBadMessage(input_error_);
    } else if (input_ended() && reader_.buffered() == 0) {
      handler_->OnHalfClosed();
    } else {
      reading_ = true;
    }
    return std::exchange(inflated_bytes_, 0);
  }

  // Without a complete message, asks the client for the rest.
  absl::Status MaybeTakeMessage(std::optional<Bytes>& message) {
    const auto [flags, bytes] = reader_.prefix().value_or(MessageReader::Prefix{});
    const std::size_t limit = session().port().max_message_bytes;
    if (bytes > limit) return MessageTooLarge(bytes, limit);
    if (flags > 1)
      return absl::InternalError(fmt::format("grpc: received unexpected payload format {}", flags));
    const bool compressed = flags == 1;
    if (compressed && !has_encoding_)
      return absl::InternalError("grpc: compressed flag set with identity or empty encoding");
    if (reader_.missing() == 0) {
      if (compressed) return MaybeDecompress(message);
      message = reader_.Take();
      return absl::OkStatus();
    }
    if (input_ended())
      return reader_.buffered() == 0 ? absl::OkStatus() : absl::InternalError("unexpected EOF");
    if (bytes > Http2Session::kSmallWindow) {
      if (!RequestGrant(compressed ? limit : bytes)) return absl::OkStatus();
      if (reader_.capacity() < bytes && session().IsOverBudget()) return errors::TooManyRequests();
      if (!session().grants_everything()) reader_.ReserveMessage();
    }
    OpenWindow(reader_.missing(), reader_.buffered());
    return absl::OkStatus();
  }

  absl::Status MaybeDecompress(std::optional<Bytes>& message) {
    if (grant().waiting()) return absl::OkStatus();
    const std::size_t limit = session().port().max_message_bytes;
    inflated_bytes_ = grant().granted() ? limit : std::min(limit, kUngrantedInflatedBytes);
    absl::StatusOr<std::string> bytes = Gunzip(reader_.Peek(), inflated_bytes_);
    if (bytes.ok()) {
      inflated_bytes_ = bytes->size();
      reader_.Take();
      message = Bytes::Own(*std::move(bytes));
      return absl::OkStatus();
    }
    if (!absl::IsResourceExhausted(bytes.status()))
      return absl::InternalError(
          fmt::format("grpc: failed to decompress the received message: {}", MessageOf(bytes.status())));
    if (inflated_bytes_ == limit)
      return absl::ResourceExhaustedError(
          fmt::format("grpc: received message after decompression larger than max {}", limit));
    grant().Request(limit);
    return absl::OkStatus();
  }

  void Read() override {
    reading_ = true;
    grant().Release();
    if (handler_ != nullptr) ScheduleInput();  // Otherwise OnInput() is running.
  }

  void Write(EncodedMessage message) override {
    if (!writable()) return;
    if (!reading_) grant().Release();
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
  MessageReader reader_;
  absl::Status input_error_;
  absl::Status status_;
  std::size_t inflated_bytes_ = 0;  // In this OnInput().
  std::size_t bytes_to_skip_ = 0;   // Still to come before input_error_ is reported.
  bool has_encoding_ = false;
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
