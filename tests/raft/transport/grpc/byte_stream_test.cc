#include "raft/transport/grpc/byte_stream.h"

#include <absl/synchronization/notification.h>
#include <absl/time/time.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "raft/transport/grpc/completion_loop.h"
#include "tests/eventually.h"

namespace cairn::raft {
namespace {

constexpr int kMessages = 50;

grpc::ByteBuffer SomeBytes() {
  const grpc::Slice slice("a message");
  return {&slice, 1};
}

// Responds to any call with fixed messages and a status.
class Talker final : public grpc::CallbackGenericService {
 public:
  absl::Notification done;

 private:
  class Reactor final : public grpc::ServerGenericBidiReactor {
   public:
    explicit Reactor(Talker& talker) : talker_(talker) { StartWrite(&message_); }
    void OnWriteDone(bool ok) override {
      if (ok && ++written_ < kMessages) return StartWrite(&message_);
      Finish({grpc::StatusCode::FAILED_PRECONDITION, "as it was said"});
    }
    void OnDone() override {
      talker_.done.Notify();
      delete this;
    }

   private:
    Talker& talker_;
    grpc::ByteBuffer message_ = SomeBytes();
    int written_ = 0;
  };

  grpc::ServerGenericBidiReactor* CreateReactor(grpc::GenericCallbackServerContext* /*context*/) override {
    return new Reactor(*this);
  }
};

// Reads nothing of what comes.
class Deaf final : public StreamEvents {
 public:
  void OnOpened() override { opened.Notify(); }
  void OnRead(const grpc::ByteBuffer& /*message*/) override { ADD_FAILURE() << "nobody asked for it"; }
  void OnWritten() override {}
  void OnEnded(const grpc::Status& status) override {
    status_ = status;
    ended.Notify();
  }

  absl::Notification opened;
  absl::Notification ended;
  grpc::Status status_;
};

// The same connection: a peer that was frozen finds messages, and behind them the end.
TEST(ByteStream, EndsDespiteUnreadMessages) {
  Talker talker;
  CompletionLoop loop("test");
  grpc::ServerBuilder builder;
  int port = 0;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  builder.RegisterCallbackGenericService(&talker);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  loop.Start(CompletionLoop::Kind::kBackground);
  const auto channel =
      grpc::CreateChannel("127.0.0.1:" + std::to_string(port), grpc::InsecureChannelCredentials());

  const auto events = std::make_shared<Deaf>();
  std::shared_ptr<DialledStream> stream =
      DialledStream::Start(loop, channel, "/test/Talk", DialledStream::Wait::kYes, events);
  ASSERT_TRUE(events->opened.WaitForNotificationWithTimeout(absl::Seconds(20)));
  ASSERT_TRUE(talker.done.WaitForNotificationWithTimeout(absl::Seconds(20)));
  EXPECT_TRUE(Eventually([&] {
    if (stream->ClaimWrite()) stream->Write(SomeBytes());
    return events->ended.WaitForNotificationWithTimeout(absl::Milliseconds(20));
  }));
  EXPECT_EQ(events->status_.error_message(), "as it was said");

  if (!events->ended.HasBeenNotified()) stream->Cancel();
  stream.reset();
  server->Shutdown(std::chrono::system_clock::now());
  loop.Stop();
}

}  // namespace
}  // namespace cairn::raft
