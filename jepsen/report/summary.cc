#include "jepsen/report/summary.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

#include "jepsen/history/printable.h"
#include "jepsen/report/format.h"
#include "jepsen/report/operation_text.h"
#include "raft/base/join_text.h"

namespace cairn::jepsen::report {
namespace {

void AddLine(std::string& page, std::string_view text) {
  page += Printable(text.substr(0, text.find_last_not_of(' ') + 1)) + '\n';
}

std::string_view VerdictLabel(CheckVerdict verdict) {
  constexpr std::array<std::string_view, 3> kNames = {"pass", "FAIL", "VOID"};
  return kNames[static_cast<std::size_t>(verdict)];
}

void AddWitnesses(std::string& page, const std::vector<Check>& checks, const std::string& headline) {
  for (const Check& check : checks) {
    if (!check.witness.has_value()) continue;
    page += '\n';
    if (check.witness->reason != headline) AddLine(page, check.name + ": " + check.witness->reason);
    int number = 0;
    for (const std::string& line : ExplainWitness(*check.witness)) {
      AddLine(page, fmt::format("  {}. {}", ++number, line));
    }
  }
}

void AddChecks(std::string& page, const std::vector<Check>& checks) {
  if (checks.empty()) return;
  std::size_t widest = 0;
  for (const Check& check : checks) widest = std::max(widest, check.name.size());
  page += '\n';
  AddLine(page, "Checks");
  for (const Check& check : checks) {
    const std::string promise =
        check.judged.empty() ? check.promise : fmt::format("{} ({})", check.promise, check.judged);
    AddLine(page, fmt::format("  {}  {:<{}}  {}", VerdictLabel(check.verdict), check.name, widest,
                              promise.empty() ? check.reason : promise));
    if (!promise.empty() && !check.reason.empty())
      AddLine(page, fmt::format("{:{}}{}", "", widest + 10, check.reason));
  }
}

void AddCoverage(std::string& page, const RunReport& report) {
  const auto [ran, not_run] = CoverageOf(report);
  if (!ran.empty()) AddLine(page, "Faults that ran: " + JoinText(ran, ", "));
  if (!not_run.empty()) AddLine(page, "Faults that did not: " + JoinText(not_run, ", "));
}

}  // namespace

std::string Summary(const RunReport& report) {
  std::string page;
  const bool passed = report.verdict_file.verdict == CheckVerdict::kPass;
  AddLine(page, fmt::format("{}: {}", passed ? "PASS" : VerdictLabel(report.verdict_file.verdict),
                            Headline(report)));
  AddLine(page, DescribeRun(report));
  AddCoverage(page, report);
  if (!report.verdict_file.sizes.empty()) AddLine(page, "Sizes: " + report.verdict_file.sizes);
  if (!report.verdict_file.links.empty()) AddLine(page, "Links: " + report.verdict_file.links);
  if (!report.verdict_file.outcomes.empty()) AddLine(page, "Outcomes: " + report.verdict_file.outcomes);
  if (report.scan.unreadable > 0) {
    AddLine(page, "Malformed lines of history.jsonl, not counted: " + FormatCount(report.scan.unreadable));
  }
  AddWitnesses(page, report.verdict_file.checks, Headline(report));
  AddChecks(page, report.verdict_file.checks);
  if (!report.verdict_file.command.empty()) {
    page += '\n';
    AddLine(page, "To reproduce");
    AddLine(page, "  " + report.verdict_file.command);
  }
  return page;
}

}  // namespace cairn::jepsen::report
