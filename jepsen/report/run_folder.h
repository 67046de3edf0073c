#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/history/operation.h"

namespace cairn::jepsen::report {

// A minimal counterexample: the smallest part of a history that still fails the check.
struct Witness {
  std::string reason;
  std::vector<Operation> operations;  // Sorted by start.
  std::vector<std::size_t> blame;     // Ascending indexes of the conflicting operations.
  std::size_t omitted = 0;            // Operations dropped to fit the limit.
};

// Parses a witness from verdict.json. Keeps at most `limit` operations: the blamed and those nearest in time.
absl::StatusOr<Witness> ParseWitness(const nlohmann::json& json, std::size_t limit);

// Reads the small files of a run directory (docs/internals/torture.md). run_report.h streams the history.

enum class CheckVerdict : std::uint8_t { kPass, kFail, kVoid };

struct Check {
  std::string name;
  CheckVerdict verdict = CheckVerdict::kVoid;
  std::string promise = {};
  std::string judged = {};
  std::string reason;
  std::optional<Witness> witness;
};

// The contents of verdict.json.
struct VerdictFile {
  CheckVerdict verdict = CheckVerdict::kVoid;
  std::vector<Check> checks;
  std::string command, version, started, sizes, links, outcomes;  // Empty if absent.
  std::vector<std::string> nemeses;
  std::vector<std::string> left_out = {};  // Notes on the faults and workloads that were not available.
  std::optional<Nanoseconds> command_ended = {};
};

// A line of faults.jsonl.
struct Fault {
  std::string name;
  std::optional<std::int64_t> node;
  Nanoseconds start = 0;
  std::optional<Nanoseconds> end;  // Unset if still active at the end of the run.
  std::string detail;
  bool missed = false;
};

// A line of leaders.jsonl.
struct Leadership {
  std::int64_t node = 0;
  std::int64_t term = 0;
  Nanoseconds start = 0;
  Nanoseconds end = 0;
};

// The last lines of output.jsonl.
struct CommandOutput {
  struct Line {
    Nanoseconds time = 0;
    std::string text;
  };
  std::deque<Line> lines;
  std::int64_t omitted = 0;  // Those before them.
};

struct LogFile {
  std::string name;
  std::uint64_t bytes = 0;
};

// An interrupted run has no verdict.json; it is reported as void, with a check that gives the reason.
absl::StatusOr<VerdictFile> ReadVerdictFile(const std::filesystem::path& folder);

// Sorted by start; empty if the file is missing.
absl::StatusOr<std::vector<Fault>> ReadFaults(const std::filesystem::path& folder);

// Both skip malformed lines, and are empty if the file is missing.
std::vector<Leadership> ReadLeaders(const std::filesystem::path& folder);
CommandOutput ReadOutput(const std::filesystem::path& folder);

// Sorted by name.
std::vector<LogFile> ListLogs(const std::filesystem::path& folder);

}  // namespace cairn::jepsen::report
