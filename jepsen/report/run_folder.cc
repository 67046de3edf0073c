#include "jepsen/report/run_folder.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "jepsen/history/line_reader.h"
#include "jepsen/report/format.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::jepsen::report {
namespace {

// Lenient JSON accessors: a field of the wrong type counts as absent, so that a bad informational field does
// not prevent the report.

std::string TextOf(const nlohmann::json& json, const char* name) {
  const auto field = json.find(name);
  return field != json.end() && field->is_string() ? field->get<std::string>() : "";
}

std::optional<std::int64_t> IntegerOf(const nlohmann::json& json, const char* name) {
  const auto field = json.find(name);
  if (field == json.end() || !field->is_number_integer()) return std::nullopt;
  return field->get<std::int64_t>();
}

nlohmann::json ArrayOf(const nlohmann::json& json, const char* name) {
  const auto field = json.find(name);
  return field != json.end() && field->is_array() ? *field : nlohmann::json::array();
}

using Json = nlohmann::json;

struct CounterexampleStep {
  Operation operation;
  bool blamed = false;
};

absl::StatusOr<std::vector<CounterexampleStep>> ParseParts(const Json& json) {
  std::vector<CounterexampleStep> parts;
  for (const Json& record : ArrayOf(json, "operations")) {
    CAIRN_ASSIGN_OR_RETURN(Operation operation, ParseOperation(DumpJson(record)));
    parts.push_back({.operation = std::move(operation)});
  }
  for (const Json& index : ArrayOf(json, "blame")) {
    if (!index.is_number_unsigned() || index.get<std::size_t>() >= parts.size()) {
      return absl::InvalidArgumentError(
          fmt::format("\"blame\" names {}, and there are {} operations", DumpJson(index), parts.size()));
    }
    parts[index.get<std::size_t>()].blamed = true;
  }
  return parts;
}

// Keeps the `limit` operations nearest in time to the blamed ones; without any, the earliest.
void KeepNearest(std::vector<CounterexampleStep>& parts, std::size_t limit) {
  Nanoseconds from = std::numeric_limits<Nanoseconds>::max();
  Nanoseconds to = 0;
  for (const CounterexampleStep& part : parts) {
    if (!part.blamed) continue;
    from = std::min(from, part.operation.start);
    to = std::max(to, part.operation.end.value_or(part.operation.start));
  }
  const auto distance = [&](const CounterexampleStep& part) -> Nanoseconds {
    if (part.blamed) return -1;
    if (to == 0) return part.operation.start;
    const Nanoseconds end = part.operation.end.value_or(part.operation.start);
    return std::max<Nanoseconds>({0, from - end, part.operation.start - to});
  };
  std::stable_sort(parts.begin(), parts.end(), [&](const CounterexampleStep& a, const CounterexampleStep& b) {
    return distance(a) < distance(b);
  });
  parts.resize(limit);
}

}  // namespace

absl::StatusOr<Witness> ParseWitness(const Json& json, std::size_t limit) {
  Witness witness;
  witness.reason = TextOf(json, "reason");
  CAIRN_ASSIGN_OR_RETURN(std::vector<CounterexampleStep> parts, ParseParts(json));
  if (parts.size() > limit) {
    witness.omitted = parts.size() - limit;
    KeepNearest(parts, limit);
  }
  std::stable_sort(parts.begin(), parts.end(), [](const CounterexampleStep& a, const CounterexampleStep& b) {
    return a.operation.start < b.operation.start;
  });
  for (CounterexampleStep& part : parts) {
    if (part.blamed) witness.blame.push_back(witness.operations.size());
    witness.operations.push_back(std::move(part.operation));
  }
  return witness;
}

