// cairn-torture check FILE: checks a recorded history.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "cmd/cairn-torture/run_flags.h"
#include "cmd/cairn-torture/verbs.h"
#include "jepsen/checker/check_file.h"
#include "jepsen/checker/linearizability/linearizable.h"
#include "jepsen/history/foreign/jepsen_calls.h"
#include "jepsen/history/printable.h"
#include "raft/json/json.h"

namespace cairn::torture {
namespace {

struct CheckArguments {
  std::string path;
  std::optional<jepsen::JepsenModel> model;
  double seconds = 600;
  std::size_t mebibytes = 3072;
  bool json = false;
};

jepsen::CheckLimits LimitsOf(const CheckArguments& options) {
  return {.time = std::chrono::milliseconds(static_cast<std::int64_t>(options.seconds * 1000)),
          .bytes = options.mebibytes << 20};
}

std::string_view NameOf(jepsen::Validity validity) {
  switch (validity) {
    case jepsen::Validity::kValid:
      return "pass";
    case jepsen::Validity::kInvalid:
      return "fail";
    case jepsen::Validity::kUndecided:
      break;
  }
  return "undecided";
}

// Formats a check as in verdict.json (docs/formats/history.md).
std::string ToJson(const jepsen::HistoryVerdict& verdict) {
  nlohmann::ordered_json json;
  json["name"] = verdict.check;
  json["verdict"] = NameOf(verdict.validity);
  json["promise"] = jepsen::GuaranteeOf(verdict.check);
  json["judged"] = fmt::format("{} operations", verdict.judged);
  if (!verdict.reason.empty()) json["reason"] = verdict.reason;
  if (!verdict.operations.empty()) json["witness"] = jepsen::WitnessToJson(verdict);
  return jepsen::Printable(DumpJson(json));
}

std::string ToText(const jepsen::HistoryVerdict& verdict) {
  const std::string reason = jepsen::Printable(verdict.reason);
  if (verdict.validity == jepsen::Validity::kValid) {
    return fmt::format("{}: yes{}{}\n  {} Judged: {} operations.", verdict.check,
                       verdict.reason.empty() ? "" : ", ", reason, jepsen::GuaranteeOf(verdict.check),
                       verdict.judged);
  }
  if (verdict.validity == jepsen::Validity::kUndecided) {
    return fmt::format("{}: not decided; {}", verdict.check, reason);
  }
  std::string text = fmt::format("{}: NO; {}", verdict.check, reason);
  if (!verdict.explanation.empty()) text += "\n  " + jepsen::Printable(verdict.explanation);
  for (const jepsen::Operation& operation : verdict.operations) {
    text += "\n    " + jepsen::Printable(jepsen::ToJson(operation));
  }
  return text;
}

// A violation takes precedence over undecided checks.
VerbExitCode ExitCodeOf(const std::vector<jepsen::HistoryVerdict>& verdicts) {
  VerbExitCode code = kPassed;
  for (const jepsen::HistoryVerdict& verdict : verdicts) {
    if (verdict.validity == jepsen::Validity::kInvalid) return kFailed;
    if (verdict.validity == jepsen::Validity::kUndecided) code = kUndecided;
  }
  return code;
}

void AddOptions(CLI::App& app, CheckArguments& options, std::string& model) {
  app.add_option("file", options.path, "the history: JSON lines, or Jepsen's log or EDN")->required();
  app.add_option(
         "--model", model,
         "the model of a Jepsen history (default: inferred): etcd-register (begins empty; a cas "
         "that failed found another value), cas-register-0 (begins with 0; what failed did not happen; a "
         "read of nil says nothing) or kv-append")
      ->check([](const std::string& name) {
        return jepsen::JepsenModelNamed(name).has_value() ? "" : name + " is not a known model";
      });
  app.add_option("--time-limit", options.seconds, "timeout of the search, in seconds")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app.add_option("--memory-limit", options.mebibytes, "MiB that the search may take beside the history")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app.add_flag("--json", options.json, "print the verdicts as JSON, a line each");
}

}  // namespace

int Check(int argc, char** argv) {
  CheckArguments options;
  std::string model;
  CLI::App app("Checks a recorded history. Exit code 0: valid, 1: invalid, 2: unreadable or undecided.",
               "cairn-torture check");
  AddOptions(app, options, model);
  if (const std::optional<int> code = ParseFlags(app, argc, argv)) return *code;
  options.model = jepsen::JepsenModelNamed(model);
  const absl::StatusOr<std::vector<jepsen::HistoryVerdict>> verdicts =
      jepsen::CheckFile(options.path, LimitsOf(options), options.model);
  if (!verdicts.ok()) return PrintError(verdicts.status());
  for (const jepsen::HistoryVerdict& verdict : *verdicts) {
    fmt::print("{}\n", options.json ? ToJson(verdict) : ToText(verdict));
  }
  return ExitCodeOf(*verdicts);
}

}  // namespace cairn::torture
