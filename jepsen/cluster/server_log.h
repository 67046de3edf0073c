#pragma once

#include <cstddef>
#include <ios>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::jepsen {

// Follows a server's log file while it grows.
class ServerLog {
 public:
  explicit ServerLog(std::string path) : path_(std::move(path)) {}

  // The complete lines that no earlier call returned.
  std::vector<std::string> NewLines();
  // Whether one of NewLines() contains `words`.
  bool HasNew(std::string_view words);

 private:
  std::string path_;
  std::streamoff offset_ = 0;
};

// The word after `label`; empty if there is none.
std::string WordAfter(std::string_view line, std::string_view label);
// The leader that a line of cairnd's log announces; empty if there is none.
std::string LeaderIn(std::string_view line);
std::string MigrationStepIn(std::string_view line);

// Classifiers for a line of cairnd's log.
bool ReportsDamage(std::string_view line);
bool RefusesToFound(std::string_view line);
bool ReportsSplitHistory(std::string_view line);
bool ReportsOtherCluster(std::string_view line);
bool AsksForReplacement(std::string_view line);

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
