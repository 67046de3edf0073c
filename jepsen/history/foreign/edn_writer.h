#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Writes a history in Jepsen's format: a vector with one map per invocation and completion, in time order.
// Register operations get Jepsen's names (read, write, cas). Others keep theirs, with arguments and results
// in :value.
class EdnWriter {
 public:
  // `history` must outlive the writer.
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
