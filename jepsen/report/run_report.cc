#include "jepsen/report/run_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "jepsen/history/history_file.h"
#include "jepsen/history/json_fields.h"
#include "jepsen/history/line_reader.h"
#include "jepsen/report/format.h"
#include "raft/base/status.h"

namespace cairn::jepsen::report {
namespace {

constexpr std::string_view kOthers = "other errors";
constexpr std::size_t kMaxErrorBytes = 300;

bool IsDigit(char letter) { return letter >= '0' && letter <= '9'; }

}  // namespace

void ErrorTexts::Add(std::string_view text, Nanoseconds at) {
  shape_.clear();
  for (const char letter : text) {
    if (!IsDigit(letter)) {
      shape_ += letter;
    } else if (!shape_.ends_with('0')) {
      shape_ += '0';
    }
  }
  auto known = by_shape_.find(shape_);
  if (known == by_shape_.end()) {
    if (by_shape_.size() >= kMaxDistinct) text = shape_ = kOthers;
    known = by_shape_
                .try_emplace(
                    shape_,
                    ErrorText{.text = Truncate(std::string(text), kMaxErrorBytes), .times = 0, .first = at})
                .first;
  }
  ++known->second.times;
  known->second.first = std::min(known->second.first, at);
}

std::vector<ErrorText> ErrorTexts::Sorted() const {
  std::vector<ErrorText> sorted;
  for (const auto& [shape, error] : by_shape_) sorted.push_back(error);
  std::stable_sort(sorted.begin(), sorted.end(),
                   [](const ErrorText& a, const ErrorText& b) { return a.times > b.times; });
  return sorted;
}

namespace {

// Returns false for a malformed line. Reuses the string buffers of `summary`.
bool ParseSummary(std::string_view line, OperationSummary& summary) {
  summary.f.clear();
  summary.error.clear();
  summary.end.reset();
  std::optional<Nanoseconds> start;
  std::optional<CallOutcome> outcome;
  JsonFields fields(line);
  while (fields.Next()) {
    const std::string_view name = fields.name();
    if (name == "start" && fields.kind() == JsonFields::Kind::kInteger) start = fields.integer();
    if (name == "end" && fields.kind() == JsonFields::Kind::kInteger) summary.end = fields.integer();
    if (fields.kind() != JsonFields::Kind::kString) continue;
    if (name == "f") summary.f = fields.text();
    if (name == "error") summary.error = fields.text();
    if (name == "outcome") outcome = OutcomeNamed(fields.text());
  }
  if (!fields.error().empty() || summary.f.empty() || !start.has_value() || !outcome.has_value())
    return false;
  summary.start = *start;
  summary.outcome = *outcome;
  return !summary.end.has_value() || *summary.end >= summary.start;
}

}  // namespace

absl::StatusOr<ScanResult> ScanHistory(const std::filesystem::path& folder,
                                       absl::FunctionRef<void(const OperationSummary&)> visit) {
  CAIRN_ASSIGN_OR_RETURN(FileLineReader lines, FileLineReader::Open((folder / "history.jsonl").string()));
  ScanResult scan;
  CAIRN_ASSIGN_OR_RETURN(scan.header, ReadHeader(lines));
  OperationSummary summary;
  while (lines.Next()) {
    if (ParseSummary(lines.line(), summary)) {
      visit(summary);
    } else {
      ++scan.unreadable;
    }
  }
  CAIRN_RETURN_IF_ERROR(lines.status());
  return scan;
}

namespace {

constexpr std::size_t kMaxKinds = 64;  // Bounds `by_f` for a damaged history.

template <std::size_t kSize>
bool IsOneOf(std::string_view f, const std::array<std::string_view, kSize>& names) {
  return std::ranges::contains(names, f);
}

// Events that result from an earlier request, and the harness's own records, have no meaningful latency.
bool IsRequest(std::string_view f) {
  constexpr std::array<std::string_view, 6> kEvents = {"auth-event", "watched",     "waited",
                                                       "rollback",   "new-cluster", "snapshot"};
  return !IsOneOf(f, kEvents);
}

// A successful read does not show that the cluster can commit.
bool IsWrite(std::string_view f) {
  constexpr std::array<std::string_view, 11> kReads = {"auth-get", "auth-login", "get",   "list",
                                                       "read",     "look",       "renew", "watch",
                                                       "observe",  "prepare",    "status"};
  return IsRequest(f) && !IsOneOf(f, kReads);
}

// The value at `index` in sorted order; "never" sorts last.
std::optional<Nanoseconds> NthSmallest(const std::vector<Outage>& all, std::size_t index,
                                       std::optional<Nanoseconds> Outage::* member) {
  std::vector<std::optional<Nanoseconds>> values;
  for (const Outage& each : all) values.push_back(each.*member);
  std::sort(values.begin(), values.end(),
            [](const auto& a, const auto& b) { return a.has_value() && (!b.has_value() || *a < *b); });
  return values[index];
}

Outage NthSmallest(const std::vector<Outage>& all, std::size_t index) {
  return {.next_write = NthSmallest(all, index, &Outage::next_write),
          .longest_gap = NthSmallest(all, index, &Outage::longest_gap)};
}

}  // namespace

absl::StatusOr<RunReport> ReadRun(const std::filesystem::path& folder) {
  RunReport report;
  CAIRN_ASSIGN_OR_RETURN(report.verdict_file, ReadVerdictFile(folder));
  CAIRN_ASSIGN_OR_RETURN(report.faults, ReadFaults(folder));
  report.logs = ListLogs(folder);
  report.leaders = ReadLeaders(folder);
  report.output = ReadOutput(folder);
  report.length = report.verdict_file.command_ended.value_or(0);

  OutageTracker tracker(report.faults);
  ErrorTexts errors;
  const auto visit = [&](const OperationSummary& operation) {
    const Nanoseconds end = operation.end.value_or(operation.start);
    const Nanoseconds latency = end - operation.start;
    report.length = std::max(report.length, end);
    if (report.by_f.size() < kMaxKinds || report.by_f.contains(operation.f)) {
      report.by_f[operation.f].Add(operation.outcome, latency);
    }
    if (!operation.error.empty()) errors.Add(operation.error, end);
    if (!IsRequest(operation.f)) {
      ++report.events;
      return;
    }
    report.all.Add(operation.outcome, latency);
    if (operation.end.has_value()) report.slices.At(end).Add(operation.outcome, latency);
    if (operation.outcome == CallOutcome::kOk && IsWrite(operation.f)) {
      tracker.AddAcknowledged(operation.start, end);
    }
  };
  CAIRN_ASSIGN_OR_RETURN(report.scan, ScanHistory(folder, visit));
  for (const Fault& fault : report.faults) {
    report.length = std::max(report.length, fault.end.value_or(fault.start));
  }
  report.outages = tracker.Outages();
  report.errors = errors.Sorted();
  return report;
}

std::vector<OutageSummary> OutagesByFault(const RunReport& report) {
  std::map<std::string, std::vector<Outage>> by_name;
  for (std::size_t i = 0; i < report.faults.size(); ++i) {
    by_name[report.faults[i].name].push_back(report.outages[i]);
  }
  std::vector<OutageSummary> table;
  for (const auto& [name, all] : by_name) {
    table.push_back({.fault = name,
                     .times = all.size(),
                     .median = NthSmallest(all, (all.size() - 1) / 2),
                     .worst = NthSmallest(all, all.size() - 1)});
  }
  return table;
}

FaultCoverage CoverageOf(const RunReport& report) {
  FaultCoverage coverage{.ran = {}, .not_run = report.verdict_file.nemeses};
  for (const Fault& fault : report.faults) {
    if (!fault.missed) coverage.ran.insert(fault.name);
  }
  std::erase_if(coverage.not_run, [&](const std::string& kind) { return coverage.ran.contains(kind); });
  return coverage;
}

std::string Headline(const RunReport& report) {
  const VerdictFile& verdict_file = report.verdict_file;
  if (verdict_file.verdict == CheckVerdict::kPass) {
    const auto [ran, not_run] = CoverageOf(report);
    const std::string kinds = Plural(std::ssize(ran) + std::ssize(not_run), "kind") + " of fault";
    std::string under = not_run.empty() ? "under " + kinds : fmt::format("under {} of {}", ran.size(), kinds);
    if (ran.empty()) under = "without any fault";
    return fmt::format("All {} held {}", Plural(std::ssize(verdict_file.checks), "check"), under);
  }
  // Use the first check whose verdict is the overall one.
  for (const Check& check : verdict_file.checks) {
    if (check.verdict != verdict_file.verdict) continue;
    return check.witness.has_value() ? check.witness->reason : check.name + ": " + check.reason;
  }
  return verdict_file.verdict == CheckVerdict::kFail ? "A guarantee was violated; no check names it"
                                                     : "The run proves nothing";
}

std::string DescribeRun(const RunReport& report) {
  const Header& header = report.scan.header;
  std::string text =
      header.workload == "probe" ? "cairn-torture's probes, not the command's requests" : header.workload;
  if (header.nodes > 0) text += ", " + Plural(header.nodes, "node");
  // The same total as on the verdict line.
  std::string operations = Plural(report.all.total() + report.events, "operation");
  if (report.events > 0)
    operations +=
        fmt::format(" ({}, {})", Plural(report.all.total(), "request"), Plural(report.events, "event"));
  return fmt::format("{}, {}, {}, {}", text, FormatDuration(report.length), operations,
                     Plural(static_cast<std::int64_t>(report.faults.size()), "fault"));
}

}  // namespace cairn::jepsen::report
