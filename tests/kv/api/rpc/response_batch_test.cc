#include "kv/api/rpc/response_batch.h"

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <deque>

namespace {
std::atomic<std::size_t> g_socket_writes{0};
}  // namespace

// Replaces libc's. Packets would not show gRPC's writes, because TCP merges them too.
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
extern "C" ssize_t sendmsg(int fd, const msghdr* message, int flags) {
  ++g_socket_writes;
  return ::syscall(SYS_sendmsg, fd, message, flags);
}

namespace cairn::kv::api {
namespace {

class ResponseBatchTest : public ::testing::Test {
 protected:
  struct Call final : raft::CompletionTag {
    void Complete(bool /*ok*/) override {}

    grpc::GenericServerContext server;
    grpc::GenericServerAsyncReaderWriter stream{&server};
    BatchedResponse response{*this};
    grpc::ClientContext client;
    std::unique_ptr<grpc::GenericClientAsyncResponseReader> reader;
    grpc::ByteBuffer received;
    grpc::Status status;
  };

  void SetUp() override {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterAsyncGenericService(&service_);
    queue_ = builder.AddCompletionQueue();
    server_ = builder.BuildAndStart();
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    grpc::GenericStub stub(grpc::CreateCustomChannel("ipv4:127.0.0.1:" + std::to_string(port_),
                                                     grpc::InsecureChannelCredentials(), arguments));
    for (Call& call : calls_) {
      service_.RequestCall(&call.server, &call.stream, queue_.get(), queue_.get(), &call);
      call.client.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(30));
      call.reader = stub.PrepareUnaryCall(&call.client, "/test/Call", OfLength(1), queue_.get());
      call.reader->StartCall();
      call.reader->Finish(&call.received, &call.status, &call);
      Await(1);
    }
  }

  void TearDown() override {
    calls_.clear();
    server_->Shutdown(std::chrono::system_clock::now());
    queue_->Shutdown();
  }

  static grpc::ByteBuffer OfLength(std::size_t length) {
    const grpc::Slice slice(std::string(length, 'x'));
    return {&slice, 1};
  }

  void Await(std::size_t events) {
    void* tag = nullptr;
    bool ok = false;
    for (std::size_t i = 0; i < events; ++i) ASSERT_TRUE(queue_->Next(&tag, &ok));
  }

  // Call i gets i bytes.
  void Respond() {
    ResponseBatch batch;
    for (std::size_t i = 0; i < calls_.size(); ++i)
      batch.Add(calls_[i].response.Prepare(calls_[i].server, OfLength(i)));
    batch.Flush();
    Await(2 * calls_.size());
  }

  int port_ = 0;
  grpc::AsyncGenericService service_;
  std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  std::unique_ptr<grpc::Server> server_;
  std::deque<Call> calls_{ResponseBatch::kMaxResponses + 10};
};

TEST_F(ResponseBatchTest, ResponsesOnOneConnectionShareWrites) {
  const std::size_t before = g_socket_writes;
  Respond();
  if (!CanCoalesceWrites()) GTEST_SKIP() << "needs gRPC 1.51";
  const std::size_t writes = g_socket_writes - before;
  EXPECT_GT(writes, 0U);
  EXPECT_LT(writes, calls_.size() / 4);
}

TEST_F(ResponseBatchTest, EachCallGetsItsOwnResponseBesideACancelledOne) {
  constexpr std::size_t kCancelled = 5;
  calls_[kCancelled].server.TryCancel();
  Respond();
  for (std::size_t i = 0; i < calls_.size(); ++i) {
    EXPECT_EQ(calls_[i].status.ok(), i != kCancelled) << i;
    EXPECT_EQ(calls_[i].received.Length(), i == kCancelled ? 0 : i);
  }
}

}  // namespace
}  // namespace cairn::kv::api
