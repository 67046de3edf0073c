#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/server.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <thread>
#include <vector>

#include "kv/client/proto.h"
#include "raft/thread/thread.h"

namespace cairn::bench {

struct EchoOptions {
  int port = 0;                                                                          // 0: any free port.
  int threads = std::max(1, static_cast<int>(std::thread::hardware_concurrency() / 2));  // As cairnd.
  std::size_t value_size = 256;  // Bytes of the value that a get returns.
};

// The echo baseline: the cost of unary calls on the gRPC library. It responds to etcd's puts and gets
// immediately with messages of realistic size, and stores nothing.
//
// For speed, each thread has its own completion queue, responds inline and does not parse messages.
class EchoServer {
 public:
  using Service = kv::client::pb::KV::WithRawMethod_Put<
      kv::client::pb::KV::WithRawMethod_Range<kv::client::pb::KV::Service>>;

  // Listens on loopback.
  static absl::StatusOr<std::unique_ptr<EchoServer>> Start(const EchoOptions& options);
  ~EchoServer();

  EchoServer(const EchoServer&) = delete;
  EchoServer& operator=(const EchoServer&) = delete;

  int port() const { return port_; }

 private:
  explicit EchoServer(std::size_t value_size) : value_size_(value_size) {}

  void Serve(grpc::ServerCompletionQueue& queue);

  const std::size_t value_size_;
  int port_ = 0;
  Service service_;
  std::vector<std::unique_ptr<grpc::ServerCompletionQueue>> queues_;  // One for each thread.
  std::unique_ptr<grpc::Server> server_;
  std::vector<Thread> threads_;
};

}  // namespace cairn::bench
