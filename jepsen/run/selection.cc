#include "jepsen/run/selection.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

namespace cairn::jepsen {
namespace {

// Empty if the nemesis is available.
std::string UnavailableReason(const NemesisKind& kind, const RunOptions& options,
                              const Capabilities& capabilities) {
  const bool ours = options.endpoints.empty();
  const std::size_t nodes = ours ? options.nodes : options.endpoints.size();
  if (!ours && kind.name != "transfer") return "the cluster is external";
  // The other faults write, copy or lose data, or allow a member to exit.
  if (!capabilities.free_space && kind.layer != Layer::kProcess && kind.layer != Layer::kNetwork)
    return "the workload fills the volumes";
  for (const Prerequisite need : kind.needs) {
    switch (need) {
      case Prerequisite::kNothing:
        break;
      case Prerequisite::kThreeNodes:
        if (nodes < 3) return "it needs three nodes";
        break;
      case Prerequisite::kFiveNodes:
        if (nodes < 5) return "it needs five nodes";
        break;
      case Prerequisite::kCairn:
        if (options.target != "cairn") return fmt::format("{} does not support it", options.target);
        break;
      case Prerequisite::kSmallDisk:
        if (!capabilities.mounts) return "it needs permission to mount a small disk";
        break;
      case Prerequisite::kArchive:
        if (!options.archive) return "it needs --archive";
        break;
      case Prerequisite::kNoArchive:
        if (options.archive) return "it can end the history that --archive checks";
        break;
      case Prerequisite::kCairnctl:
        if (access(options.cairnctl.c_str(), X_OK) != 0) return "it needs " + options.cairnctl;
        break;
      case Prerequisite::kSelfManaged:
        if (!options.self_managed) return "it needs --self-managed";
        break;
      case Prerequisite::kMemberCommands:
        if (options.self_managed) return "it changes the membership by commands";
        break;
      case Prerequisite::kSecondServer:
        if (options.upgrade_to.empty()) return "it needs --upgrade-to";
        break;
    }
  }
  return "";
}

bool MatchesName(std::string_view word, const NemesisKind& kind) {
  return kind.name == word || (kind.name.starts_with(word) && kind.name.substr(word.size()).starts_with('-'));
}

}  // namespace

absl::StatusOr<Selection> SelectNemeses(const RunOptions& options, const Capabilities& capabilities) {
  Selection selection;
  for (const std::string& word : options.nemeses) {
    if (word == "none") continue;
    bool known = false;
    Selection::Request request{.word = word, .kinds = {}};
    for (const NemesisKind& kind : NemesisKinds()) {
      if (word == "all" ? !kind.in_all && !options.self_managed : !MatchesName(word, kind)) continue;
      known = true;
      const std::string reason = UnavailableReason(kind, options, capabilities);
      if (reason.empty()) {
        request.kinds.push_back(&kind);
        if (!std::ranges::contains(selection.kinds, &kind)) selection.kinds.push_back(&kind);
      } else if (word != kind.name) {
        selection.notes.push_back(fmt::format("without {}: {}", kind.name, reason));
      } else {
        return absl::InvalidArgumentError(
            fmt::format("--nemesis {} is not available: {}", kind.name, reason));
      }
    }
    if (!known)
      return absl::InvalidArgumentError(fmt::format("--nemesis {} is not known; --help lists them", word));
    if (request.kinds.empty()) {
      return absl::InvalidArgumentError(
          fmt::format("--nemesis {} is not available; {}{}", word, selection.notes.back(),
                      word == "all" ? "; --nemesis none runs without faults" : ""));
    }
    selection.requests.push_back(std::move(request));
  }
  return selection;
}

absl::StatusOr<std::vector<const WorkloadKind*>> SelectWorkloads(const std::vector<std::string>& names,
                                                                 bool has_auth) {
  if (names.empty()) return std::vector{&kProbeWorkload};
  std::vector<const WorkloadKind*> selected;
  for (const WorkloadKind& kind : WorkloadKinds()) {
    const bool wanted = std::ranges::any_of(names, [&](const std::string& name) {
      return (name == "mixed" && kind.in_mixed && (has_auth || !kind.needs_auth)) || name == kind.name;
    });
    if (wanted && kind.needs_auth && !has_auth) {
      return absl::InvalidArgumentError(fmt::format("--workload {} needs --secure", kind.name));
    }
    if (wanted && kind.fills_mib > 0 && names.size() > 1)
      return absl::InvalidArgumentError(fmt::format("--workload {} runs alone", kind.name));
    if (wanted) selected.push_back(&kind);
  }
  for (const std::string& name : names) {
    const bool known = name == "mixed" || std::ranges::any_of(WorkloadKinds(), [&](const WorkloadKind& kind) {
                         return kind.name == name;
                       });
    if (!known)
      return absl::InvalidArgumentError(fmt::format("--workload {} is not known; --help lists them", name));
  }
  return selected;
}

absl::StatusOr<std::vector<std::string>> DropHarmfulWorkloads(std::vector<const WorkloadKind*>& kinds,
                                                              const std::vector<std::string>& names) {
  std::vector<std::string> notes;
  for (const WorkloadKind* kind : kinds) {
    if (kind->harm.empty()) continue;
    const std::string reason = fmt::format("the cluster may hold other keys, and it {}", kind->harm);
    if (std::ranges::contains(names, kind->name))
      return absl::InvalidArgumentError(
          fmt::format("--workload {} needs an empty cluster: {}", kind->name, reason));
    notes.push_back(fmt::format("without the workload {}: {}", kind->name, reason));
  }
  std::erase_if(kinds, [](const WorkloadKind* kind) { return !kind->harm.empty(); });
  return notes;
}

}  // namespace cairn::jepsen
