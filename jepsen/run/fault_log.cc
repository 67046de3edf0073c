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

void FaultLog::Write(std::string_view fault, const Strike& strike, Nanoseconds start, Nanoseconds end) {
  nlohmann::ordered_json line = {{"fault", fault}};
  if (strike.node) line["node"] = *strike.node + 1;
  line["start"] = start;
  line["end"] = end;
  line["detail"] =
      strike.outcome.empty() ? strike.detail : fmt::format("{} ({})", strike.detail, strike.outcome);
  if (!strike.outcome.empty()) ++outcomes_[strike.outcome];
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
