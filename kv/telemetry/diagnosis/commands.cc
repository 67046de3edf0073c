#include "kv/telemetry/diagnosis/commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/model/text.h"

namespace cairn::kv::diagnosis {
namespace {

bool IsLocalNode(const MemberReport& report) {
  const std::string& name = report.member().name();
  const auto on_loopback = [](const std::string& url) {
    return url.find("://127.0.0.1:") != std::string::npos;
  };
  return name.size() == 5 && name >= "node1" && name <= "node5" &&
         std::ranges::any_of(report.member().peerurls(), on_loopback);
}

// REQUIRES: IsLocalNode(member).
std::string LauncherCommandFor(const MemberReport& member, std::string_view verb) {
  return fmt::format("cairnctl cluster {} {}", verb, member.member().name().back());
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
    : all_(all), flags_(std::move(flags)), local_(!all.empty() && std::ranges::all_of(all, IsLocalNode)) {}

std::string Commands::Ctl(std::string_view arguments) const { return CtlWith(arguments, flags_); }

std::string Commands::CtlWithout(const MemberReport& member, std::string_view arguments) const {
  std::vector<std::string> urls;
  for (const MemberReport& other : all_) {
    if (&other != &member && other.voter() && IsUsable(all_, other))
      urls.insert(urls.end(), other.member().clienturls().begin(), other.member().clienturls().end());
  }
  if (urls.empty()) return Ctl(arguments);
  return CtlWith(arguments, {.endpoints = "--endpoints=" + ShellWord(fmt::to_string(fmt::join(urls, ","))),
                             .others = flags_.others});
}

std::string Commands::RenewCertificates() const {
  return "cairnctl cert renew" +
         (flags_.signing_directory.empty() ? "" : " --dir " + ShellWord(flags_.signing_directory));
}

std::string Commands::Start(const MemberReport& member) const {
  return local_ ? LauncherCommandFor(member, "restart") : "systemctl start cairnd";
}

std::string Commands::ServiceStatus(const MemberReport& member) const {
  return local_ ? LauncherCommandFor(member, "restart") : "systemctl status cairnd";
}

std::string Commands::Log(const MemberReport& member) const {
  return local_ ? LauncherCommandFor(member, "logs") : "journalctl -u cairnd -n 50";
}

std::string Commands::RestartWithQuota(std::int64_t bytes) const {
  const std::string setting = fmt::format("ETCD_QUOTA_BACKEND_BYTES={}", bytes);
  if (!local_) return fmt::format("echo {} >> /etc/default/cairnd && systemctl restart cairnd", setting);
  std::vector<std::string> restarts;
  for (const MemberReport& member : all_)
    restarts.push_back(fmt::format("{} {}", setting, LauncherCommandFor(member, "restart")));
  return fmt::to_string(fmt::join(restarts, " && "));
}

std::string Commands::ReplaceStopped(const MemberReport& member) const {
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
  for (const std::string& directory : directories)
    command += fmt::format("mv -T {0} {0}.before-replace && ", ShellWord(directory));
  return {.advice = fmt::format(
              "Replace it: run the command on the host of {}. While it waits, start the member with "
              "ETCD_INITIAL_CLUSTER_STATE=existing{}.",
              DisplayName(member), directories.empty() ? " and an empty data directory" : ""),
          .command = command + ReplaceStopped(member)};
}

}  // namespace cairn::kv::diagnosis
