#include "kv/api/port/http2/http_stream.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/api/port/http/http_server.h"

namespace cairn::kv::api {
namespace {

class HttpStream final : public Http2Stream {
 public:
  HttpStream(Http2Session& session, Http2Session::StreamId id, const RequestHead& head,
             const HttpStreamOrigin& origin)
      : Http2Stream(session, id, head.bytes()),
        options_(session.port().http->options()),
        sink_(std::make_shared<Sink>(*this, origin.loop)) {
    request_.client = origin.client.address;
    request_.certificate = origin.client.certificate;
    rejection_ = origin.serves_http ? ParseHead(head) : 404;
    SetTimeout(options_.body_deadline);
  }

 private:
  // Other threads may keep it after the stream is gone.
  struct Sink final : HttpExchange::Sink, std::enable_shared_from_this<Sink> {
    Sink(HttpStream& owner, EventLoop& loop) : stream(&owner), inbox(loop.inbox()) {}

    void TakeOver(absl::AnyInvocable<void()> on_disconnect) override {
      inbox->Push([self = shared_from_this(), on_disconnect = std::move(on_disconnect)]() mutable {
        self->stream == nullptr ? on_disconnect() : self->stream->TakeOver(std::move(on_disconnect));
      });
    }
    void Respond(HttpResponse response) override {
      if (stream != nullptr) stream->Respond(std::move(response));
    }
    void Begin(const HttpResponse& head) override {
      if (stream != nullptr) stream->Begin(head, Body::kFollows);
    }
    void Write(Bytes piece, std::shared_ptr<const void> keep,
               absl::AnyInvocable<void()> on_written) override {
      if (stream == nullptr) return;
      stream->on_written_ = std::move(on_written);
      stream->keep_ = std::move(keep);
      stream->Write(std::move(piece));
    }
    void End(std::string last_piece) override {
      if (stream != nullptr) stream->End(std::move(last_piece));
    }
    void Read(absl::AnyInvocable<void(HttpBody)>&& on_body) override {
      if (stream == nullptr) return;
      stream->on_body_ = std::move(on_body);
      stream->ScheduleInput();
    }
    [[nodiscard]] std::uint64_t request_number() const override { return 0; }

    HttpStream* stream;  // Used on the connection's thread only.
    const std::shared_ptr<EventLoop::Inbox> inbox;
  };

  // Returns the status of a rejection, or 0.
  int ParseHead(const RequestHead& head) {
    request_.method = head.Find(":method");
    head_only_ = request_.method == "HEAD";
    if (head.bytes() > 2 * kMaxHttpHeadBytes) return 431;  // HTTP/2 counts more bytes for the same fields.
    if (head.Find(":path").empty()) return 400;            // CONNECT.
    ParseHttpTarget(head.Find(":path"), request_);
    head.ForEach([this](std::string_view name, std::string_view value) {
      if (name == ":authority") name = "host";
      if (!name.starts_with(':')) request_.headers.emplace_back(name, value);
    });
    if (const int status = options_.access.Rejection(request_)) return status;
    allowed_origin_ = options_.access.AllowedOrigin(request_);
    const std::string length(request_.Header("content-length"));
    request_.chunked = length.empty();
    if (!request_.chunked && !absl::SimpleAtoi(length, &request_.body_bytes)) return 400;
    has_length_ = !request_.chunked;
    keeps_body_ = options_.keeps_body && options_.keeps_body(request_);
    streams_body_ = request_.chunked && options_.streams_body && options_.streams_body(request_);
    too_large_ = request_.body_bytes > options_.max_body_bytes;
    return 0;
  }

  [[nodiscard]] bool ReadsBody() const { return keeps_body_ && !too_large_ && rejection_ == 0; }

  // curl loses a response that arrives during its upload, so an unwanted body is skipped first, within
  // reason.
  [[nodiscard]] bool SkipsBody() const {
    return !input_ended() && (continued_ || request_.Header("expect").empty()) &&
           std::max(received_bytes_, request_.body_bytes) <= 4 * options_.max_body_bytes;
  }

  void OnData(std::string_view bytes) override {
    received_bytes_ += bytes.size();
    if (!ReadsBody() || !writable()) return;
    too_large_ = input().size() + bytes.size() > options_.max_body_bytes;
    if (!TryBuffer(bytes)) rejection_ = 429;
    if (!ReadsBody()) served_ ? Reset(NGHTTP2_INTERNAL_ERROR) : DropInput();
  }

  std::size_t OnInput() override {
    if (served_) {
      DeliverBodyPiece();
    } else if (has_length_ && (input_ended() ? received_bytes_ != request_.body_bytes
                                             : received_bytes_ > request_.body_bytes)) {
      Reset(NGHTTP2_PROTOCOL_ERROR);  // RFC 9113 §8.1.1.
    } else if (ReadsBody() && !input_ended()) {
      AskForBody();
      if (streams_body_) MaybeServe();
    } else if (SkipsBody()) {
      OpenWindow(Socket::kWriteBytes);
    } else {
      MaybeServe();
    }
    return 0;
  }

