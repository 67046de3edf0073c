#include "jepsen/run/log_monitor.h"

#include <fmt/format.h>

#include <string_view>

#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// The word after `label`; empty if there is none.
std::string WordAfter(std::string_view line, std::string_view label) {
  const std::size_t at = line.find(label);
  if (at == std::string_view::npos) return "";
  line.remove_prefix(at + label.size());
  return std::string(line.substr(0, line.find(' ')));
}

}  // namespace

absl::Status LogMonitor::Check() {
  absl::Status first;
  for (std::size_t node = 0; node < logs_.size(); ++node) {
    for (const std::string& line : logs_[node].NewLines())
      first.Update(Annotate(CheckLine(line), fmt::format("n{}", node + 1)));
  }
  return first;
}

absl::Status LogMonitor::CheckLine(const std::string& line) {
  if (!damage_expected_ && ReportsDamage(line))
    return absl::DataLossError("damage that no fault caused: " + line.substr(0, 400));
  const std::string winner = WordAfter(line, " leading leader=");
  const std::string leader = winner.empty() ? WordAfter(line, " following leader=") : winner;
  if (leader.empty()) return absl::OkStatus();
  const auto& [term, known] = *leader_of_term_.try_emplace(WordAfter(line, " term="), leader).first;
  if (known != leader)
    return absl::InternalError(fmt::format("term {} has two leaders, {} and {}", term, known, leader));
  if (winner.empty() || terms_won_.insert(term).second) return absl::OkStatus();
  return absl::InternalError(fmt::format("{} won term {} twice", winner, term));
}

}  // namespace cairn::jepsen
