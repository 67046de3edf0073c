#include "jepsen/report/summary.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <string_view>
#include <vector>

#include "jepsen/history/printable.h"
#include "jepsen/report/format.h"
#include "jepsen/report/operation_text.h"

namespace cairn::jepsen::report {
namespace {

std::string Spaces(std::string_view text, std::size_t columns) {
  return std::string(columns - std::min(columns, Columns(text)), ' ');
}

}  // namespace

void TextPage::Add(std::string_view text, std::size_t indent) { AddLines(text, indent, ""); }

void TextPage::AddCommand(std::string_view command) { AddLines("  " + std::string(command), 6, " \\"); }

void TextPage::AddLines(std::string_view text, std::size_t indent, std::string_view ending) {
  const std::size_t columns = kColumns - ending.size();
  std::string rest = Printable(text);
  rest.resize(rest.find_last_not_of(' ') + 1);
  while (Columns(rest) > columns) {
    // Break at the last space that fits, ignoring indentation.
    std::size_t space = std::string::npos;
    for (std::size_t i = rest.find_first_not_of(' '); i < rest.size(); ++i) {
      if (rest[i] != ' ') continue;
      if (space != std::string::npos && Columns(std::string_view(rest).substr(0, i)) > columns) break;
      space = i;
    }
    if (space == std::string::npos) break;
    text_ += rest.substr(0, rest.find_last_not_of(' ', space) + 1) + std::string(ending) + '\n';
    const std::size_t next = rest.find_first_not_of(' ', space);
    if (next == std::string::npos) return;
    rest.replace(0, next, indent, ' ');
  }
  text_ += rest + '\n';
}

std::size_t Columns(std::string_view text) {
  return static_cast<std::size_t>(std::count_if(text.begin(), text.end(), [](char byte) {
    return (static_cast<unsigned char>(byte) & 0xC0) != 0x80;  // Skips continuation bytes.
  }));
}

std::string PaddedRight(std::string_view text, std::size_t columns) {
  return std::string(text) + Spaces(text, columns);
}

std::string PaddedLeft(std::string_view text, std::size_t columns) {
  return Spaces(text, columns) + std::string(text);
}

namespace {

constexpr std::size_t kMaxErrors = 8;
constexpr std::size_t kFirstColumn = 20;
constexpr std::size_t kColumn = 13;

std::string_view VerdictLabel(CheckVerdict verdict) {
  constexpr std::array<std::string_view, 3> kNames = {"pass", "FAIL", "VOID"};
  return kNames[static_cast<std::size_t>(verdict)];
}

void AddRow(TextPage& page, const std::string& first, std::initializer_list<std::string> cells) {
  std::string row = PaddedRight(first, kFirstColumn);
  for (const std::string& cell : cells) row += PaddedLeft(cell, kColumn);
  page.Add(row);
}

void AddWitnesses(TextPage& page, const std::vector<Check>& checks, const std::string& headline) {
  for (const Check& check : checks) {
    if (!check.witness.has_value()) continue;
    page.AddBlank();
    if (check.witness->reason != headline) page.Add(check.name + ": " + check.witness->reason, 2);
    int number = 0;
    for (const std::string& line : ExplainWitness(*check.witness)) {
      page.Add(fmt::format("  {}. {}", ++number, line), 5);
    }
  }
}

void AddChecks(TextPage& page, const std::vector<Check>& checks) {
  if (checks.empty()) return;
  std::size_t widest = 0;
  for (const Check& check : checks) widest = std::max(widest, Columns(check.name));
  page.AddBlank();
  page.Add("Checks");
  for (const Check& check : checks) {
    page.Add(fmt::format("  {}  {}  {}", VerdictLabel(check.verdict), PaddedRight(check.name, widest),
                         check.reason),
             widest + 10);
  }
}

void AddStatsRow(TextPage& page, const std::string& name, const OutcomeStats& stats) {
  const bool any = stats.Count(CallOutcome::kOk) > 0;
  const auto latency = [&](Nanoseconds value) { return any ? FormatDuration(value) : "-"; };
  const Histogram& latencies = stats.latencies();
  AddRow(page, "  " + name,
         {FormatCount(stats.Count(CallOutcome::kOk)), FormatCount(stats.Count(CallOutcome::kFail)),
          FormatCount(stats.Count(CallOutcome::kUnknown)), latency(latencies.Percentile(0.5)),
          latency(latencies.Percentile(0.99)), latency(latencies.max())});
}

void AddOperations(TextPage& page, const RunReport& report) {
  page.AddBlank();
  AddRow(page, "Operations", {"ok", "failed", "unknown", "p50", "p99", "slowest"});
  for (const auto& [f, stats] : report.by_f) AddStatsRow(page, f, stats);
  if (report.by_f.size() != 1) AddStatsRow(page, "all", report.all);
}

// Adds a sparkline of successes, and below it the number of faults that began in each column.
void AddOverTime(TextPage& page, const RunReport& report) {
  constexpr std::array<std::string_view, 9> kBlocks = {" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};
  constexpr std::size_t kMaxColumns = TextPage::kColumns - 2;
  const std::size_t have = report.slices.values().size();
  if (have < 2) return;
  const TimeSlices<OutcomeStats> slices = report.slices.Coarser((have + kMaxColumns - 1) / kMaxColumns);
  std::int64_t peak = 1;
  for (const OutcomeStats& slice : slices.values()) peak = std::max(peak, slice.Count(CallOutcome::kOk));
  std::string blocks;
  for (const OutcomeStats& slice : slices.values()) {
    const std::int64_t count = slice.Count(CallOutcome::kOk);  // Rounded up below, to stay visible.
    blocks += kBlocks[static_cast<std::size_t>((count * 8 + peak - 1) / peak)];
  }
  std::vector<int> begun(slices.values().size());
  for (const Fault& fault : report.faults) {
    const auto index = static_cast<std::size_t>(fault.start / slices.width());
    if (index < begun.size()) ++begun[index];
  }
  std::string marks;
  for (const int count : begun) marks += count == 0 ? ' ' : static_cast<char>('0' + std::min(count, 9));
  marks.resize(marks.find_last_not_of(' ') + 1);
  const double seconds = static_cast<double>(slices.width()) / 1e9;
  page.AddBlank();
  page.Add(fmt::format("Successes over time (a column is {}, the highest {} a second{})",
                       FormatDuration(slices.width()),
                       FormatCount(static_cast<std::int64_t>(static_cast<double>(peak) / seconds)),
                       marks.empty() ? "" : "; below: how many faults began"));
  page.Add("  " + blocks);
  if (!marks.empty()) page.Add("  " + marks);
}

void AddFaults(TextPage& page, const RunReport& report) {
  if (report.faults.empty()) return;
  page.AddBlank();
  AddRow(page, "Faults", {"times", "next write", "at worst", "longest gap", "at worst"});
  for (const OutageSummary& row : OutagesByFault(report)) {
    AddRow(page, "  " + row.fault,
           {FormatCount(static_cast<std::int64_t>(row.times)), FormatDuration(row.median.next_write),
            FormatDuration(row.worst.next_write), FormatDuration(row.median.longest_gap),
            FormatDuration(row.worst.longest_gap)});
  }
}

void AddErrors(TextPage& page, const RunReport& report) {
  if (report.errors.empty()) return;
  page.AddBlank();
  page.Add("Errors");
  for (std::size_t i = 0; i < std::min(report.errors.size(), kMaxErrors); ++i) {
    const ErrorText& error = report.errors[i];
    page.Add(PaddedLeft(FormatCount(error.times), 11) + "  " + error.text, 13);
  }
  if (report.errors.size() > kMaxErrors) {
    page.Add(
        fmt::format("             and {} more texts, in report.html", report.errors.size() - kMaxErrors));
  }
}

}  // namespace

std::string Summary(const RunReport& report) {
  TextPage page;
  const bool passed = report.verdict_file.verdict == CheckVerdict::kPass;
  page.Add(
      fmt::format("{}: {}", passed ? "PASS" : VerdictLabel(report.verdict_file.verdict), Headline(report)),
      6);
  page.Add(DescribeRun(report));
  if (!report.verdict_file.sizes.empty()) page.Add("Sizes: " + report.verdict_file.sizes, 2);
  if (!report.verdict_file.links.empty()) page.Add("Links: " + report.verdict_file.links, 2);
  if (report.scan.unreadable > 0) {
    page.Add("Malformed lines of history.jsonl, not counted: " + FormatCount(report.scan.unreadable));
  }
  AddWitnesses(page, report.verdict_file.checks, Headline(report));
  AddChecks(page, report.verdict_file.checks);
  AddOperations(page, report);
  AddOverTime(page, report);
  AddFaults(page, report);
  if (!report.verdict_file.outcomes.empty()) page.Add("  " + report.verdict_file.outcomes, 2);
  AddErrors(page, report);
  if (!report.verdict_file.command.empty()) {
    page.AddBlank();
    page.Add("To reproduce");
    page.AddCommand(report.verdict_file.command);
  }
  return page.text();
}

}  // namespace cairn::jepsen::report
