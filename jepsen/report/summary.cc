#include "jepsen/report/summary.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <string_view>
#include <vector>

#include "jepsen/report/figures.h"
#include "jepsen/report/text_page.h"
#include "jepsen/report/words.h"

namespace cairn::jepsen::report {
namespace {

constexpr std::size_t kMostErrors = 8;
constexpr std::size_t kFirstColumn = 20;
constexpr std::size_t kColumn = 13;

std::string_view Loudly(Judgement judgement) {
  constexpr std::array<std::string_view, 3> kNames = {"pass", "FAIL", "VOID"};
  return kNames[static_cast<std::size_t>(judgement)];
}

void AddRow(TextPage& page, const std::string& first, std::initializer_list<std::string> cells) {
  std::string row = PaddedRight(first, kFirstColumn);
  for (const std::string& cell : cells) row += PaddedLeft(cell, kColumn);
  page.Add(row);
}

void AddStories(TextPage& page, const std::vector<Check>& checks, const std::string& headline) {
  for (const Check& check : checks) {
    if (!check.witness.has_value()) continue;
    page.AddBlank();
    if (check.witness->reason != headline) page.Add(check.name + ": " + check.witness->reason, 2);
    int number = 0;
    for (const std::string& line : Story(*check.witness)) {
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
    page.Add(
        fmt::format("  {}  {}  {}", Loudly(check.judgement), PaddedRight(check.name, widest), check.reason),
        widest + 10);
  }
}

void AddTally(TextPage& page, const std::string& name, const Tally& tally) {
  const bool any = tally.Count(Outcome::kOk) > 0;
  const auto latency = [&](Nanoseconds value) { return any ? Duration(value) : "-"; };
  const Histogram& latencies = tally.latencies();
  AddRow(page, "  " + name,
         {Count(tally.Count(Outcome::kOk)), Count(tally.Count(Outcome::kFail)),
          Count(tally.Count(Outcome::kUnknown)), latency(latencies.Percentile(0.5)),
          latency(latencies.Percentile(0.99)), latency(latencies.max())});
}

void AddOperations(TextPage& page, const RunReport& report) {
  page.AddBlank();
  AddRow(page, "Operations", {"ok", "failed", "unknown", "p50", "p99", "slowest"});
  for (const auto& [f, tally] : report.by_f) AddTally(page, f, tally);
  if (report.by_f.size() != 1) AddTally(page, "all", report.all);
}

// Adds a sparkline of successes, and below it the number of faults that began in each column.
void AddOverTime(TextPage& page, const RunReport& report) {
  constexpr std::array<std::string_view, 9> kBlocks = {" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};
  constexpr std::size_t kMost = TextPage::kColumns - 2;
  const std::size_t have = report.slices.values().size();
  if (have < 2) return;
  const Slices<Tally> slices = report.slices.Coarser((have + kMost - 1) / kMost);
  std::int64_t most = 1;
  for (const Tally& slice : slices.values()) most = std::max(most, slice.Count(Outcome::kOk));
  std::string blocks;
  for (const Tally& slice : slices.values()) {
    const std::int64_t count = slice.Count(Outcome::kOk);  // Rounded up below, to stay visible.
    blocks += kBlocks[static_cast<std::size_t>((count * 8 + most - 1) / most)];
  }
  std::vector<int> begun(slices.values().size());
  for (const Fault& fault : report.faults) {
    const auto place = static_cast<std::size_t>(fault.start / slices.width());
    if (place < begun.size()) ++begun[place];
  }
  std::string marks;
  for (const int count : begun) marks += count == 0 ? ' ' : static_cast<char>('0' + std::min(count, 9));
  marks.resize(marks.find_last_not_of(' ') + 1);
  const double seconds = static_cast<double>(slices.width()) / 1e9;
  page.AddBlank();
  page.Add(fmt::format("Successes over time (a column is {}, the highest {} a second{})",
                       Duration(slices.width()),
                       Count(static_cast<std::int64_t>(static_cast<double>(most) / seconds)),
                       marks.empty() ? "" : "; below: how many faults began"));
  page.Add("  " + blocks);
  if (!marks.empty()) page.Add("  " + marks);
}

void AddFaults(TextPage& page, const RunReport& report) {
  if (report.faults.empty()) return;
  page.AddBlank();
  AddRow(page, "Faults", {"times", "next write", "at worst", "longest gap", "at worst"});
  for (const Standstills& row : ByFault(report)) {
    AddRow(
        page, "  " + row.fault,
        {Count(static_cast<std::int64_t>(row.times)), Duration(row.median.next_write),
         Duration(row.worst.next_write), Duration(row.median.longest_gap), Duration(row.worst.longest_gap)});
  }
}

void AddErrors(TextPage& page, const RunReport& report) {
  if (report.errors.empty()) return;
  page.AddBlank();
  page.Add("Errors");
  for (std::size_t i = 0; i < std::min(report.errors.size(), kMostErrors); ++i) {
    const ErrorText& error = report.errors[i];
    page.Add(PaddedLeft(Count(error.times), 11) + "  " + error.text, 13);
  }
  if (report.errors.size() > kMostErrors) {
    page.Add(
        fmt::format("             and {} more texts, in report.html", report.errors.size() - kMostErrors));
  }
}

}  // namespace

std::string Summary(const RunReport& report) {
  TextPage page;
  const bool passed = report.ruling.judgement == Judgement::kPass;
  page.Add(fmt::format("{}: {}", passed ? "PASS" : Loudly(report.ruling.judgement), Headline(report)), 6);
  page.Add(WhatRan(report));
  if (!report.ruling.sizes.empty()) page.Add("Sizes: " + report.ruling.sizes, 2);
  if (report.scan.unreadable > 0) {
    page.Add("Malformed lines of history.jsonl, not counted: " + Count(report.scan.unreadable));
  }
  AddStories(page, report.ruling.checks, Headline(report));
  AddChecks(page, report.ruling.checks);
  AddOperations(page, report);
  AddOverTime(page, report);
  AddFaults(page, report);
  if (!report.ruling.outcomes.empty()) page.Add("  " + report.ruling.outcomes, 2);
  AddErrors(page, report);
  if (!report.ruling.command.empty()) {
    page.AddBlank();
    page.Add("To reproduce");
    page.AddCommand(report.ruling.command);
  }
  return page.text();
}

}  // namespace cairn::jepsen::report
