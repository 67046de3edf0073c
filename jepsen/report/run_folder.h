#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/history/operation.h"
#include "jepsen/report/witness.h"

namespace cairn::jepsen::report {

// The small files of a run's folder; jepsen/README.md says what is in them. The history is read apart, as it
// may be huge.

enum class Judgement : std::uint8_t { kPass, kFail, kVoid };

struct Check {
  std::string name;
  Judgement judgement = Judgement::kVoid;
  std::string reason;
  std::optional<Witness> witness;
};

// verdict.json
struct Ruling {
  Judgement judgement = Judgement::kVoid;
  std::vector<Check> checks;
  std::string command, version, started, sizes, outcomes;  // Empty where the file does not say.
  std::vector<std::string> nemeses;
};

// A line of faults.jsonl.
struct Fault {
  std::string name;
  std::optional<std::int64_t> node;
  Nanoseconds start = 0;
  std::optional<Nanoseconds> end;  // None: it was still there when the run ended.
  std::string detail;
};

struct LogFile {
  std::string name;
  std::uint64_t bytes = 0;
};

// A run that was cut short has no verdict: void, with a check that says so.
absl::StatusOr<Ruling> ReadRuling(const std::filesystem::path& folder);

// By start. None where there is no such file.
absl::StatusOr<std::vector<Fault>> ReadFaults(const std::filesystem::path& folder);

// By name.
std::vector<LogFile> ListLogs(const std::filesystem::path& folder);

}  // namespace cairn::jepsen::report
