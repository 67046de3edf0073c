#pragma once

#include <cstddef>

#include "raft/transport/environment.h"
#include "raft/transport/grpc/byte_stream.h"

namespace cairn::raft {

// Accepts unary calls for TransportOptions::handle_unary. Loop turn only, but any thread may respond.
class UnaryCalls {
 public:
  UnaryCalls(const Environment& environment, CompletionLoop& loop) : environment_(environment), loop_(loop) {}

  // Accepts calls, using `request` for each.
  void Listen(AcceptedStream::Request request);

  // Stops accepting. Calls in flight still get their responses.
  void Close() { closed_ = true; }

 private:
  class Call;

  void AcceptNext();

  const Environment& environment_;
  CompletionLoop& loop_;
  AcceptedStream::Request request_;
  std::size_t calls_ = 0;  // Calls in flight.
  bool closed_ = false;
};

}  // namespace cairn::raft
