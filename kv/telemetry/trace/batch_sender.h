#pragma once

#include <google/protobuf/message_lite.h>
#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/status.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>

namespace cairn::kv::trace {

// Sends one unary call at a time without blocking, so that a dead receiver delays no other. Not thread-safe.
class BatchSender {
 public:
  static constexpr std::chrono::seconds kTimeout{3};  // Includes the wait for a connection.

  BatchSender(std::shared_ptr<grpc::Channel> channel, std::string path);
  ~BatchSender();  // Cancels the call in flight.

  [[nodiscard]] bool busy() const { return call_ != nullptr; }
  void Send(const google::protobuf::MessageLite& request);  // REQUIRES: !busy().
  // The result of the call in flight, if it ends within `wait`. A `response` that cannot be parsed is an
  // error.
  std::optional<grpc::Status> Poll(std::chrono::milliseconds wait = {},
                                   google::protobuf::MessageLite* response = nullptr);

 private:
  struct Call;

  const std::shared_ptr<grpc::Channel> channel_;
  const std::string path_;
  grpc::CompletionQueue queue_;
  std::unique_ptr<Call> call_;
};

}  // namespace cairn::kv::trace