  void AskForBody() {
    if (request_.Header("expect") == "100-continue" && !std::exchange(continued_, true)) {
      const nghttp2_nv status = StaticField(":status", "100");
      nghttp2_submit_headers(session().get(), NGHTTP2_FLAG_NONE, id(), nullptr, &status, 1, nullptr);
    }
    if (streams_body_) return;
    // One byte more shows that the body is too large.
    has_length_ ? AskForRequest(request_.body_bytes - input().size() + 1)
                : OpenWindow(options_.max_body_bytes - input().size() + 1);
  }

  void MaybeServe() {
    request_.open_body = ReadsBody() && !input_ended();
    const std::size_t bytes = request_.open_body ? 0 : input().size();
    if (bytes > BufferPool::kSmallBytes && !delivery().TryAdmit(bytes))
      return SetDeadline(Clock::time_point::max());
    awaits_server_ = rejection_ == 0 && !session().port().http->MayServe(bytes);
    if (awaits_server_) return SetTimeout(HttpBodyBudget::kPollInterval);
    served_ = true;
    keeps_body_ = request_.open_body;
    SetTimeout(options_.handler_deadline);
    if (rejection_ != 0) return Respond(HttpRejection(rejection_));
    session().port().http->Serve(std::move(request_), {.too_large = too_large_, .bytes = input().Take(bytes)},
                                 sink_->inbox, sink_);
  }

  void DeliverBodyPiece() {
    if (!on_body_) return;
    if (input().size() == 0 && !input_ended()) return OpenWindow(1);
    HttpBody piece{.bytes = input().Take(std::min(input().size(), HttpBody::kPieceBytes))};
    piece.last = input_ended() && input().size() == 0;
    std::exchange(on_body_, nullptr)(std::move(piece));
  }

  void TakeOver(absl::AnyInvocable<void()> on_disconnect) {
    on_disconnect_ = std::move(on_disconnect);
    if (!head_sent()) SetDeadline(Clock::time_point::max());
  }

  void Respond(HttpResponse response) {
    if (head_sent()) return;
    response.headers.emplace_back("content-length", std::to_string(response.body.size()));
    keep_ = std::move(response.keep);
    Begin(response, head_only_ || response.body.empty() ? Body::kNone : Body::kFollows);
    End(std::move(response.body));
  }

  void Begin(const HttpResponse& head, Body body) {
    if (head_sent() || !writable()) return;
    delivery().Release();
    const std::string status = std::to_string(head.status);
    std::vector<nghttp2_nv> fields = {Field(":status", status), Field("content-type", head.content_type)};
    const auto cors = CorsHeaders(allowed_origin_);
    for (const auto* headers : {&cors, &head.headers}) {
      for (const auto& [name, value] : *headers)
        fields.push_back(Field(name, value));  // nghttp2 lowers the case.
    }
    SendHead(fields, body);
    SetDeadline(Clock::time_point::max());
  }

  void Write(Bytes piece) {
    Send("", {&piece, 1});
    if (unsent() >= options_.large_bytes) SetTimeout(options_.large_write_deadline);
  }

  void End(std::string last_piece) {
    SetTimeout(options_.write_deadline);
    Write(Bytes::Own(std::move(last_piece)));
    EndOutput();
  }

  void OnWritten() override {
    keep_.reset();
    SetDeadline(Clock::time_point::max());
    if (on_written_) std::exchange(on_written_, nullptr)();
  }

  void SetTimeout(std::chrono::milliseconds timeout) {
    unsent_before_timeout_ = unsent();
    received_before_timeout_ = session().received_bytes;
    SetDeadline(Clock::now() + timeout);
  }

  void OnDeadline() override {
    if (awaits_server_) return ScheduleInput();
    // The client chooses which of its uploads proceeds, so progress on any of them counts.
    if (!served_ && session().received_bytes >= received_before_timeout_ + options_.large_bytes)
      return SetTimeout(options_.body_deadline);
    if (unsent() + options_.large_bytes <= unsent_before_timeout_)
      return SetTimeout(options_.large_write_deadline);
    Reset(NGHTTP2_CANCEL);
  }

  void OnClosed() override {
    sink_->stream = nullptr;
    if (on_disconnect_ && !end_sent()) on_disconnect_();
  }

  const HttpServerOptions& options_;
  const std::shared_ptr<Sink> sink_;
  HttpRequest request_;  // Until the request is served.
  std::string allowed_origin_;
  std::size_t received_bytes_ = 0;
  int rejection_ = 0;
  bool head_only_ = false;
  bool keeps_body_ = false;
  bool streams_body_ = false;
  bool has_length_ = false;
  bool too_large_ = false;
  bool continued_ = false;
  bool awaits_server_ = false;
  bool served_ = false;
  std::size_t unsent_before_timeout_ = 0;
  std::uint64_t received_before_timeout_ = 0;
  std::shared_ptr<const void> keep_;
  absl::AnyInvocable<void(HttpBody)> on_body_;
  absl::AnyInvocable<void()> on_written_;
  absl::AnyInvocable<void()> on_disconnect_;
};

}  // namespace

std::unique_ptr<Http2Stream> MakeHttpStream(Http2Session& session, Http2Session::StreamId id,
                                            const RequestHead& head, const HttpStreamOrigin& origin) {
  return std::make_unique<HttpStream>(session, id, head, origin);
}

}  // namespace cairn::kv::api
