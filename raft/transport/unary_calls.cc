#include "raft/transport/unary_calls.h"

#include <memory>
#include <optional>
#include <utility>

namespace cairn::raft {
namespace {

// Limits concurrent calls.
constexpr std::size_t kMaxCalls = 64;

}  // namespace

class UnaryCalls::Call final : public StreamEvents, public std::enable_shared_from_this<Call> {
 public:
  static void Accept(UnaryCalls& calls) {
    std::shared_ptr<Call> call(new Call(calls));
    call->stream_ = AcceptedStream::Wait(calls.loop_, call, calls.request_);
  }

 private:
  explicit Call(UnaryCalls& calls) : calls_(calls) {}

  void OnOpened() override {
    opened_ = true;
    ++calls_.calls_;
    calls_.AcceptNext();
    if (calls_.calls_ > kMaxCalls) {
      return stream_->Finish({grpc::StatusCode::RESOURCE_EXHAUSTED, "too many calls at a time"});
    }
    timer_ = calls_.loop_.After(calls_.environment_.options.hello_timeout, [self = weak_from_this()] {
      if (const auto call = self.lock()) {
        call->timer_.reset();
        call->stream_->Cancel();
      }
    });
    stream_->Read();
  }

  void OnRead(const grpc::ByteBuffer& message) override {
    CancelTimer();
    calls_.environment_.options.handle_unary(
        {.method = stream_->method(),
         .message = message,
         .deadline = stream_->deadline(),
         .respond = [self = shared_from_this()](const grpc::Status& status,
                                                const grpc::ByteBuffer& response) {
           self->calls_.loop_.Post([self, status, response] { self->Respond(status, response); });
         }});
  }

  void Respond(const grpc::Status& status, const grpc::ByteBuffer& response) {
    if (!status.ok()) return stream_->Finish(status);
    if (stream_->ClaimWrite()) stream_->Write(response);
  }

  void OnWritten() override { stream_->Finish(grpc::Status::OK); }

  void OnEnded(const grpc::Status& /*status*/) override {
    CancelTimer();
    if (opened_) --calls_.calls_;
  }

  void CancelTimer() {
    if (timer_) calls_.loop_.Cancel(*std::exchange(timer_, std::nullopt));
  }

  UnaryCalls& calls_;
  std::shared_ptr<AcceptedStream> stream_;
  std::optional<CompletionLoop::Timer> timer_;  // Timeout for the request message.
  bool opened_ = false;
};

void UnaryCalls::Listen(AcceptedStream::Request request) {
  request_ = std::move(request);
  AcceptNext();
}

void UnaryCalls::AcceptNext() {
  if (!closed_) Call::Accept(*this);
}

}  // namespace cairn::raft
