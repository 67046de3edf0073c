#pragma once

#include <chrono>
#include <deque>
#include <optional>
#include <string>

#include "jepsen/cluster/link.h"

namespace cairn::jepsen {

// One direction of a connection through a proxy: bytes and the end of the stream, in order, each with the
// time at which it arrives. The sockets belong to who made it, and are non-blocking.
class Pipe {
 public:
  using Time = Link::Time;

  // It stops reading while `buffer_bytes` are in flight.
  Pipe(int from, int to, std::size_t buffer_bytes) : from_(from), to_(to), buffer_bytes_(buffer_bytes) {}

  // Takes what the sender has sent, if there is something and room for it.
  void Read(Link& link, Time now, Rng& rng);
  // Hands on what has arrived by now.
  void Write(Time now);
  // What is on its way arrives at `latest`: the link is better now than when it was sent.
  void Hurry(Time latest);

  bool wants_to_read() const { return !ended_ && waiting_bytes_ < buffer_bytes_; }
  // When it has something to hand on; none: nothing is on its way.
  std::optional<Time> next_arrival() const;
  bool done() const {
    return done_;
  }  // The end has arrived, or nobody is there any more to receive anything.
  bool broken() const { return broken_; }  // The end has arrived, and was a reset.
  int from() const { return from_; }
  int to() const { return to_; }

 private:
  struct Chunk {
    Time arrival;
    std::string bytes;  // Empty: the end.
    std::size_t written = 0;
  };

  const int from_;
  const int to_;
  const std::size_t buffer_bytes_;
  std::deque<Chunk> chunks_;  // Arrivals never fall.
  std::size_t waiting_bytes_ = 0;
  bool ended_ = false;  // The sender has closed; the end is among the chunks.
  bool reset_ = false;  // And how.
  bool done_ = false;
  bool broken_ = false;
};

}  // namespace cairn::jepsen
