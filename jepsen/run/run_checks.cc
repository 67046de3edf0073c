#include "jepsen/run/run_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <utility>

#include "raft/base/status.h"

namespace cairn::jepsen {

std::string_view NameOf(RunVerdict run_verdict) {
  switch (run_verdict) {
    case RunVerdict::kPass:
      return "pass";
    case RunVerdict::kFail:
      return "fail";
    case RunVerdict::kVoid:
      break;
  }
  return "void";
}

void RunChecks::Add(std::string name, RunVerdict run_verdict, std::string reason) {
  checks_.push_back(
      {.name = std::move(name), .run_verdict = run_verdict, .reason = std::move(reason), .witness = {}});
}

void RunChecks::Add(std::string name, const absl::Status& status) {
  // An interrupted run is inconclusive.
  const RunVerdict bad = absl::IsCancelled(status) ? RunVerdict::kVoid : RunVerdict::kFail;
  Add(std::move(name), status.ok() ? RunVerdict::kPass : bad, std::string(MessageOf(status)));
}

namespace {

nlohmann::ordered_json WitnessOf(const HistoryVerdict& verdict) {
  if (verdict.operations.empty()) return nullptr;
  nlohmann::ordered_json operations = nlohmann::ordered_json::array();
  for (const Operation& operation : verdict.operations) {
    operations.push_back(nlohmann::ordered_json::parse(ToJson(operation)));
  }
  return {{"reason", verdict.explanation}, {"operations", std::move(operations)}, {"blame", verdict.blame}};
}

}  // namespace

void RunChecks::Add(const HistoryVerdict& verdict) {
  RunVerdict run_verdict = RunVerdict::kVoid;
  if (verdict.validity == Validity::kValid) run_verdict = RunVerdict::kPass;
  if (verdict.validity == Validity::kInvalid) run_verdict = RunVerdict::kFail;
  Add(verdict.check, run_verdict, verdict.reason);
  checks_.back().witness = WitnessOf(verdict);
}

RunVerdict RunChecks::run_verdict() const {
  const auto any = [this](RunVerdict run_verdict) {
    return std::ranges::any_of(checks_, [=](const Check& check) { return check.run_verdict == run_verdict; });
  };
  if (any(RunVerdict::kFail)) return RunVerdict::kFail;
  return any(RunVerdict::kVoid) ? RunVerdict::kVoid : RunVerdict::kPass;
}

std::string RunChecks::reasons() const {
  std::string reasons;
  for (const Check& check : checks_) {
    if (check.run_verdict == RunVerdict::kPass || check.run_verdict != run_verdict()) continue;
    reasons += fmt::format("{}{}: {}", reasons.empty() ? "" : "; ", check.name, check.reason);
  }
  return reasons;
}

absl::Status RunChecks::Write(const std::string& path, nlohmann::ordered_json metadata) const {
  metadata["verdict"] = NameOf(run_verdict());
  metadata["checks"] = nlohmann::ordered_json::array();
  for (const Check& check : checks_) {
    nlohmann::ordered_json entry = {
        {"name", check.name}, {"verdict", NameOf(check.run_verdict)}, {"reason", check.reason}};
    if (!check.witness.is_null()) entry["witness"] = check.witness;
    metadata["checks"].push_back(std::move(entry));
  }
  std::ofstream file(path);
  file << metadata.dump(1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) << '\n';
  file.close();
  return file ? absl::OkStatus() : absl::UnavailableError("cannot write " + path);
}

}  // namespace cairn::jepsen
