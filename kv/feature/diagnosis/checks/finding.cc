#include "kv/feature/diagnosis/checks/finding.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "kv/model/text.h"
#include "raft/base/join_text.h"

namespace cairn::kv::diagnosis {
namespace {

// The command is printable already: its arguments come from ShellWord().
cairn::v1::DiagnosisFinding ToMessage(const Finding& finding) {
  constexpr const char* kNames[] = {"critical", "warning", "note"};
  cairn::v1::DiagnosisFinding message;
  message.set_check(std::string(finding.check.text()));
  message.set_severity(kNames[static_cast<int>(finding.severity)]);
  for (const std::string& member : finding.members) message.add_members(EscapeInvalidUtf8(member));
  message.set_cause(EscapeUnprintable(finding.cause));
  message.set_evidence(EscapeUnprintable(finding.evidence));
  message.set_advice(
      EscapeUnprintable(finding.advice + (finding.member_advice.empty() ? "" : " ") + finding.member_advice));
  message.set_command(finding.command);
  return message;
}

void AddDistinct(const std::string& text, std::vector<std::string>& list) {
  if (!text.empty() && !std::ranges::contains(list, text)) list.push_back(text);
}

std::string SubjectOf(const Finding& finding) { return JoinText(finding.members, " and "); }

// The value of `part` if the group agrees on it; otherwise each value, labelled with the members that have
// it.
std::string MergePart(const Findings& group, std::string Finding::* part, const char* separator,
                      std::string (*label)(const std::string& value, const std::string& subjects)) {
  std::vector<std::string> values;
  for (const Finding& finding : group) AddDistinct(finding.*part, values);
  if (values.size() == 1) return values.front();
  for (std::string& value : values) {
    std::vector<std::string> subjects;
    for (const Finding& finding : group) {
      if (finding.*part == value) AddDistinct(SubjectOf(finding), subjects);
    }
    value = label(value, JoinText(subjects, ","));
  }
  return JoinText(values, separator);
}

Finding MergeGroup(const Findings& group) {
  Finding merged = group.front();
  if (group.size() == 1) return merged;
  std::vector<std::string> subjects;
  std::vector<std::string> member_advice;
  for (const Finding& finding : group) {
    for (const std::string& member : finding.members) AddDistinct(member, merged.members);
    AddDistinct(SubjectOf(finding), subjects);
    AddDistinct(finding.member_advice, member_advice);
  }
  merged.cause =
      subjects.empty() ? merged.summary : fmt::format("{}: {}", merged.summary, JoinText(subjects, ", "));
  merged.member_advice = JoinText(member_advice, " ");
  merged.evidence =
      MergePart(group, &Finding::evidence, " ", [](const std::string& evidence, const std::string& names) {
        return names.empty() ? evidence : fmt::format("[{}] {}", names, evidence);
      });
  // An interactive zsh has no comments, and would pass a label to the command. `:` ignores its arguments.
  merged.command =
      MergePart(group, &Finding::command, "\n", [](const std::string& command, const std::string& names) {
        return fmt::format(": on {}; {}", ShellWord(names), command);
      });
  return merged;
}

}  // namespace

void SetFindings(const Findings& findings, cairn::v1::DiagnoseResponse& cluster) {
  cluster.clear_findings();
  cluster.clear_merged_findings();
  const auto key = [](const Finding& each) {
    return std::tie(each.check, each.severity, each.summary, each.advice);
  };
  std::vector<Findings> groups;
  for (const Severity severity : {Severity::kCritical, Severity::kWarning, Severity::kNote}) {
    for (const Finding& finding : findings) {
      if (finding.severity != severity) continue;
      *cluster.add_findings() = ToMessage(finding);
      const auto group = std::ranges::find_if(groups, [&](const Findings& each) {
        return !finding.summary.empty() && key(each.front()) == key(finding);
      });
      (group == groups.end() ? groups.emplace_back() : *group).push_back(finding);
    }
  }
  for (const Findings& group : groups) *cluster.add_merged_findings() = ToMessage(MergeGroup(group));
}

}  // namespace cairn::kv::diagnosis
