#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kv/telemetry/diagnosis/reports.h"

namespace cairn::kv::diagnosis {

// The shell-quoted flags with which a suggested command reaches the cluster. Empty if set in the environment.
struct ConnectionFlags {
  std::string endpoints = {};  // --endpoints=...
  std::string others = {};
  std::string signing_directory = {};  // The directory of --cacert, unquoted, if it also holds ca.key.
};

// Builds the shell commands that findings suggest. Members started by `cairnctl cluster up` get launcher
// commands, and those in a container get kubectl's or Docker's. The reports must outlive this object.
class Commands {
 public:
  Commands(const Reports& all, ConnectionFlags flags);

  [[nodiscard]] bool local() const { return local_; }
  [[nodiscard]] bool under_systemd() const { return !local_ && platform_ == cairn::v1::MemberDetails::HOST; }
  [[nodiscard]] bool self_managed() const;
  [[nodiscard]] std::string ListProcesses() const;

  [[nodiscard]] std::string Ctl(std::string_view arguments) const;
  // Like Ctl(), with the endpoints of the members other than `member`.
  [[nodiscard]] std::string CtlWithout(const MemberReport& member, std::string_view arguments) const;
  [[nodiscard]] std::string EndpointStatus() const { return Ctl("endpoint status --cluster -w table"); }
  [[nodiscard]] std::string RenewCertificates() const;

  // Commands to run on the member's host.
  [[nodiscard]] std::string Start(const MemberReport& member) const;
  [[nodiscard]] std::string ServiceStatus(const MemberReport& member) const;
  [[nodiscard]] std::string Log(const MemberReport& member) const;
  [[nodiscard]] std::string RestartWithQuota(std::int64_t bytes) const;

  struct Remedy {
    std::string advice;
    std::string command;
  };
  // Replaces a running member whose data is unusable.
  [[nodiscard]] Remedy Replace(const MemberReport& member) const;
  // Replaces a stopped member that has no data. Empty if starting it is enough.
  [[nodiscard]] std::string ReplaceStopped(const MemberReport& member) const;
  [[nodiscard]] bool in_kubernetes() const { return platform_ == cairn::v1::MemberDetails::KUBERNETES; }

 private:
  // REQUIRES: local().
  [[nodiscard]] std::string LauncherCommand(const MemberReport& member, std::string_view verb) const;
  [[nodiscard]] std::string Empty(const MemberReport& member) const;

  const Reports& all_;
  const ConnectionFlags flags_;
  const bool local_;
  // From the members that reported; the others probably run in the same way.
  cairn::v1::MemberDetails::Platform platform_ = cairn::v1::MemberDetails::HOST;
  std::string launcher_flag_;  // " --dir DIR", if a member has reported it.
  std::string kubectl_ = "kubectl";
};

}  // namespace cairn::kv::diagnosis
