#include "kv/telemetry/diagnosis/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/model/text.h"
#include "raft/base/join_text.h"

namespace cairn::kv::diagnosis {
namespace {

bool IsLocalNode(const MemberReport& report) {
  const std::string& name = report.member().name();
  const auto on_loopback = [](const std::string& url) { return url.contains("://127.0.0.1:"); };
  return name.size() == 5 && name >= "node1" && name <= "node5" &&
         std::ranges::any_of(report.member().peerurls(), on_loopback);
}

std::string ObjectOf(const MemberReport& member, const std::string& prefix) {
  return ShellWord(prefix + (member.details().pod().empty() ? DisplayName(member) : member.details().pod()));
}

std::string CtlWith(std::string_view arguments, const ConnectionFlags& flags) {
  std::string command = fmt::format("cairnctl {}", arguments);
  for (const std::string& words : {flags.endpoints, flags.others}) {
    if (!words.empty()) command.append(" ").append(words);
  }
  return command;
}

}  // namespace

Commands::Commands(const Reports& all, ConnectionFlags flags)
    : all_(all), flags_(std::move(flags)), local_(!all.empty() && std::ranges::all_of(all, IsLocalNode)) {
  for (const MemberReport& member : all) {
    const auto& details = member.details();
    if (!details.launcher_directory().empty())
      launcher_flag_ = " --dir " + ShellWord(details.launcher_directory());
    // Without the pod's name, as under kubeadm, the commands would be guesses.
    if (local_ || details.platform() == cairn::v1::MemberDetails::HOST ||
        (details.platform() == cairn::v1::MemberDetails::KUBERNETES && details.pod().empty()))
      continue;
    platform_ = details.platform();
    if (!details.pod_namespace().empty()) kubectl_ = "kubectl -n " + ShellWord(details.pod_namespace());
  }
}

bool Commands::self_managed() const {
  return std::ranges::any_of(all_,
                             [](const MemberReport& each) { return each.details().declared_size() > 0; });
}

std::string Commands::ListProcesses() const {
  if (local_) return "cairnctl cluster status" + launcher_flag_;
  if (under_systemd()) return "systemctl start cairnd";
  return in_kubernetes() ? kubectl_ + " get pods -o wide" : "docker ps --all";
}

std::string Commands::LauncherCommand(const MemberReport& member, std::string_view verb) const {
  return fmt::format("cairnctl cluster {} {}{}", verb, member.member().name().back(), launcher_flag_);
}

std::string Commands::Empty(const MemberReport& member) const {
  if (in_kubernetes())
    return fmt::format("{} delete {} {}", kubectl_, ObjectOf(member, "pvc/data-"), ObjectOf(member, "pod/"));
  // A removed member waits until it is added again. Then it sets its files aside, and joins.
  return fmt::format(
      "{} && {}", CtlWithout(member, fmt::format("member remove {:x}", member.member().id())),
      CtlWithout(member, fmt::format("member add {} --peer-urls={}{}", ShellWord(DisplayName(member)),
                                     ShellWord(JoinText(member.member().peerurls(), ",")),
                                     member.voter() ? "" : " --learner")));
}

std::string Commands::Ctl(std::string_view arguments) const { return CtlWith(arguments, flags_); }

std::string Commands::CtlWithout(const MemberReport& member, std::string_view arguments) const {
  std::vector<std::string> urls;
  for (const MemberReport& other : all_) {
    if (&other != &member && other.voter() && IsUsable(all_, other))
      urls.insert(urls.end(), other.member().clienturls().begin(), other.member().clienturls().end());
  }
  if (urls.empty()) return Ctl(arguments);
  return CtlWith(arguments,
                 {.endpoints = "--endpoints=" + ShellWord(JoinText(urls, ",")), .others = flags_.others});
}

std::string Commands::RenewCertificates() const {
  return "cairnctl cert renew" +
         (flags_.signing_directory.empty() ? "" : " --dir " + ShellWord(flags_.signing_directory));
}

std::string Commands::Start(const MemberReport& member) const {
  return under_systemd() ? "systemctl start cairnd" : ServiceStatus(member);
}

std::string Commands::ServiceStatus(const MemberReport& member) const {
  if (local_) return LauncherCommand(member, "restart");
  if (in_kubernetes()) return fmt::format("{} describe {}", kubectl_, ObjectOf(member, "pod/"));
  return under_systemd() ? "systemctl status cairnd" : ListProcesses();
}

std::string Commands::Log(const MemberReport& member) const {
  if (local_) return LauncherCommand(member, "logs");
  if (in_kubernetes()) return fmt::format("{} logs --tail=50 {}", kubectl_, ObjectOf(member, "pod/"));
  return under_systemd() ? "journalctl -u cairnd -n 50"
                         : "docker compose logs --tail=50 -- " + ShellWord(DisplayName(member));
}

std::string Commands::RestartWithQuota(std::int64_t bytes) const {
  const std::string setting = fmt::format("ETCD_QUOTA_BACKEND_BYTES={}", bytes);
  if (in_kubernetes()) {
    const std::string pod =
        std::ranges::max(all_, {}, [](const auto& each) { return each.details().pod(); }).details().pod();
    return fmt::format("{0} set env {1} {2} && {0} rollout status {1}", kubectl_,
                       ShellWord("statefulset/" + pod.substr(0, pod.rfind('-'))), setting);
  }
  if (!local_ && !under_systemd()) return fmt::format("echo {} >> .env && docker compose up -d", setting);
  if (!local_) return fmt::format("echo {} >> /etc/default/cairnd && systemctl restart cairnd", setting);
  std::vector<std::string> restarts;
  for (const MemberReport& member : all_)
    restarts.push_back(fmt::format("{} {}", setting, LauncherCommand(member, "restart")));
  return JoinText(restarts, " && ");
}

std::string Commands::ReplaceStopped(const MemberReport& member) const {
  if (self_managed()) return in_kubernetes() ? Empty(member) : "";
  const auto& urls = member.member().peerurls();
  // The launcher cannot start a member that joins, and a learner has no vote to hand over.
  if (local_ || !member.voter() || urls.empty())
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
  if (!local_ && !under_systemd() && member.voter()) {
    return {.advice = fmt::format("Replace it: run the command. While it waits, start {} with "
                                  "--initial-cluster-state=existing and an empty volume{}. "
                                  "With --self-managed, members do this themselves.",
                                  DisplayName(member), in_kubernetes() ? " (`" + Empty(member) + "`)" : ""),
            .command = ReplaceStopped(member)};
  }
  if (local_ || !member.voter()) {
    return {
        .advice = local_
                      ? "Remove it. To have all nodes again, save a snapshot and restore it as a new cluster."
                      : "Remove this learner, then add it again with an empty data directory.",
        .command = ReplaceStopped(member)};
  }
  const auto& directories = member.details().directories();
  std::string command;
  // Checks the identity first: on the wrong host, the command would move a healthy member's data away.
  if (!directories.empty())
    command = fmt::format("grep -x 'member {:016x}' {}/identity && ", member.member().id(),
                          ShellWord(directories[0]));
  command += "systemctl stop cairnd && ";
  // Moves the contents, since the directory may be a mount point.
  for (const std::string& directory : directories) {
    command += fmt::format(
        "mkdir -m 700 {0}.before-replace && find {0}/ -mindepth 1 -maxdepth 1 ! -name lost+found "
        "-exec mv -t {0}.before-replace {{}} + && ",
        ShellWord(directory));
  }
  return {.advice = fmt::format(
              "Replace it: run the command on the host of {}. While it waits, start the member with "
              "ETCD_INITIAL_CLUSTER_STATE=existing{}.",
              DisplayName(member), directories.empty() ? " and an empty data directory" : ""),
          .command = command + ReplaceStopped(member)};
}

}  // namespace cairn::kv::diagnosis
