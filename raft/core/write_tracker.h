#pragma once

#include <vector>

#include "raft/base/types.h"

namespace cairn::raft {

// Tracks the durable prefix of the log by numbering the asynchronous writes (thesis 10.2.1).
//
// Term and index do not suffice: the same entry can be written, truncated and written again, and the first
// write's late completion must not count for the second. So a truncation also shortens the writes in flight.
class WriteTracker {
 public:
  explicit WriteTracker(Index durable) : durable_(durable) {}

  // Returns the number of a new write, which extends the log to `last`.
  WriteNumber Begin(Index last);

  // Records a truncation: no earlier write covers the entries at and after `from` any more.
  void InvalidateFrom(Index from);

  // Records that all writes up to `write` are durable. Repeated and late calls are harmless.
  // REQUIRES: write <= last_begun().
  void Persisted(WriteNumber write);

  // Records that a durable snapshot up to `base` replaced the log, superseding all earlier writes.
  void Restart(Index base);

  [[nodiscard]] Index durable() const { return durable_; }  // The end of the durable prefix.
  [[nodiscard]] WriteNumber last_begun() const { return last_begun_; }
  [[nodiscard]] WriteNumber next() const { return Next(last_begun_); }
  [[nodiscard]] bool IsPersisted(WriteNumber write) const { return write <= persisted_; }
  [[nodiscard]] bool idle() const { return persisted_ == last_begun_; }

 private:
  struct Write {
    WriteNumber number;
    Index last;
  };

  Index durable_;
  WriteNumber last_begun_;
  WriteNumber persisted_;      // Invariant: persisted_ <= last_begun_.
  std::vector<Write> writes_;  // Begun, not persisted; numbers ascend. A handful at most.
};

}  // namespace cairn::raft
