#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/channel.h>

#include <functional>
#include <memory>

#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

// The gateway's connection to its own gRPC server: a socket pair, created on demand. Thread-safe.
class GatewayChannel {
 public:
  // Takes the server's end. Called under a lock, and not after Close().
  using Connect = std::function<void(UniqueFd socket)>;

  explicit GatewayChannel(Connect connect) : connect_(std::move(connect)) {}

  // Null: closed, or there are no descriptors left.
  std::shared_ptr<grpc::Channel> Get();
  // Discards a failed channel, so that the next Get() creates one. Its calls are not cancelled.
  void Drop(const std::shared_ptr<grpc::Channel>& channel);
  // No more connections are made.
  void Close();

 private:
  const Connect connect_;
  absl::Mutex mu_;
  std::shared_ptr<grpc::Channel> channel_ ABSL_GUARDED_BY(mu_);  // Null: none yet, or it has failed.
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::kv::api
