#include "jepsen/run/fault_log.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

namespace cairn::jepsen {

absl::StatusOr<std::unique_ptr<FaultLog>> FaultLog::Create(const std::string& path) {
  std::ofstream file(path);
  if (!file) return absl::UnavailableError("cannot write " + path);
  return std::unique_ptr<FaultLog>(new FaultLog(std::move(file)));
}

void FaultLog::Write(std::string_view fault, const FaultRecord& record, Nanoseconds start, Nanoseconds end) {
  nlohmann::ordered_json line = {{"fault", fault}};
  if (record.node) line["node"] = *record.node + 1;
  line["start"] = start;
  line["end"] = end;
  line["detail"] =
      record.outcome.empty() ? record.detail : fmt::format("{} ({})", record.detail, record.outcome);
  if (!record.outcome.empty()) ++outcomes_[record.outcome];
  file_ << line.dump() << std::endl;  // Flushed, in case the run is killed.
  ++count_;
}

std::string FaultLog::Outcomes() const {
  std::string text;
  for (const auto& [outcome, times] : outcomes_)
    text += fmt::format("{}{}: {}", text.empty() ? "" : ", ", outcome, times);
  return text;
}

}  // namespace cairn::jepsen
