#pragma once

#include <absl/functional/function_ref.h>

#include <chrono>

#include "kv/feature/etcd/takeover/source.h"

namespace cairn::kv::etcd::takeover {

enum class CheckBefore : std::uint8_t { kLoad, kCutover };

// Compares etcd's members. FailedPrecondition if they differ, unless --trust-etcd-member names one and
// --follow-etcd leads only to members that equal it. An error of `check` cancels the comparison.
absl::Status CheckSourceMembers(Source& source, CheckBefore step, absl::FunctionRef<absl::Status()> check);

// The same before a load, which is retried. It repeats a rejection for a while, to limit the load on etcd.
// One thread.
class RetriedMemberCheck {
 public:
  absl::Status Run(Source& source, absl::FunctionRef<absl::Status()> check);

 private:
  absl::Status last_;
  std::chrono::steady_clock::time_point next_;
};

}  // namespace cairn::kv::etcd::takeover
