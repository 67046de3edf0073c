#include "raft/transport/unary_calls.h"

#include <memory>
#include <optional>
#include <utility>

namespace cairn::raft {

class UnaryCalls::Call final : public StreamEvents, public std::enable_shared_from_this<Call> {
 public:
  static void Accept(UnaryCalls& calls, std::shared_ptr<IncomingCall> incoming) {
    const std::shared_ptr<Call> call(new Call(calls));
    call->stream_ = std::make_shared<AcceptedStream>(calls.loop_, call, std::move(incoming));
    call->stream_->Open();
  }

 private:
  explicit Call(UnaryCalls& calls) : calls_(calls) {}

  void OnOpened() override {
    ++calls_.calls_;
    timer_ = calls_.loop_.After(calls_.request_timeout_, [self = weak_from_this()] {
      if (const auto call = self.lock()) {
        call->timer_.reset();
        call->stream_->Cancel();
      }
    });
    stream_->Read();
  }

  void OnRead(const grpc::ByteBuffer& message) override {
    if (!timer_) return;  // The call has timed out, and is about to end.
    CancelTimer();
    calls_.handle_({.method = stream_->call().method(),
                    .message = message,
                    .deadline = stream_->call().deadline(),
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
    --calls_.calls_;
  }

  void CancelTimer() {
    if (timer_) calls_.loop_.Cancel(*std::exchange(timer_, std::nullopt));
  }

  UnaryCalls& calls_;
  std::shared_ptr<AcceptedStream> stream_;
  std::optional<CompletionLoop::Timer> timer_;  // Timeout for the request message.
};

absl::Status UnaryCalls::Accept(std::shared_ptr<IncomingCall> call) {
  if (!handle_) return absl::UnimplementedError("");
  if (calls_ >= kMaxCalls) return absl::ResourceExhaustedError("too many calls at a time");
  Call::Accept(*this, std::move(call));
  return absl::OkStatus();
}

}  // namespace cairn::raft
