#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kv/telemetry/diagnosis/reports.h"

namespace cairn::kv::diagnosis {

// What a later cairnctl needs to reach the same cluster, as shell words. Empty where the environment has it.
struct ConnectionFlags {
  std::string endpoints = {};  // --endpoints=...
  std::string others = {};
  std::string signing_directory = {};  // A path, not a word: that of --cacert, if ca.key is there too.
};

// The shell commands of findings. Members started by `cairnctl cluster up` get the launcher's, since those of
// systemd would act on an unrelated service. The reports must outlive it.
class Commands {
 public:
  Commands(const Reports& all, ConnectionFlags flags);

  [[nodiscard]] bool local() const { return local_; }

  [[nodiscard]] std::string Ctl(std::string_view arguments) const;
  // Asks only the members other than `member`.
  [[nodiscard]] std::string CtlWithout(const MemberReport& member, std::string_view arguments) const;
  [[nodiscard]] std::string EndpointStatus() const { return Ctl("endpoint status --cluster -w table"); }
  [[nodiscard]] std::string RenewCertificates() const;

  // For the member's host.
  [[nodiscard]] std::string Start(const MemberReport& member) const;
  [[nodiscard]] std::string ServiceStatus(const MemberReport& member) const;
  [[nodiscard]] std::string Log(const MemberReport& member) const;
  [[nodiscard]] std::string RestartWithQuota(std::int64_t bytes) const;

  struct Remedy {
    std::string advice;
    std::string command;
  };
  // For a running member whose data cannot be used.
  [[nodiscard]] Remedy Replace(const MemberReport& member) const;
  // For one that is stopped, and has no data.
  [[nodiscard]] std::string ReplaceStopped(const MemberReport& member) const;

 private:
  const Reports& all_;
  const ConnectionFlags flags_;
  const bool local_;
};

}  // namespace cairn::kv::diagnosis
