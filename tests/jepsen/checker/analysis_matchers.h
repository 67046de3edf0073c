#pragma once

#include <gmock/gmock.h>

#include <ostream>
#include <string>
#include <vector>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {

inline void PrintTo(const Analysis& analysis, std::ostream* out) {
  if (analysis.valid()) *out << "legal";
  for (const Anomaly& anomaly : analysis.anomalies())
    *out << "\n  " << anomaly.rule << ": " << anomaly.reason;
}

inline std::vector<std::string> Rules(const Analysis& analysis) {
  std::vector<std::string> rules;
  for (const auto& [rule, count] : analysis.counts()) rules.push_back(rule);
  return rules;
}

MATCHER(IsLegal, "is legal") { return arg.valid(); }

// Matches if `rule` is the only rule violated and the first reason contains `words`.
MATCHER_P2(Breaks, rule, words, "") {
  return Rules(arg) == std::vector<std::string>{rule} &&
         arg.anomalies().front().reason.find(words) != std::string::npos;
}

// An operation of process `process` from `start` to `end`.
inline Call Ok(std::int64_t process, std::int64_t start, std::int64_t end, std::int64_t revision = 0) {
  return {.process = process, .start = start, .end = end, .outcome = CallOutcome::kOk, .revision = revision};
}
inline Call Failed(std::int64_t process, std::int64_t start, std::int64_t end) {
  return {.process = process, .start = start, .end = end, .outcome = CallOutcome::kFail};
}
inline Call Unknown(std::int64_t process, std::int64_t start) {
  return {.process = process, .start = start, .outcome = CallOutcome::kUnknown};
}

}  // namespace cairn::jepsen
