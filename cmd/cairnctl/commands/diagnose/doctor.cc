#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cairn/diagnosis.pb.h"
#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/suggested_command.h"
#include "cmd/cairnctl/commands/diagnose/collect_reports.h"
#include "cmd/cairnctl/output/space_report.h"
#include "kv/config/environment.h"
#include "kv/config/urls.h"
#include "kv/feature/diagnosis/checks/catalog.h"
#include "kv/feature/diagnosis/checks/reports.h"
#include "kv/feature/diagnosis/checks/rules.h"
#include "kv/feature/diagnosis/checks/tolerance.h"
#include "kv/model/text.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::ctl {
namespace {

std::string RaftRoleOf(const v1::MemberReport& report) {
  if (!report.has_status()) return report.has_version() ? "unknown" : "unreachable";
  if (report.status().leader() == report.member().id()) return "leader";
  return report.voter() ? "follower" : "learner";
}

// The answer to --without.
struct StopVerdict {
  std::string members;
  std::vector<std::string> obstacles;
};

absl::StatusOr<StopVerdict> JudgeStop(const kv::diagnosis::Reports& all, const std::string& list) {
  const std::vector<std::string> names = kv::SplitAtCommas(list);
  if (names.empty()) return BadArguments("--without needs the name of a member");
  if (all.empty()) return StopVerdict{.members = list, .obstacles = {"No member reported its state."}};
  std::vector<const v1::MemberReport*> members;
  std::vector<std::string> known;
  for (const std::string& name : names) {
    known.clear();
    const std::size_t before = members.size();
    for (const v1::MemberReport& each : all) {
      known.push_back(kv::diagnosis::DisplayName(each));
      if (name == known.back() || name == fmt::format("{:x}", each.member().id())) members.push_back(&each);
    }
    if (members.size() > before) continue;
    return absl::NotFoundError(kv::EscapeUnprintable(
        fmt::format("the cluster has no member {}; its members are {}", name, JoinText(known, ", "))));
  }
  return StopVerdict{.members = JoinText(names, " and "),
                     .obstacles = kv::diagnosis::ObstaclesToStopping(all, members)};
}

std::string VerdictText(const StopVerdict& stop) {
  return kv::EscapeUnprintable(
      stop.obstacles.empty()
          ? fmt::format("You can stop {}: the others keep a quorum and can elect a leader.", stop.members)
          : fmt::format("Do not stop {}. {}", stop.members, JoinText(stop.obstacles, " ")));
}

// Format the report of `cairnctl doctor`.
std::string DoctorText(const v1::DiagnoseResponse& cluster, const std::optional<StopVerdict>& stop) {
  std::string text;
  for (const auto& report : cluster.members()) {
    text += fmt::format("{:>16x}  {:<11}  {}  {}\n", report.member().id(), RaftRoleOf(report),
                        kv::EscapeUnprintable(report.member().name()),
                        kv::EscapeUnprintable(kv::diagnosis::ReleaseOf(report)));
  }
  if (!cluster.members().empty()) {
    text += fmt::format("\nFailure tolerance: {} of {} voters may fail.\n", cluster.failure_tolerance(),
                        std::ranges::count_if(cluster.members(), &v1::MemberReport::voter));
  }
  std::string dead;
  for (const auto& report : cluster.members())
    dead +=
        DeadBytesText(kv::EscapeUnprintable(kv::diagnosis::DisplayName(report)), report.details().store());
  if (!dead.empty()) text += "\n" + dead;
  if (!cluster.quotas().empty()) text += "\n" + QuotaText(cluster.quotas());
  for (const auto& finding : cluster.merged_findings()) {
    text += fmt::format("{}{} [{}] {}\n  evidence: {}\n  advice:   {}\n", text.empty() ? "" : "\n",
                        absl::AsciiStrToUpper(finding.severity()), finding.check(), finding.cause(),
                        finding.evidence(), finding.advice());
    if (!finding.command().empty())
      text += "  command:  " + absl::StrReplaceAll(finding.command(), {{"\n", "\n            "}}) + "\n";
  }
  if (stop) return fmt::format("{}\n{}\n", text, VerdictText(*stop));
  if (kv::diagnosis::IsHealthy(cluster)) text += "\nNo problems found.\n";
  return text;
}

// Findings are not merged, because programs expect one for each member.
std::string DoctorJson(const v1::DiagnoseResponse& cluster, const std::optional<StopVerdict>& stop) {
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
  json["failure_tolerance"] = cluster.failure_tolerance();
  if (stop) json["without"] = {{"safe", stop->obstacles.empty()}, {"verdict", VerdictText(*stop)}};
  std::uint32_t cluster_version = 0;
  for (const auto& report : cluster.members())
    cluster_version = std::max(cluster_version, report.version().cluster_version());
  if (cluster_version > 0) json["cluster_version"] = cluster_version;
  if (!cluster.quotas().empty()) json["quotas"] = QuotaJson(cluster.quotas());
  return DumpJson(json) + "\n";
}

std::string ChecksText() {
  std::string text;
  for (const auto& [name, meaning] : kv::diagnosis::kChecks) text += fmt::format("{:<28}{}\n", name, meaning);
  return text;
}

std::string ChecksJson() {
  nlohmann::ordered_json json;
  for (const auto& [name, meaning] : kv::diagnosis::kChecks) json[name] = meaning;
  return DumpJson(json) + "\n";
}

constexpr Usage kDoctorUsage = {
    .path = "doctor",
    .arguments = "",
    .summary = "Finds problems in the cluster and says what to do",
    .details =
        "Checks quorum, peer links, lost data, disks, lag, elections, alarms, backups, certificates, "
        "clocks,\n"
        "versions, load, watchers, TLS, authentication and the audit log on all members, and says how many\n"
        "more may fail. One endpoint is enough. Changes nothing, and ends within 10 s whatever the "
        "timeouts.\n"
        "Exit code 0: no problem. 7: at least one. 1: the cluster could not be examined.\n"
        "With --without, 0 means that the other members keep a quorum and can elect a leader, counting "
        "their\n"
        "links, lag and disks, and 7 that they do not. The findings then do not affect the exit code.",
    .examples =
        "cairnctl doctor\n"
        "cairnctl doctor --without n2 && systemctl restart cairnd   on the host of n2\n"
        "cairnctl doctor -w json",
};

struct DoctorFlags {
  std::string without;
  bool list_checks = false;

