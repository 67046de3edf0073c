#include "jepsen/run/findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <utility>

#include "raft/base/status.h"

namespace cairn::jepsen {

std::string_view NameOf(Ruling ruling) {
  switch (ruling) {
    case Ruling::kPass:
      return "pass";
    case Ruling::kFail:
      return "fail";
    case Ruling::kVoid:
      break;
  }
  return "void";
}

void Findings::Add(std::string name, Ruling ruling, std::string reason) {
  checks_.push_back({.name = std::move(name), .ruling = ruling, .reason = std::move(reason), .witness = {}});
}

void Findings::Add(std::string name, const absl::Status& status) {
  // An interrupted run is inconclusive.
  const Ruling bad = absl::IsCancelled(status) ? Ruling::kVoid : Ruling::kFail;
  Add(std::move(name), status.ok() ? Ruling::kPass : bad, std::string(MessageOf(status)));
}

namespace {

nlohmann::ordered_json WitnessOf(const Verdict& verdict) {
  if (verdict.operations.empty()) return nullptr;
  nlohmann::ordered_json operations = nlohmann::ordered_json::array();
  for (const Operation& operation : verdict.operations) {
    operations.push_back(nlohmann::ordered_json::parse(ToJson(operation)));
  }
  return {{"reason", verdict.story}, {"operations", std::move(operations)}, {"blame", verdict.blame}};
}

}  // namespace

void Findings::Add(const Verdict& verdict) {
  Ruling ruling = Ruling::kVoid;
  if (verdict.answer == Answer::kLegal) ruling = Ruling::kPass;
  if (verdict.answer == Answer::kIllegal) ruling = Ruling::kFail;
  Add(verdict.check, ruling, verdict.reason);
  checks_.back().witness = WitnessOf(verdict);
}

Ruling Findings::ruling() const {
  const auto any = [this](Ruling ruling) {
    return std::ranges::any_of(checks_, [=](const Check& check) { return check.ruling == ruling; });
  };
  if (any(Ruling::kFail)) return Ruling::kFail;
  return any(Ruling::kVoid) ? Ruling::kVoid : Ruling::kPass;
}

std::string Findings::reasons() const {
  std::string reasons;
  for (const Check& check : checks_) {
    if (check.ruling == Ruling::kPass || check.ruling != ruling()) continue;
    reasons += fmt::format("{}{}: {}", reasons.empty() ? "" : "; ", check.name, check.reason);
  }
  return reasons;
}

absl::Status Findings::Write(const std::string& path, nlohmann::ordered_json about) const {
  about["verdict"] = NameOf(ruling());
  about["checks"] = nlohmann::ordered_json::array();
  for (const Check& check : checks_) {
    nlohmann::ordered_json entry = {
        {"name", check.name}, {"verdict", NameOf(check.ruling)}, {"reason", check.reason}};
    if (!check.witness.is_null()) entry["witness"] = check.witness;
    about["checks"].push_back(std::move(entry));
  }
  std::ofstream file(path);
  file << about.dump(1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) << '\n';
  file.close();
  return file ? absl::OkStatus() : absl::UnavailableError("cannot write " + path);
}

}  // namespace cairn::jepsen
