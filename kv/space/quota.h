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

struct QuotaOptions {
  std::uint64_t bytes = 0;  // 0: there is none.
  raft::NodeId self;        // Whose alarm is raised.
};

// etcd's --quota-backend-bytes: the member whose store is larger, or would be with one more request, raises
// NOSPACE for all. It stays on until somebody disarms it, and comes back if there is still no room.
class Quota {
 public:
  // `size` is that of the store, `alarms` are those applied here. All outlive the proposals (Group::Stop).
  Quota(raft::Group& group, QuotaOptions options, std::function<std::uint64_t()> size,
        std::function<std::shared_ptr<const Alarms>()> alarms);

  // Looks how large the store is, and raises the alarm if it has outgrown the quota, by whatever got past
  // HasRoomFor(). To be called a few times a second, and when room was made. Any thread.
  void Step();

  // Whether a request of this cost may be proposed. Counts what it admits, until the next look shows it. Any
  // thread.
  [[nodiscard]] bool HasRoomFor(std::uint64_t cost);

  // Whether this member's alarm is on. Any thread.
  [[nodiscard]] bool alarm_is_on() const;
  // The AlarmRequest that raises it.
  [[nodiscard]] std::string Raise() const;

 private:
  raft::Group& group_;
  const QuotaOptions options_;
  const std::function<std::uint64_t()> size_;
  const std::function<std::shared_ptr<const Alarms>()> alarms_;
  absl::Mutex looking_;                     // So that no look ends after a later one.
  std::atomic<std::uint64_t> expected_{0};  // The size at the last look and what was admitted since.
  // A proposal has not been answered yet. Shared with its callback, which may come after this has gone.
  const std::shared_ptr<std::atomic<bool>> raising_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace cairn::kv
