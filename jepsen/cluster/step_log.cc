#include "jepsen/cluster/step_log.h"

namespace cairn::jepsen {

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
