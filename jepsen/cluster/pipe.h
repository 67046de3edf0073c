#pragma once

#include <chrono>
#include <deque>
#include <optional>
#include <string>

#include "jepsen/cluster/link.h"

namespace cairn::jepsen {

// One direction of a proxied connection: a queue of data and EOF, each with an arrival time. The sockets are
// non-blocking and not owned.
class Pipe {
 public:
  using Time = Link::Time;

  // Reading stops while `buffer_bytes` are in flight.
  Pipe(int from, int to, std::size_t buffer_bytes) : from_(from), to_(to), buffer_bytes_(buffer_bytes) {}

  // Queues available data from the source, unless the buffer is full.
  void Read(Link& link, Time now, Rng& rng);
  // Forwards the data that is due at `now`.
  void Write(Time now);
  // Makes queued data due by `latest`, after the link has improved.
  void CapArrivals(Time latest);

  bool wants_to_read() const { return !ended_ && waiting_bytes_ < buffer_bytes_; }
  // When the next chunk is due; nullopt if there is none.
  std::optional<Time> next_arrival() const;
  bool done() const { return done_; }      // EOF was delivered, or the receiver is gone.
  bool broken() const { return broken_; }  // The stream ended with a reset.
  int from() const { return from_; }
  int to() const { return to_; }

 private:
  struct Chunk {
    Time arrival;
    std::string bytes;  // Empty for EOF.
    std::size_t written = 0;
  };

  const int from_;
  const int to_;
  const std::size_t buffer_bytes_;
  std::deque<Chunk> chunks_;  // Arrival times never decrease.
  std::size_t waiting_bytes_ = 0;
  bool ended_ = false;  // EOF is queued.
  bool reset_ = false;  // The source ended with an error.
  bool done_ = false;
  bool broken_ = false;
};

}  // namespace cairn::jepsen