namespace {

constexpr std::size_t kMaxWitnessOperations = 300;  // Longer timelines are unreadable.

constexpr std::size_t kMaxReasonBytes = 500;
constexpr std::size_t kMaxLeaderships = 5000;
constexpr std::size_t kMaxOutputLines = 2000;

absl::StatusOr<CheckVerdict> ParseCheckVerdict(const Json& json) {
  const std::string verdict = TextOf(json, "verdict");
  if (verdict == "pass") return CheckVerdict::kPass;
  if (verdict == "fail") return CheckVerdict::kFail;
  if (verdict == "void" || verdict == "undecided") return CheckVerdict::kVoid;
  return absl::InvalidArgumentError(fmt::format("\"verdict\" is \"{}\", not pass, fail or void", verdict));
}

absl::StatusOr<Check> ParseCheck(const Json& json) {
  if (!json.is_object()) return absl::InvalidArgumentError("expected a JSON object");
  Check check;
  check.name = TextOf(json, "name");
  check.promise = TextOf(json, "promise");
  check.judged = TextOf(json, "judged");
  check.reason = Truncate(TextOf(json, "reason"), kMaxReasonBytes);
  CAIRN_ASSIGN_OR_RETURN(check.verdict, ParseCheckVerdict(json));
  if (const auto witness = json.find("witness"); witness != json.end() && witness->is_object()) {
    CAIRN_ASSIGN_OR_RETURN(Witness parsed, ParseWitness(*witness, kMaxWitnessOperations));
    parsed.reason = parsed.reason.empty() ? check.reason : Truncate(parsed.reason, kMaxReasonBytes);
    if (!parsed.operations.empty()) check.witness = std::move(parsed);
  }
  return check;
}

absl::StatusOr<VerdictFile> ParseVerdictFile(const Json& json) {
  if (!json.is_object()) return absl::InvalidArgumentError("expected a JSON object");
  VerdictFile verdict_file;
  CAIRN_ASSIGN_OR_RETURN(verdict_file.verdict, ParseCheckVerdict(json));
  verdict_file.command = TextOf(json, "command");
  verdict_file.version = TextOf(json, "version");
  verdict_file.sizes = TextOf(json, "sizes");
  verdict_file.links = TextOf(json, "links");
  verdict_file.outcomes = TextOf(json, "outcomes");
  verdict_file.started = TextOf(json, "started");
  for (const Json& nemesis : ArrayOf(json, "nemeses")) {
    if (nemesis.is_string()) verdict_file.nemeses.push_back(nemesis.get<std::string>());
  }
  for (const Json& note : ArrayOf(json, "left_out")) {
    if (note.is_string()) verdict_file.left_out.push_back(note.get<std::string>());
  }
  verdict_file.command_ended = IntegerOf(json, "command_ended");
  for (const Json& entry : ArrayOf(json, "checks")) {
    absl::StatusOr<Check> check = ParseCheck(entry);
    if (!check.ok()) return Annotate(check.status(), fmt::format("check {}", verdict_file.checks.size() + 1));
    verdict_file.checks.push_back(*std::move(check));
  }
  return verdict_file;
}

absl::StatusOr<Fault> ParseFault(std::string_view line) {
  const Json json = ParseJson(line);
  if (!json.is_object()) return absl::InvalidArgumentError("expected a JSON object");
  Fault fault;
  fault.name = TextOf(json, "fault");
  fault.node = IntegerOf(json, "node");
  fault.detail = TextOf(json, "detail");
  fault.end = IntegerOf(json, "end");
  fault.missed = json.contains("missed");
  const std::optional<Nanoseconds> start = IntegerOf(json, "start");
  if (fault.name.empty() || !start.has_value()) {
    return absl::InvalidArgumentError("\"fault\" or \"start\" is missing");
  }
  fault.start = *start;
  if (fault.end.has_value()) fault.end = std::max(*fault.end, fault.start);
  return fault;
}

}  // namespace

absl::StatusOr<VerdictFile> ReadVerdictFile(const std::filesystem::path& folder) {
  const std::filesystem::path path = folder / "verdict.json";
  const absl::StatusOr<std::string> text = ReadWhole(path.string());
  if (absl::IsNotFound(text.status())) {
    VerdictFile verdict_file;
    verdict_file.checks.push_back(
        {.name = "finished", .reason = "the run has no verdict: it was cut short", .witness = {}});
    return verdict_file;
  }
  CAIRN_RETURN_IF_ERROR(text.status());
  absl::StatusOr<VerdictFile> verdict_file = ParseVerdictFile(ParseJson(*text));
  if (!verdict_file.ok()) return Annotate(verdict_file.status(), path.string());
  return verdict_file;
}

absl::StatusOr<std::vector<Fault>> ReadFaults(const std::filesystem::path& folder) {
  const std::filesystem::path path = folder / "faults.jsonl";
  absl::StatusOr<FileLineReader> lines = FileLineReader::Open(path.string());
  std::vector<Fault> faults;
  if (!lines.ok()) return faults;
  while (lines->Next()) {
    absl::StatusOr<Fault> fault = ParseFault(lines->line());
    if (!fault.ok()) return lines->ErrorHere(MessageOf(fault.status()));
    faults.push_back(*std::move(fault));
  }
  CAIRN_RETURN_IF_ERROR(lines->status());
  std::stable_sort(faults.begin(), faults.end(),
                   [](const Fault& a, const Fault& b) { return a.start < b.start; });
  return faults;
}

std::vector<Leadership> ReadLeaders(const std::filesystem::path& folder) {
  std::vector<Leadership> leaders;
  absl::StatusOr<FileLineReader> lines = FileLineReader::Open((folder / "leaders.jsonl").string());
  while (lines.ok() && leaders.size() < kMaxLeaderships && lines->Next()) {
    const Json json = ParseJson(lines->line());
    const Leadership one{.node = IntegerOf(json, "node").value_or(0),
                         .term = IntegerOf(json, "term").value_or(0),
                         .start = IntegerOf(json, "start").value_or(0),
                         .end = IntegerOf(json, "end").value_or(-1)};
    if (one.start <= one.end) leaders.push_back(one);
  }
  return leaders;
}

CommandOutput ReadOutput(const std::filesystem::path& folder) {
  CommandOutput output;
  absl::StatusOr<FileLineReader> lines = FileLineReader::Open((folder / "output.jsonl").string());
  while (lines.ok() && lines->Next()) {
    const Json json = ParseJson(lines->line());
    if (const std::optional<Nanoseconds> time = IntegerOf(json, "time"))
      output.lines.push_back({.time = *time, .text = Truncate(TextOf(json, "text"), kMaxReasonBytes)});
    if (output.lines.size() <= kMaxOutputLines) continue;
    output.lines.pop_front();
    ++output.omitted;
  }
  return output;
}

std::vector<LogFile> ListLogs(const std::filesystem::path& folder) {
  std::vector<LogFile> logs;
  std::error_code error;  // The logs directory is optional.
  for (const auto& entry : std::filesystem::directory_iterator(folder / "logs", error)) {
    const std::uint64_t bytes = entry.is_regular_file(error) ? entry.file_size(error) : 0;
    if (!error) logs.push_back({.name = entry.path().filename().string(), .bytes = bytes});
  }
  std::sort(logs.begin(), logs.end(), [](const LogFile& a, const LogFile& b) { return a.name < b.name; });
  return logs;
}

}  // namespace cairn::jepsen::report
