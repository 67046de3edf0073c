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
// commands, because systemd's would act on an unrelated service. The reports must outlive this object.
class Commands {
 public:
  Commands(const Reports& all, ConnectionFlags flags);

  [[nodiscard]] bool local() const { return local_; }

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
  // Replaces a stopped member that has no data.
  [[nodiscard]] std::string ReplaceStopped(const MemberReport& member) const;

 private:
  const Reports& all_;
  const ConnectionFlags flags_;
  const bool local_;
};

}  // namespace cairn::kv::diagnosis
