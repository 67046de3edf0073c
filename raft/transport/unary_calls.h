#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <cstddef>
#include <functional>

#include "raft/transport/grpc/byte_stream.h"
#include "raft/transport/unary_request.h"

namespace cairn::raft {

// Reads the request of each unary call and passes it to `handle`. Loop turn only, but any thread may respond.
class UnaryCalls {
 public:
  static constexpr std::size_t kMaxCalls = 64;

  UnaryCalls(CompletionLoop& loop, std::chrono::milliseconds request_timeout,
             std::function<void(UnaryRequest)> handle)
      : loop_(loop), request_timeout_(request_timeout), handle_(std::move(handle)) {}

  // Takes the call, or returns its status.
  absl::Status Accept(std::shared_ptr<IncomingCall> call);

 private:
  class Call;

  CompletionLoop& loop_;
  const std::chrono::milliseconds request_timeout_;
  const std::function<void(UnaryRequest)> handle_;  // May be empty.
  std::size_t calls_ = 0;                           // Calls in flight.
};

}  // namespace cairn::raft
