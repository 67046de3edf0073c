#pragma once

#include <absl/status/statusor.h>

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "jepsen/report/error_texts.h"
#include "jepsen/report/history_scan.h"
#include "jepsen/report/outage_tracker.h"
#include "jepsen/report/outcome_stats.h"
#include "jepsen/report/run_folder.h"
#include "jepsen/report/time_slices.h"

namespace cairn::jepsen::report {

// The aggregated data of a run. Its size depends on the duration and the number of faults, not on the number
// of operations.
struct RunReport {
  static constexpr Nanoseconds kFirstSlice = 1'000'000'000 / 64;  // Doubles to a whole second.
  static constexpr std::size_t kMaxSlices = 2048;

  VerdictFile verdict_file;
  ScanResult scan;
  std::vector<Fault> faults;    // Sorted by start.
  std::vector<Outage> outages;  // Parallel to `faults`.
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

// One sentence that states the run's result.
std::string Headline(const RunReport& report);

// "register, 3 nodes, 10 min 0 s, 1,204,331 operations, 214 faults"
std::string DescribeRun(const RunReport& report);

}  // namespace cairn::jepsen::report
