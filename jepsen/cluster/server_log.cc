#include "jepsen/cluster/server_log.h"

#include <algorithm>
#include <fstream>

namespace cairn::jepsen {

std::vector<std::string> ServerLog::NewLines() {
  std::ifstream file(path_, std::ios::binary);
  file.seekg(offset_);
  std::vector<std::string> lines;
  for (std::string line; std::getline(file, line) && !file.eof();) {
    offset_ += static_cast<std::streamoff>(line.size()) + 1;
    lines.push_back(line);
  }
  return lines;
}

bool ServerLog::HasNew(std::string_view words) {
  return std::ranges::any_of(NewLines(), [&](const std::string& line) { return line.contains(words); });
}

std::string WordAfter(std::string_view line, std::string_view label) {
  const std::size_t at = line.find(label);
  if (at == std::string_view::npos) return "";
  line.remove_prefix(at + label.size());
  return std::string(line.substr(0, line.find(' ')));
}

std::string LeaderIn(std::string_view line) {
  const std::string winner = WordAfter(line, " leading leader=");
  return winner.empty() ? WordAfter(line, " following leader=") : winner;
}

std::string MigrationStepIn(std::string_view line) { return WordAfter(line, " step="); }

bool ReportsDamage(std::string_view line) {
  for (const char* words :
       {" is corrupt", " is damaged", "to repair itself", "lacks entries that it had acknowledged"}) {
    if (line.contains(words)) return true;
  }
  return false;
}

bool RefusesToFound(std::string_view line) {
  for (const char* words : {"lost its data", "will not found a cluster", "was removed"}) {
    if (line.contains(words)) return true;
  }
  return false;
}

bool ReportsSplitHistory(std::string_view line) { return line.contains("split history"); }

bool ReportsOtherCluster(std::string_view line) {
  return ReportsSplitHistory(line) || line.contains("belongs to cluster");
}

bool AsksForReplacement(std::string_view line) { return line.contains("member replace"); }

void StepLog::Read() {
  for (std::size_t node = 0; node < logs_.size(); ++node) {
    for (const std::string& line : logs_[node].NewLines()) {
      const std::string step = step_in_(line);
      if (step.empty()) continue;
      recent_.emplace_back(node, step);
      current_[node] = step;
    }
  }
}

void StepLog::Skip() {
  Read();
  recent_.clear();
}

std::optional<std::size_t> StepLog::Find(const std::string& step, std::optional<std::size_t> only) {
  Read();
  std::optional<std::size_t> found;
  for (const auto& [node, name] : recent_) {
    if (name == step && only.value_or(node) == node) found = node;
  }
  return found;
}

std::string StepLog::Current(std::size_t node) {
  Read();
  return current_[node];
}

}  // namespace cairn::jepsen
