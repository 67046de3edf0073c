#include "kv/feature/diagnosis/checks/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "kv/model/ctl_command.h"
#include "kv/model/member.h"
#include "kv/model/text.h"
#include "raft/base/join_text.h"

namespace cairn::kv::diagnosis {
namespace {

// The only unit whose file of settings is known.
constexpr std::string_view kOwnUnit = "cairnd.service";

bool IsLocalNode(const MemberReport& report) {
  const std::string& name = report.member().name();
  const auto on_loopback = [](const std::string& url) { return url.contains("://127.0.0.1:"); };
  return name.size() == 5 && name >= "node1" && name <= "node5" &&
         std::ranges::any_of(report.member().peerurls(), on_loopback);
}

std::string ObjectOf(const MemberReport& member, const std::string& prefix) {
  return ShellWord(prefix + (member.details().pod().empty() ? DisplayName(member) : member.details().pod()));
}

std::string ClientUrls(const Reports& all, auto is_wanted) {
  std::vector<std::string> urls;
  for (const MemberReport& member : all) {
    if (is_wanted(member)) urls.append_range(member.member().clienturls());
  }
  return JoinText(urls, ",");
}

// The incarnation is random. The IDs of a member and its cluster follow from the flags, which two clusters
// may share.
std::string CheckIdentity(const MemberReport& member) {
  const auto& directories = member.details().directories();
  return fmt::format("grep -x 'incarnation {:016x}' {}/identity", member.details().incarnation(),
                     directories.empty() ? "DATA-DIRECTORY" : ShellWord(directories[0]));
}

// A member in whose container checks can run while `member` is stopped.
const MemberReport& WitnessFor(const Reports& all, const MemberReport& member) {
  const auto other = std::ranges::find_if(all, [&](const MemberReport& each) {
    return &each != &member && each.has_details() && IsUsable(all, each);
  });
  return other == all.end() ? member : *other;
}

// Where the unit is installed but not in use, starting it would found an empty store.
std::string StartUnit(const std::string& unit) {
  return fmt::format("systemctl is-enabled {0} && systemctl start {0}", unit);
}

}  // namespace

std::string ConnectionFlags::Ctl(std::string_view arguments) const {
  return CtlCommand(endpoints, fmt::format("{}{}{}", others, others.empty() ? "" : " ", arguments));
}

Commands::Commands(const Reports& all, ConnectionFlags flags) : all_(all), flags_(std::move(flags)) {
  if (flags_.endpoints.empty())
    flags_.endpoints = ClientUrls(all, [&](const auto& each) { return each.voter() && IsUsable(all, each); });
  if (flags_.endpoints.empty()) flags_.endpoints = ClientUrls(all, [](const auto& /*each*/) { return true; });
  std::set<std::string> units;
  for (const MemberReport& member : all) {
    const auto& details = member.details();
    if (member.has_details()) units.insert(details.unit());
    if (!details.launcher_directory().empty())
      launcher_flag_ = " --dir " + ShellWord(details.launcher_directory());
    if (details.platform() == cairn::v1::MemberDetails::CONTAINER) platform_ = Platform::kContainer;
    // Without the pod's name, as under kubeadm, the commands would be guesses.
    if (details.pod().empty()) continue;
    platform_ = Platform::kKubernetes;
    if (!details.pod_namespace().empty()) kubectl_ = "kubectl -n " + ShellWord(details.pod_namespace());
  }
  if (units.size() == 1 && !units.begin()->empty()) common_unit_ = ShellWord(*units.begin());
  if (!launcher_flag_.empty() && std::ranges::all_of(all, IsLocalNode)) platform_ = Platform::kLauncher;
}

bool Commands::self_managed() const {
  return std::ranges::any_of(all_,
                             [](const MemberReport& each) { return each.details().declared_size() > 0; });
}

std::string Commands::CtlWithout(const MemberReport& member, std::string_view arguments) const {
  ConnectionFlags flags = flags_;
  const std::string others = ClientUrls(all_, [&](const MemberReport& each) {
    return &each != &member && each.voter() && IsUsable(all_, each);
  });
  if (!others.empty()) flags.endpoints = others;
  return flags.Ctl(arguments);
}

// Without --dir, it would sign with whichever CA is in the shell's directory.
std::string Commands::RenewCertificates(std::string_view names) const {
  if (flags_.signing_directory.empty()) return "cairnctl cert renew --help";
  return fmt::format("cairnctl cert renew --dir {}{}{}", ShellWord(flags_.signing_directory),
                     names.empty() ? "" : " ", names);
}

std::string Commands::UnitOf(const MemberReport& member) const {
  if (platform_ != Platform::kHost) return "";
  if (!member.has_details()) return common_unit_;
  return member.details().unit().empty() ? "" : ShellWord(member.details().unit());
}

std::string Commands::LauncherCommand(const MemberReport& member, std::string_view verb) const {
  return fmt::format("cairnctl cluster {} {}{}", verb, member.member().name().back(), launcher_flag_);
}

std::string Commands::ListProcesses() const {
  if (local()) return "cairnctl cluster status" + launcher_flag_;
  if (in_kubernetes()) return kubectl_ + " get pods -o wide";
  return platform_ == Platform::kContainer ? "docker ps --all" : "pgrep -ax 'cairnd|etcd'";
}

std::string Commands::StartMissingMembers() const {
  return platform_ == Platform::kHost && !common_unit_.empty() ? StartUnit(common_unit_) : ListProcesses();
}

std::string Commands::Start(const MemberReport& member) const {
  if (local()) return LauncherCommand(member, "restart");
  const std::string unit = UnitOf(member);
  return unit.empty() ? ServiceStatus(member) : StartUnit(unit);
}

std::string Commands::ServiceStatus(const MemberReport& member) const {
  if (in_kubernetes()) return fmt::format("{} describe {}", kubectl_, ObjectOf(member, "pod/"));
  const std::string unit = UnitOf(member);
  return unit.empty() ? ListProcesses() : "systemctl status " + unit;
}

std::string Commands::ShowSettings(const MemberReport& member) const {
  const std::string unit = UnitOf(member);
  return unit.empty() ? ServiceStatus(member) : "systemctl cat " + unit;
}

std::string Commands::Log(const MemberReport& member) const {
  if (local()) return LauncherCommand(member, "logs");
  if (in_kubernetes()) return fmt::format("{} logs --tail=50 {}", kubectl_, ObjectOf(member, "pod/"));
  if (platform_ == Platform::kContainer)
    return "docker compose logs --tail=50 -- " + ShellWord(DisplayName(member));
  const std::string unit = UnitOf(member);
  return fmt::format("journalctl {} -n 50", unit.empty() ? "-t cairnd -t etcd" : "-u " + unit);
}

std::string Commands::OnHostOf(const MemberReport& member, std::string_view command) {
  return fmt::format("{} && {}", CheckIdentity(member), command);
}

std::string Commands::Interrupt(const MemberReport& member, std::string_view command) const {
  const std::string without = fmt::format("doctor --without {:x}", member.member().id());
  std::vector<std::string> steps;
  std::string quorum_check = CtlWithout(member, without);
  if (platform_ == Platform::kHost) {
    steps.push_back(CheckIdentity(member));
  } else if (!local()) {
    // kubectl's context and Compose's project select the cluster, so both checks go the same way.
    const MemberReport& witness = WitnessFor(all_, member);
    const std::string inside =
        in_kubernetes() ? fmt::format("{} exec {} -- ", kubectl_, ObjectOf(witness, "pod/"))
                        : fmt::format("docker compose exec -T -- {} ", ShellWord(DisplayName(witness)));
    steps.push_back(inside + CheckIdentity(witness));
    quorum_check = fmt::format("{}cairnctl {}", inside, without);
  }
  // With one or two voters every restart is an outage, and the check would always fail.
  if (std::ranges::count_if(all_, &MemberReport::voter) > 2) steps.push_back(std::move(quorum_check));
  steps.emplace_back(command);
  return JoinText(steps, " && ");
}

Commands::Remedy Commands::RaiseQuota(std::int64_t bytes, const std::string& then) const {
  const std::string setting = fmt::format("ETCD_QUOTA_BACKEND_BYTES={}", bytes);
  const std::string and_then = then.empty() ? "" : " && " + then;
  const std::string elsewhere =
      " If a flag or a configuration file sets --quota-backend-bytes, raise it there.";
  if (in_kubernetes()) {
    // A StatefulSet restarts its last pod first, and each other one when the one before is ready.
    const MemberReport& last =
        *std::ranges::max_element(all_, NamePrecedes, [](const auto& each) { return each.details().pod(); });
    const std::string& pod = last.details().pod();
    return {
        .advice = "run the command." + elsewhere,
        .command = Interrupt(
            last, fmt::format("{0} set env {1} {2} && {0} rollout status {1}{3}", kubectl_,
                              ShellWord("statefulset/" + pod.substr(0, pod.rfind('-'))), setting, and_then))};
  }
  std::vector<std::string> lines;
  bool sets_quota = true;
  for (const MemberReport& member : all_) {
    if (!member.has_details()) continue;
    const std::string unit = UnitOf(member);
    std::string restart;
    if (local()) {
      restart = fmt::format("{} {}", setting, LauncherCommand(member, "restart"));
    } else if (platform_ == Platform::kContainer) {
      restart = fmt::format("echo {} >> .env && docker compose up --wait -- {}", setting,
                            ShellWord(DisplayName(member)));
    } else if (unit == kOwnUnit) {
      restart = fmt::format("echo {} >> /etc/default/cairnd && systemctl restart {}", setting, unit);
    } else if (!unit.empty()) {
      restart = "systemctl restart " + unit;
      sets_quota = false;
    } else {
      return {.advice =
                  fmt::format("raise --quota-backend-bytes to {}, and restart one member at a time.", bytes),
              .command = then.empty() ? EndpointStatus() : then};
    }
    lines.push_back(Interrupt(member, restart + and_then));
  }
  const std::string run = platform_ == Platform::kHost ? "run the commands on each host, one host after the "
                                                         "other. Each line acts only on its member's host."
                                                       : "run the commands, one after the other.";
  return {.advice = sets_quota
                        ? run + elsewhere
                        : fmt::format("set --quota-backend-bytes to {} for each member and {}", bytes, run),
          .command = JoinText(lines, "\n")};
}

std::string Commands::Empty(const MemberReport& member) const {
  if (in_kubernetes()) {
    return Interrupt(member, fmt::format("{} delete {} {}", kubectl_, ObjectOf(member, "pvc/data-"),
                                         ObjectOf(member, "pod/")));
  }
  // A removed member waits until it is added again. Then it sets its files aside, and joins.
  return fmt::format(
      "{} && {}", CtlWithout(member, fmt::format("member remove {:x}", member.member().id())),
      CtlWithout(member, fmt::format("member add --peer-urls={}{} -- {}",
                                     ShellWord(JoinText(member.member().peerurls(), ",")),
                                     member.voter() ? "" : " --learner", ShellWord(DisplayName(member)))));
}

std::string Commands::ReplaceStopped(const MemberReport& member) const {
  if (self_managed()) return in_kubernetes() ? Empty(member) : "";
  const auto& urls = member.member().peerurls();
  // The launcher cannot start a member that joins, and a learner has no vote to hand over.
  if (local() || !member.voter() || urls.empty())
    return CtlWithout(member, fmt::format("member remove {:x}", member.member().id()));
  return CtlWithout(member, fmt::format("member replace {:x} {}", member.member().id(), ShellWord(urls[0])));
}

Commands::Remedy Commands::Replace(const MemberReport& member) const {
  if (!HasQuorumWithout(all_, member)) {
    return {.advice =
                "It cannot be replaced in place, since the usable voters are no majority. Bring back the "
                "others first; failing that, see \"Recover from lost quorum\" and \"Restore\" in the "
                "runbook.",
            .command = Ctl("endpoint status -w table")};
  }
  if (self_managed())
    return {.advice = "After the command, it joins again by itself under a new ID.",
            .command = Empty(member)};
  if (local() || !member.voter()) {
    return {
        .advice = local()
                      ? "Remove it. To have all nodes again, save a snapshot and restore it as a new cluster."
                      : "Remove this learner, then add it again with an empty data directory.",
        .command = ReplaceStopped(member)};
  }
  if (platform_ == Platform::kHost) return ReplaceOnHost(member);
  return {.advice = fmt::format("Replace it: run the command. While it waits, start {} with "
                                "--initial-cluster-state=existing and an empty volume{}. "
                                "With --self-managed, members do this themselves.",
                                DisplayName(member), in_kubernetes() ? " (`" + Empty(member) + "`)" : ""),
          .command = ReplaceStopped(member)};
}

Commands::Remedy Commands::ReplaceOnHost(const MemberReport& member) const {
  const auto& directories = member.details().directories();
  const std::string unit = UnitOf(member);
  // No command could tell this member's host from a healthy member's, so none stops anything.
  if (directories.empty() || unit.empty()) {
    return {
        .advice = fmt::format("Replace it: stop {}, and run the command. While it waits, start the member "
                              "with ETCD_INITIAL_CLUSTER_STATE=existing and an empty data directory.",
                              DisplayName(member)),
        .command = ReplaceStopped(member)};
  }
  std::string command = fmt::format("systemctl stop {} && ", unit);
  // Moves the contents, since the directory may be a mount point.
  for (const std::string& directory : directories) {
    command += fmt::format(
        "mkdir -m 700 {0}.before-replace && find {0}/ -mindepth 1 -maxdepth 1 ! -name lost+found "
        "-exec mv -t {0}.before-replace {{}} + && ",
        ShellWord(directory));
  }
  return {.advice = fmt::format("Replace it: run the command on the host of {}. While it waits, start the "
                                "member with ETCD_INITIAL_CLUSTER_STATE=existing.",
                                DisplayName(member)),
          .command = Interrupt(member, command + ReplaceStopped(member))};
}

}  // namespace cairn::kv::diagnosis
