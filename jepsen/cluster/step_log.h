#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "jepsen/cluster/server_log.h"

namespace cairn::jepsen {

// Tracks the steps of a procedure in the members' logs. Each call reads the new lines.
class StepLog {
 public:
  using StepIn = std::string (*)(std::string_view line);  // Empty if the line begins no step.

  explicit StepLog(StepIn step_in = MigrationStepIn) : step_in_(step_in) {}

  void Follow(const std::string& path) { logs_.emplace_back(path); }

  // Makes Find() ignore the steps so far.
  void Skip();
  // The member that most recently began `step`. If set, `only` restricts the search to that member.
  std::optional<std::size_t> Find(const std::string& step, std::optional<std::size_t> only = {});
  // The last step that `node` began; empty if there is none.
  std::string Current(std::size_t node);

 private:
  void Read();

  StepIn step_in_;
  std::vector<ServerLog> logs_;                              // By node.
  std::vector<std::pair<std::size_t, std::string>> recent_;  // Node and step, since Skip().
  std::map<std::size_t, std::string> current_;
};

}  // namespace cairn::jepsen
