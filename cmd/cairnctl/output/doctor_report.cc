#include "cmd/cairnctl/output/doctor_report.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <vector>

#include "cmd/cairnctl/output/quota_report.h"
#include "kv/model/text.h"
#include "kv/telemetry/diagnosis/reports.h"
#include "kv/telemetry/diagnosis/rules.h"

namespace cairn::ctl {
namespace {

std::string RaftRoleOf(const v1::MemberReport& report) {
  if (!report.has_status()) return report.has_version() ? "unknown" : "unreachable";
  if (report.status().leader() == report.member().id()) return "leader";
  return report.voter() ? "follower" : "learner";
}

}  // namespace

std::string DoctorText(const v1::DiagnoseResponse& cluster) {
  std::string text;
  for (const auto& report : cluster.members()) {
    text += fmt::format("{:>16x}  {:<11}  {}  {}\n", report.member().id(), RaftRoleOf(report),
                        kv::EscapeUnprintable(report.member().name()),
                        kv::EscapeUnprintable(kv::diagnosis::ReleaseOf(report)));
  }
  if (!cluster.quotas().empty()) text += "\n" + QuotaText(cluster.quotas());
  for (const auto& finding : cluster.merged_findings()) {
    text += fmt::format("{}{} [{}] {}\n  evidence: {}\n  advice:   {}\n  command:  {}\n",
                        text.empty() ? "" : "\n", absl::AsciiStrToUpper(finding.severity()), finding.check(),
                        finding.cause(), finding.evidence(), finding.advice(),
                        absl::StrReplaceAll(finding.command(), {{"\n", "\n            "}}));
  }
  if (kv::diagnosis::IsHealthy(cluster)) text += "\nNo problems found.\n";
  return text;
}

// Findings are not merged, because programs expect one for each member.
std::string DoctorJson(const v1::DiagnoseResponse& cluster) {
  using Json = nlohmann::ordered_json;
  Json json = {{"healthy", kv::diagnosis::IsHealthy(cluster)},
               {"members", Json::array()},
               {"findings", Json::array()}};
  for (const auto& report : cluster.members()) {
    json["members"].push_back({{"id", fmt::format("{:x}", report.member().id())},
                               {"name", kv::diagnosis::DisplayName(report)},
                               {"role", RaftRoleOf(report)},
                               {"release", kv::diagnosis::ReleaseOf(report)}});
  }
  for (const auto& finding : cluster.findings()) {
    json["findings"].push_back(
        {{"check", finding.check()},
         {"severity", finding.severity()},
         {"members", std::vector<std::string>(finding.members().begin(), finding.members().end())},
         {"cause", finding.cause()},
         {"evidence", finding.evidence()},
         {"advice", finding.advice()},
         {"command", finding.command()}});
  }
  if (!cluster.quotas().empty()) json["quotas"] = QuotaJson(cluster.quotas());
  return json.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace cairn::ctl
