#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "kv/model/alarm.h"
#include "raft/base/types.h"
#include "raft/replica/group.h"

namespace cairn::kv {

// Reports whether this member is low on disk space, until the replicated state matches. Step() is called from
// one thread; proposal callbacks run on others.
class DiskReporter {
 public:
  // `alarms` returns the applied alarms. It and `group` must outlive all proposals (ReplicaRuntime::Stop).
  DiskReporter(raft::Group& group, raft::NodeId self, std::function<std::shared_ptr<const Alarms>()> alarms);

  // Call a few times a second. At most one proposal is in flight.
  void Step(bool low);

 private:
  raft::Group& group_;
  const raft::NodeId self_;
  const std::function<std::shared_ptr<const Alarms>()> alarms_;
  // Shared with the proposal's callback, which may outlive this object.
  const std::shared_ptr<std::atomic<bool>> in_flight_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace cairn::kv
