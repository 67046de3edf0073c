#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "kv/model/alarm.h"
#include "raft/base/types.h"
#include "raft/replica/group.h"

namespace cairn::kv {

struct BackendQuotaOptions {
  std::uint64_t bytes = 0;  // 0: no quota.
  raft::NodeId self;        // The member named in the alarm.
};

// Enforces etcd's --quota-backend-bytes. A member whose store exceeds the quota, or would with one more
// request, raises the cluster-wide NOSPACE alarm. It stays until disarmed, and recurs while over the quota.
class BackendQuota {
 public:
  // `size` and `alarms` read the local store. All arguments must outlive the proposals
  // (ReplicaRuntime::Stop).
  BackendQuota(raft::Group& group, BackendQuotaOptions options, std::function<std::uint64_t()> size,
               std::function<std::shared_ptr<const Alarms>()> alarms);

  // Measures the store and raises the alarm if it exceeds the quota despite TryReserve(). Call a few times a
  // second, and after freeing space. Thread-safe.
  void Step();

  // Returns whether a request of this cost fits. If so, counts the cost until the next Step(). Thread-safe.
  [[nodiscard]] bool TryReserve(std::uint64_t cost);

  // Whether this member's alarm is on. Any thread.
  [[nodiscard]] bool alarm_is_active() const;
  // Returns the serialized AlarmRequest that raises this member's alarm.
  [[nodiscard]] std::string EncodeAlarmRequest() const;

 private:
  raft::Group& group_;
  const BackendQuotaOptions options_;
  const std::function<std::uint64_t()> size_;
  const std::function<std::shared_ptr<const Alarms>()> alarms_;
  absl::Mutex step_mu_;                     // Keeps a stale measurement from overwriting a newer one.
  std::atomic<std::uint64_t> expected_{0};  // The last measured size plus the costs reserved since.
  // True while a proposal is in flight. Shared with its callback, which may outlive this object.
  const std::shared_ptr<std::atomic<bool>> raising_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace cairn::kv
