#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// A history as Jepsen writes it: a vector of maps, one for each call and one for each return, in the order of
// time. Registers get Jepsen's names (read, write, cas); the operations of other workloads keep theirs, with
// what they asked and were answered as a map in :value.
class EdnWriter {
 public:
  // `history` has to outlive this.
  explicit EdnWriter(const History& history);

  // The next line. False at the end.
  bool Next(std::string& line);

 private:
  struct Event {
    Nanoseconds time = 0;
    bool end = false;
    std::size_t operation = 0;
    auto operator<=>(const Event&) const = default;
  };

  const History& history_;
  std::vector<Event> events_;
  std::size_t next_ = 0;
};

}  // namespace cairn::jepsen
