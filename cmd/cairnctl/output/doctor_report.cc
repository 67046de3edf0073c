#include "cmd/cairnctl/output/doctor_report.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <vector>

#include "cmd/cairnctl/output/prefix_quota_report.h"
#include "cmd/cairnctl/output/store_space.h"
#include "kv/model/cluster_version.h"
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

// This is no finding, because an operator may keep the way back open for any time.
std::string UnfinishedUpgradeText(const v1::DiagnoseResponse& cluster) {
  std::uint32_t current = 0;
  std::uint32_t supported = UINT32_MAX;
  for (const auto& report : cluster.members()) {
    current = std::max(current, report.version().cluster_version());
    supported = std::min(supported, report.version().supported_cluster_version());
  }
  // Releases that support less lack the command's RPC.
  if (current == 0 || current >= supported || supported < kv::kClusterVersionWithSizes) return "";
  return fmt::format(
      "\nThe cluster version is {}, and all members support {}. Once you will not go back to an earlier "
      "release,\n"
      "`cairnctl cluster finish-upgrade` turns on the newer formats.\n",
      current, supported);
}

}  // namespace

std::string DoctorText(const v1::DiagnoseResponse& cluster) {
  std::string text;
  for (const auto& report : cluster.members()) {
    text += fmt::format("{:>16x}  {:<11}  {}  {}\n", report.member().id(), RaftRoleOf(report),
                        kv::EscapeUnprintable(report.member().name()),
                        kv::EscapeUnprintable(kv::diagnosis::ReleaseOf(report)));
  }
  std::string dead;
  for (const auto& report : cluster.members())
    dead +=
        DeadBytesText(kv::EscapeUnprintable(kv::diagnosis::DisplayName(report)), report.details().store());
  if (!dead.empty()) text += "\n" + dead;
  text += UnfinishedUpgradeText(cluster);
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
    if (report.details().has_store())
      json["members"].back()["store"] = StoreSpaceJson(report.details().store());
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
