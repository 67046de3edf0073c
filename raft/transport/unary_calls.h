#pragma once

#include <cstddef>

#include "raft/transport/environment.h"
#include "raft/transport/grpc/byte_stream.h"

namespace cairn::raft {

// The calls that TransportOptions::answer_unary answers. In the loop's turn, but for the answers.
class UnaryCalls {
 public:
  UnaryCalls(const Environment& environment, CompletionLoop& loop) : environment_(environment), loop_(loop) {}

  // Waits for calls, with `request` for each.
  void Listen(AcceptedStream::Request request);

  // Nothing new begins; calls under way get their answers.
  void Close() { closed_ = true; }

 private:
  class Call;

  void AcceptNext();

  const Environment& environment_;
  CompletionLoop& loop_;
  AcceptedStream::Request request_;
  std::size_t calls_ = 0;  // That have come in and are not over.
  bool closed_ = false;
};

}  // namespace cairn::raft
