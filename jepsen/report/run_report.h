#pragma once

#include <absl/status/statusor.h>

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "jepsen/report/error_texts.h"
#include "jepsen/report/history_scan.h"
#include "jepsen/report/recovery.h"
#include "jepsen/report/run_folder.h"
#include "jepsen/report/slices.h"
#include "jepsen/report/tally.h"

namespace cairn::jepsen::report {

// All that is told of a run. Its size depends on how long the run was and how many faults it had, not on how
// many operations.
struct RunReport {
  static constexpr Nanoseconds kFirstSlice = 1'000'000'000 / 64;  // Doubles to a whole second.
  static constexpr std::size_t kMostSlices = 2048;

  Ruling ruling;
  Scan scan;
  std::vector<Fault> faults;            // By start.
  std::vector<Standstill> standstills;  // By fault.
  std::map<std::string, Tally> by_f;
  Tally all;
  std::int64_t events = 0;  // Operations that are not requests, and not in `all`.
  Slices<Tally> slices{kFirstSlice,
                       kMostSlices};  // By the operations' ends; those that never ended are in `all` alone.
  std::vector<ErrorText> errors;
  std::vector<LogFile> logs;
  Nanoseconds length = 0;  // Until the last thing that happened.
};

absl::StatusOr<RunReport> ReadRun(const std::filesystem::path& folder);

// How faults of one name went: what was usual, and the worst. None is "never".
struct Standstills {
  std::string fault;
  std::size_t times = 0;
  Standstill median, worst;
};
std::vector<Standstills> ByFault(const RunReport& report);

// The run in a sentence: what is wrong with it, or that nothing is.
std::string Headline(const RunReport& report);

// "register, 3 nodes, 10 min 0 s, 1,204,331 operations, 214 faults"
std::string WhatRan(const RunReport& report);

}  // namespace cairn::jepsen::report
