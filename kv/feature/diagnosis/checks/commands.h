#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kv/feature/diagnosis/checks/reports.h"

namespace cairn::kv::diagnosis {

// How a suggested command reaches the cluster.
struct ConnectionFlags {
  std::string endpoints = {};          // Unquoted. Empty: the client URLs of the members.
  std::string others = {};             // Shell-quoted flags, such as --cacert.
  std::string signing_directory = {};  // The directory of --cacert, unquoted, if it also holds ca.key.

  // `cairnctl ARGUMENTS` with these flags.
  [[nodiscard]] std::string Ctl(std::string_view arguments) const;
};

// Builds the shell commands that findings suggest, for systemd, `cairnctl cluster up`, kubectl or Docker. A
// command may be pasted into any shell on any host, so:
// - cairnctl gets the cluster's endpoints;
// - systemctl gets only a unit that the members have reported;
// - whatever changes a member's files or stops it comes from OnHostOf() or Interrupt().
// The reports must outlive this object.
class Commands {
 public:
  struct Remedy {
    std::string advice;
    std::string command;
  };

  Commands(const Reports& all, ConnectionFlags flags);

  [[nodiscard]] bool local() const { return platform_ == Platform::kLauncher; }
  [[nodiscard]] bool in_kubernetes() const { return platform_ == Platform::kKubernetes; }
  [[nodiscard]] bool self_managed() const;

  [[nodiscard]] std::string Ctl(std::string_view arguments) const { return flags_.Ctl(arguments); }
  [[nodiscard]] std::string EndpointStatus() const { return Ctl("endpoint status --cluster -w table"); }
  // `names` are quoted arguments of `cert renew`.
  [[nodiscard]] std::string RenewCertificates(std::string_view names = "") const;

  [[nodiscard]] std::string ListProcesses() const;
  [[nodiscard]] std::string StartMissingMembers() const;
  [[nodiscard]] std::string Start(const MemberReport& member) const;
  [[nodiscard]] std::string ServiceStatus(const MemberReport& member) const;
  [[nodiscard]] std::string ShowSettings(const MemberReport& member) const;
  [[nodiscard]] std::string Log(const MemberReport& member) const;

  // Runs `command` only where the member's data directory is. REQUIRES: the member has reported its details.
  [[nodiscard]] static std::string OnHostOf(const MemberReport& member, std::string_view command);

  // Restarts the members with that quota. `then`, unless empty, runs after each restart.
  [[nodiscard]] Remedy RaiseQuota(std::int64_t bytes, const std::string& then) const;
  // Replaces a member whose data is unusable.
  [[nodiscard]] Remedy Replace(const MemberReport& member) const;
  // Replaces a stopped member that has no data. Empty if starting it is enough.
  [[nodiscard]] std::string ReplaceStopped(const MemberReport& member) const;

 private:
  enum class Platform : std::uint8_t { kHost, kLauncher, kKubernetes, kContainer };

  // Like Ctl(), with the endpoints of the members other than `member`.
  [[nodiscard]] std::string CtlWithout(const MemberReport& member, std::string_view arguments) const;
  // Runs `command`, which stops the member, only in this cluster and while the others keep a quorum.
  [[nodiscard]] std::string Interrupt(const MemberReport& member, std::string_view command) const;
  // Quoted; empty if it is unknown.
  [[nodiscard]] std::string UnitOf(const MemberReport& member) const;
  [[nodiscard]] std::string Empty(const MemberReport& member) const;
  [[nodiscard]] Remedy ReplaceOnHost(const MemberReport& member) const;
  // REQUIRES: local().
  [[nodiscard]] std::string LauncherCommand(const MemberReport& member, std::string_view verb) const;

  const Reports& all_;
  ConnectionFlags flags_;
  // These come from the members that reported; the others probably run in the same way.
  Platform platform_ = Platform::kHost;
  std::string common_unit_;    // Empty unless they all name the same.
  std::string launcher_flag_;  // " --dir DIR"
  std::string kubectl_ = "kubectl";
};

}  // namespace cairn::kv::diagnosis
