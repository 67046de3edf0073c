#include "jepsen/report/write_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "jepsen/history/printable.h"
#include "jepsen/report/format.h"
#include "jepsen/report/html_page.h"
#include "jepsen/report/operation_text.h"
#include "jepsen/report/page_files.h"
#include "jepsen/report/run_report.h"
#include "jepsen/report/summary.h"
#include "raft/base/errno_text.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::jepsen::report {
namespace {

using OrderedJson = nlohmann::ordered_json;

constexpr std::size_t kMaxFaults = 5000;  // Limits the chart; the table counts all faults.

std::string_view Name(CheckVerdict verdict) {
  constexpr std::array<std::string_view, 3> kNames = {"pass", "fail", "void"};
  return kNames[static_cast<std::size_t>(verdict)];
}

OrderedJson Micros(std::optional<Nanoseconds> time) {
  return time.has_value() ? OrderedJson((*time + 500) / 1000) : OrderedJson(nullptr);
}

// Labels omit the key if all operations share it.
Naming NamingFor(const std::vector<Operation>& operations) {
  const auto key = [](const Operation& operation) { return operation.fields.value("key", nlohmann::json()); };
  const bool same = std::all_of(operations.begin(), operations.end(),
                                [&](const Operation& each) { return key(each) == key(operations.front()); });
  return same ? Naming::kWithoutKey : Naming::kWithKey;
}

OrderedJson WitnessData(const Witness& witness) {
  const Naming naming = NamingFor(witness.operations);
  OrderedJson operations = OrderedJson::array();
  for (const Operation& operation : witness.operations) {
    operations.push_back({{"process", operation.process},
                          {"start", Micros(operation.start)},
                          {"end", Micros(operation.end)},
                          {"outcome", OutcomeName(operation.outcome)},
                          {"label", Label(operation, naming)},
                          {"words", DescribeOperation(operation)}});
  }
  return {{"reason", witness.reason},
          {"operations", std::move(operations)},
          {"blame", witness.blame},
          {"story", ExplainWitness(witness)},
          {"left_out", witness.omitted}};
}

OrderedJson ChecksData(const std::vector<Check>& checks) {
  OrderedJson data = OrderedJson::array();
  for (const Check& check : checks) {
    data.push_back({{"name", check.name},
                    {"verdict", Name(check.verdict)},
                    {"promise", check.promise},
                    {"judged", check.judged},
                    {"reason", check.reason}});
    if (check.witness.has_value()) data.back()["witness"] = WitnessData(*check.witness);
  }
  return data;
}

OrderedJson Level(const TimeSlices<OutcomeStats>& slices) {
  OrderedJson ok = OrderedJson::array(), fail = OrderedJson::array(), unknown = OrderedJson::array();
  OrderedJson p50 = OrderedJson::array(), p99 = OrderedJson::array(), max = OrderedJson::array();
  for (const OutcomeStats& slice : slices.values()) {
    ok.push_back(slice.Count(CallOutcome::kOk));
    fail.push_back(slice.Count(CallOutcome::kFail));
    unknown.push_back(slice.Count(CallOutcome::kUnknown));
    const bool any = slice.Count(CallOutcome::kOk) > 0;
    const auto latency = [&](Nanoseconds value) { return any ? Micros(value) : OrderedJson(nullptr); };
    p50.push_back(latency(slice.latencies().Percentile(0.5)));
    p99.push_back(latency(slice.latencies().Percentile(0.99)));
    max.push_back(latency(slice.latencies().max()));
  }
  return {{"slice", Micros(slices.width())},
          {"ok", ok},
          {"fail", fail},
          {"unknown", unknown},
          {"p50", p50},
          {"p99", p99},
          {"max", max}};
}

// Two resolutions: a fine one for zooming, and one that fits a screen.
OrderedJson Levels(const TimeSlices<OutcomeStats>& slices) {
  if (slices.values().empty()) return OrderedJson::array();
  return {Level(slices), Level(slices.Coarser(4))};
}

OrderedJson FaultsData(const RunReport& report) {
  OrderedJson data = OrderedJson::array();
  for (std::size_t i = 0; i < std::min(report.faults.size(), kMaxFaults); ++i) {
    const Fault& fault = report.faults[i];
    data.push_back({{"fault", fault.name},
                    {"node", fault.node.has_value() ? OrderedJson(*fault.node) : OrderedJson(nullptr)},
                    {"start", Micros(fault.start)},
                    {"end", Micros(fault.end.value_or(report.length))},
                    {"detail", fault.detail},
                    {"next", Micros(report.outages[i].next_write)},
                    {"gap", Micros(report.outages[i].longest_gap)}});
  }
  return data;
}

OrderedJson LeadersData(const std::vector<Leadership>& leaders) {
  OrderedJson data = OrderedJson::array();
  for (const auto& [node, term, start, end] : leaders)
    data.push_back({{"node", node}, {"term", term}, {"start", Micros(start)}, {"end", Micros(end)}});
  return data;
}

// Null without a command.
OrderedJson OutputData(const RunReport& report) {
  if (!report.verdict_file.command_ended && report.output.lines.empty()) return nullptr;
  OrderedJson lines = OrderedJson::array();
  for (const auto& [time, text] : report.output.lines)
    lines.push_back({{"time", Micros(time)}, {"text", text}});
  return {{"lines", std::move(lines)},
          {"left_out", report.output.omitted},
          {"ended", Micros(report.verdict_file.command_ended)}};
}

OrderedJson OutageData(const RunReport& report) {
  OrderedJson data = OrderedJson::array();
  for (const OutageSummary& row : OutagesByFault(report)) {
    data.push_back(
        {{"fault", row.fault},
         {"times", row.times},
         {"next", {{"median", Micros(row.median.next_write)}, {"worst", Micros(row.worst.next_write)}}},
         {"gap", {{"median", Micros(row.median.longest_gap)}, {"worst", Micros(row.worst.longest_gap)}}}});
  }
  return data;
}

OrderedJson StatsData(const std::string& name, const OutcomeStats& stats) {
  return {{"f", name},
          {"ok", stats.Count(CallOutcome::kOk)},
          {"fail", stats.Count(CallOutcome::kFail)},
          {"unknown", stats.Count(CallOutcome::kUnknown)},
          {"p50", Micros(stats.latencies().Percentile(0.5))},
          {"p99", Micros(stats.latencies().Percentile(0.99))},
          {"max", Micros(stats.latencies().max())}};
}

OrderedJson OperationsData(const RunReport& report) {
  OrderedJson data = OrderedJson::array();
  for (const auto& [f, stats] : report.by_f) data.push_back(StatsData(f, stats));
  if (report.by_f.size() != 1) data.push_back(StatsData("all", report.all));
  return data;
}

OrderedJson ErrorsData(const std::vector<ErrorText>& errors) {
  OrderedJson data = OrderedJson::array();
  for (const ErrorText& error : errors) {
    data.push_back({{"text", error.text}, {"times", error.times}, {"first", Micros(error.first)}});
  }
  return data;
}

// Name-value pairs that describe the run.
OrderedJson RunProperties(const RunReport& report) {
  const VerdictFile& verdict_file = report.verdict_file;
  const Header& header = report.scan.header;
  OrderedJson facts = OrderedJson::array();
  const auto add = [&](std::string_view name, const std::string& value) {
    if (!value.empty()) facts.push_back({name, value});
  };
  add("Started", verdict_file.started);
  add("Version", verdict_file.version);
  add("Workload", header.workload);
  add("Nodes", fmt::to_string(header.nodes));
  add("Seed", fmt::to_string(header.seed));
  const auto [ran, not_run] = CoverageOf(report);
  add("Faults that ran", JoinText(ran, ", "));
  add("Faults that did not", JoinText(not_run, ", "));
  add("Not available", JoinText(verdict_file.left_out, "; "));
  add("Sizes", verdict_file.sizes);
  add("Links", verdict_file.links);
  add("Outcomes", verdict_file.outcomes);
  std::string logs;
  for (const LogFile& log : report.logs) {
    logs += fmt::format("{}logs/{} ({} KiB)", logs.empty() ? "" : ", ", log.name,
                        FormatCount((log.bytes + 1023) / 1024));
  }
  add("Logs", logs);
  if (report.scan.unreadable > 0) {
    add("Not counted", FormatCount(report.scan.unreadable) + " lines of history.jsonl that are malformed");
  }
  return facts;
}

void EscapeControls(nlohmann::ordered_json& data) {
  if (data.is_string()) data = Printable(data.get<std::string>());
  if (!data.is_structured()) return;
  for (nlohmann::ordered_json& part : data) EscapeControls(part);
}

// The data of the HTML report; time_chart.js and timeline.js document their parts. Times are whole
// microseconds.
nlohmann::ordered_json PageData(const RunReport& report) {
  nlohmann::ordered_json data = {{"verdict", Name(report.verdict_file.verdict)},
                                 {"headline", Headline(report)},
                                 {"ran", DescribeRun(report)},
                                 {"command", report.verdict_file.command},
                                 {"facts", RunProperties(report)},
                                 {"checks", ChecksData(report.verdict_file.checks)},
                                 {"last", Micros(report.length)},
                                 {"levels", Levels(report.slices)},
                                 {"faults", FaultsData(report)},
                                 {"leaders", LeadersData(report.leaders)},
                                 {"output", OutputData(report)},
                                 {"recovery", OutageData(report)},
                                 {"operations", OperationsData(report)},
                                 {"errors", ErrorsData(report.errors)}};
  EscapeControls(data);
  return data;
}

absl::Status WriteFile(const std::filesystem::path& path, std::string_view text) {
  std::ofstream file(path, std::ios::binary);
  file << text << std::flush;
  if (!file) {
    return absl::UnavailableError(fmt::format("cannot write {}: {}", path.string(), ErrnoText(errno)));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> WriteReport(const std::filesystem::path& folder) {
  CAIRN_ASSIGN_OR_RETURN(const RunReport report, ReadRun(folder));
  std::string summary = Summary(report);
  CAIRN_RETURN_IF_ERROR(WriteFile(folder / "summary.txt", summary));
  const std::string title = summary.substr(0, summary.find('\n'));
  CAIRN_RETURN_IF_ERROR(
      WriteFile(folder / "report.html", HtmlPage(kPageFiles, title, summary, PageData(report))));
  return summary;
}

}  // namespace cairn::jepsen::report
