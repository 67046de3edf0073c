#include "cmd/cairn-bench/echo/echo_server.h"

#include <fmt/format.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_builder.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/async_unary_call.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <deque>
#include <optional>
#include <string>

#include "cmd/cairn-bench/subcommands.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

// Calls posted in advance, per thread and method.
constexpr int kPostedCalls = 64;

using Responder = grpc::ServerAsyncResponseWriter<grpc::ByteBuffer>;
// The service's RequestPut or RequestRange.
using Await = void (EchoServer::Service::*)(grpc::ServerContext*, grpc::ByteBuffer*, Responder*,
                                            grpc::CompletionQueue*, grpc::ServerCompletionQueue*, void*);

// A reusable slot that serves one call at a time.
class CallSlot {
 public:
  CallSlot(EchoServer::Service& service, Await await, grpc::ServerCompletionQueue& queue,
           const grpc::ByteBuffer& response)
      : service_(service), await_(await), queue_(queue), response_(response) {}

  void AwaitRequest() {
    responded_ = false;
    responder_.reset();
    context_.emplace();
    responder_.emplace(&*context_);
    (service_.*await_)(&*context_, &request_, &*responder_, &queue_, &queue_, this);
  }

  // Handles a completion. Returns false on shutdown; no more completions follow.
  bool Proceed(bool ok) {
    if (responded_) {
      AwaitRequest();
      return true;
    }
    if (!ok) return false;
    responded_ = true;
    responder_->Finish(response_, grpc::Status::OK, this);
    return true;
  }

 private:
  EchoServer::Service& service_;
  const Await await_;
  grpc::ServerCompletionQueue& queue_;
  const grpc::ByteBuffer response_;
  bool responded_ = false;
  grpc::ByteBuffer request_;
  std::optional<grpc::ServerContext> context_;
  std::optional<Responder> responder_;
};

grpc::ByteBuffer BytesOf(const google::protobuf::MessageLite& message) {
  const grpc::Slice bytes(message.SerializeAsString());
  return grpc::ByteBuffer(&bytes, 1);
}

// Uses realistically large numbers, because small varints are shorter.
pb::ResponseHeader EchoHeader() {
  pb::ResponseHeader header;
  header.set_cluster_id(0xc0ffee1234567890);
  header.set_member_id(0x1234567890c0ffee);
  header.set_revision(1'000'000);
  header.set_raft_term(2);
  return header;
}

pb::PutResponse MakePutResponse() {
  pb::PutResponse response;
  *response.mutable_header() = EchoHeader();
  return response;
}

pb::RangeResponse MakeGetResponse(std::size_t value_size) {
  pb::RangeResponse response;
  *response.mutable_header() = EchoHeader();
  response.set_count(1);
  mvccpb::KeyValue& pair = *response.add_kvs();
  pair.set_key(std::string(32, 'k'));
  pair.set_value(std::string(value_size, 'v'));
  pair.set_create_revision(1'000'000);
  pair.set_mod_revision(1'000'000);
  pair.set_version(1);
  return response;
}

}  // namespace

absl::StatusOr<std::unique_ptr<EchoServer>> EchoServer::Start(const EchoOptions& options) {
  std::unique_ptr<EchoServer> echo(new EchoServer(options.value_size));
  grpc::ServerBuilder builder;
  builder.AddListeningPort(fmt::format("127.0.0.1:{}", options.port), grpc::InsecureServerCredentials(),
                           &echo->port_);
  // Otherwise two servers could share the port, and the kernel would split clients between them.
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
  // As in cairnd: the decompression filter would inspect every message.
  builder.AddChannelArgument(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0);
  builder.RegisterService(&echo->service_);
  for (int i = 0; i < options.threads; ++i) echo->queues_.push_back(builder.AddCompletionQueue());
  echo->server_ = builder.BuildAndStart();
  if (echo->server_ == nullptr || echo->port_ == 0) {
    return absl::UnavailableError(
        fmt::format("cannot listen on port {}: stop the process that uses it, or name another with --port",
                    options.port));
  }
  for (const auto& queue : echo->queues_) {
    echo->threads_.emplace_back("bench-echo", [server = echo.get(), &queue] { server->Serve(*queue); });
  }
  return echo;
}

EchoServer::~EchoServer() {
  if (server_ != nullptr) server_->Shutdown(std::chrono::system_clock::now());
  for (Thread& thread : threads_) thread.Stop();
  void* tag = nullptr;
  bool ok = false;
  for (const auto& queue : queues_) {
    queue->Shutdown();
    while (queue->Next(&tag, &ok)) {
    }
  }
}

void EchoServer::Serve(grpc::ServerCompletionQueue& queue) {
  const grpc::ByteBuffer put = BytesOf(MakePutResponse());
  const grpc::ByteBuffer get = BytesOf(MakeGetResponse(value_size_));
  std::deque<CallSlot> slots;  // A deque keeps their addresses stable.
  for (int i = 0; i < kPostedCalls; ++i) {
    slots.emplace_back(service_, &Service::RequestPut, queue, put).AwaitRequest();
    slots.emplace_back(service_, &Service::RequestRange, queue, get).AwaitRequest();
  }
  // Run until every slot has seen the shutdown: gRPC forbids posting a call to a queue that is shut down.
  std::size_t open = slots.size();
  void* tag = nullptr;
  bool ok = false;
  while (open > 0 && queue.Next(&tag, &ok)) {
    if (!static_cast<CallSlot*>(tag)->Proceed(ok)) --open;
  }
}

// cairn-bench echo: runs the echo server until a signal ends it.

int RunEcho(int argc, char** argv) {
  EchoOptions options{.port = 2379};
  CLI::App app(
      "The echo baseline responds to puts and gets at once and stores nothing: the cost of a call to a "
      "server of the gRPC library. Measure it with 'cairn-bench put'.",
      "cairn-bench echo");
  app.add_option("--port", options.port, "on loopback; 0: any free port")
      ->check(CLI::Range(0, 65535))
      ->capture_default_str();
  app.add_option("--threads", options.threads, "one for two cores is best")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  app.add_option("--value-size", options.value_size, "bytes of the value that a get returns")
      ->check(CLI::Range(0, 1 << 20))
      ->capture_default_str();
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? kOk : kUsage;
  }

  // Block the signals before threads start and inherit the mask, so that only sigwait() receives them.
  sigset_t signals{};
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  const auto server = EchoServer::Start(options);
  if (!server.ok()) {
    fmt::print(stderr, "Error: {}\n", MessageOf(server.status()));
    return kFailed;
  }
  fmt::print(stderr, "listening at 127.0.0.1:{}\n", (*server)->port());
  int signal = 0;
  sigwait(&signals, &signal);
  return kOk;
}

}  // namespace cairn::bench
