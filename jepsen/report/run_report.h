#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/history/operation.h"
#include "jepsen/report/outage_tracker.h"
#include "jepsen/report/run_folder.h"
#include "jepsen/report/time_slices.h"
#include "raft/base/histogram.h"

namespace cairn::jepsen::report {

struct ErrorText {
  std::string text;  // The first occurrence.
  std::int64_t times = 0;
  Nanoseconds first = 0;
};

// Counts errors by message, ignoring numbers (ports, revisions, seconds). Messages beyond kMaxDistinct are
// counted as "other errors".
class ErrorTexts {
 public:
  static constexpr std::size_t kMaxDistinct = 100;

  void Add(std::string_view text, Nanoseconds at);

  // The most frequent first.
  std::vector<ErrorText> Sorted() const;

 private:
  std::map<std::string, ErrorText, std::less<>> by_shape_;  // Each run of digits becomes '0'.
  std::string shape_;                                       // Buffer reused by Add().
};

// Outcome counts and latencies of a set of operations.
class OutcomeStats {
 public:
  void Add(CallOutcome outcome, Nanoseconds latency) {
    ++counts_[static_cast<std::size_t>(outcome)];
    if (outcome == CallOutcome::kOk) latencies_.Record(latency);
  }

  void Merge(const OutcomeStats& other) {
    for (std::size_t i = 0; i < counts_.size(); ++i) counts_[i] += other.counts_[i];
    latencies_.Merge(other.latencies_);
  }

  std::int64_t Count(CallOutcome outcome) const { return counts_[static_cast<std::size_t>(outcome)]; }
  std::int64_t total() const { return counts_[0] + counts_[1] + counts_[2]; }
  // Successes only: rejections are fast, and a timeout measures only the client's deadline.
  const Histogram& latencies() const { return latencies_; }

 private:
  std::array<std::int64_t, 3> counts_{};
  Histogram latencies_;
};

// The fields of an operation that the report needs.
struct OperationSummary {
  std::string f;
  Nanoseconds start = 0;
  std::optional<Nanoseconds> end;
  CallOutcome outcome = CallOutcome::kUnknown;
  std::string error;
};

struct ScanResult {
  Header header;                // Empty if the history has no header.
  std::int64_t unreadable = 0;  // Malformed lines, such as the truncated last one of a killed run.
};

// Streams the run's history to `visit` in file order; it may be larger than memory. Parses only the fields of
// OperationSummary, which is much faster than ParseOperation().
absl::StatusOr<ScanResult> ScanHistory(const std::filesystem::path& folder,
                                       absl::FunctionRef<void(const OperationSummary&)> visit);

// The aggregated data of a run. Its size depends on the duration and the number of faults, not on the number
// of operations.
struct RunReport {
  static constexpr Nanoseconds kFirstSlice = 1'000'000'000 / 64;  // Doubles to a whole second.
  static constexpr std::size_t kMaxSlices = 2048;

  VerdictFile verdict_file;
  ScanResult scan;
  std::vector<Fault> faults;    // Sorted by start.
  std::vector<Outage> outages;  // Parallel to `faults`.
  std::vector<Leadership> leaders;
  CommandOutput output;
  std::map<std::string, OutcomeStats> by_f;
  OutcomeStats all;
  std::int64_t events = 0;  // Operations that are not requests, and not in `all`.
  // Bucketed by end time; operations that never ended count only in `all`.
  TimeSlices<OutcomeStats> slices{kFirstSlice, kMaxSlices};
  std::vector<ErrorText> errors;
  std::vector<LogFile> logs;
  Nanoseconds length = 0;  // Time of the last operation or fault.
};

absl::StatusOr<RunReport> ReadRun(const std::filesystem::path& folder);

// The median and worst outage for one kind of fault.
struct OutageSummary {
  std::string fault;
  std::size_t times = 0;
  Outage median, worst;
};
std::vector<OutageSummary> OutagesByFault(const RunReport& report);

// The kinds of fault that were injected, and those that the run could have drawn and did not inject.
struct FaultCoverage {
  std::set<std::string> ran;
  std::vector<std::string> not_run;
};
FaultCoverage CoverageOf(const RunReport& report);

// One sentence that states the run's result.
std::string Headline(const RunReport& report);

// "register, 3 nodes, 10 min 0 s, 1,204,331 operations, 214 faults"
std::string DescribeRun(const RunReport& report);

}  // namespace cairn::jepsen::report