  void AddTo(FlagSet& flags) {
    flags.Add("without", &without, "say whether these members can stop: names or IDs, separated by commas");
    flags.Add("list-checks", &list_checks, "print each check's name and meaning, and examine nothing");
  }
};

kv::diagnosis::ConnectionFlags FlagsForFindings(const CommandContext& context) {
  kv::diagnosis::ConnectionFlags flags = ConnectionFlagsOf(context.options());
  // In a pod, the default is its own loopback address. Where the reader pastes it, that is another server's.
  if (kv::Getenv("KUBERNETES_SERVICE_HOST") && !context.flags().IsTyped("endpoints")) flags.endpoints.clear();
  return flags;
}

absl::Status RunDoctor(CommandContext& context, const Arguments& arguments, const DoctorFlags& flags) {
  if (!arguments.empty()) return BadArguments("doctor takes no arguments; name members with --endpoints");
  const std::string& format = context.options().format;
  if (format != "simple" && format != "json")
    return BadFeature("doctor supports the output formats simple and json");
  if (flags.list_checks) {
    // Exit code 0 would pass for the permission to stop a member.
    if (context.flags().IsSet("without")) return BadArguments("give --list-checks or --without, not both");
    return context.Write(format == "json" ? ChecksJson() : ChecksText());
  }
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const v1::DiagnoseResponse cluster,
                         CollectReports(context, FlagsForFindings(context), AwaitStreams::kYes));
  std::optional<StopVerdict> stop;
  if (context.flags().IsSet("without")) {
    context.flags().JoinRepeated("without");
    CAIRN_ASSIGN_OR_RETURN(stop, JudgeStop(cluster.members(), flags.without));
  }
  CAIRN_RETURN_IF_ERROR(
      context.Write(format == "json" ? DoctorJson(cluster, stop) : DoctorText(cluster, stop)));
  const bool passes = stop ? stop->obstacles.empty() : kv::diagnosis::IsHealthy(cluster);
  return passes ? absl::OkStatus() : ExitWith(kProblemsFound);
}

}  // namespace

constexpr CliCommand kDoctorCommand = {kDoctorUsage, WithFlags<DoctorFlags, RunDoctor>};

}  // namespace cairn::ctl
