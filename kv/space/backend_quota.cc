#include "kv/space/backend_quota.h"

#include <algorithm>
#include <string>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/model/command.h"

namespace cairn::kv {

BackendQuota::BackendQuota(raft::Group& group, BackendQuotaOptions options,
                           std::function<std::uint64_t()> size,
                           std::function<std::shared_ptr<const Alarms>()> alarms)
    : group_(group), options_(options), size_(std::move(size)), alarms_(std::move(alarms)) {}

void BackendQuota::Step() {
  if (options_.bytes == 0) return;
  const absl::MutexLock lock(&step_mu_);
  const std::uint64_t size = size_();
  expected_.store(size);
  if (size <= options_.bytes || alarm_is_active() || raising_->exchange(true)) return;
  // Errors are ignored: the next Step() retries.
  group_.Propose(EncodeCommand(CommandKind::kAlarm, EncodeAlarmRequest()),
                 [raising = raising_](const absl::StatusOr<std::unique_ptr<raft::ApplyResult>>& /*result*/) {
                   raising->store(false);
                 });
}

bool BackendQuota::TryReserve(std::uint64_t cost) {
  if (options_.bytes == 0) return true;
  // Concurrent requests may both pass; the quota is approximate.
  if (expected_.load() + cost > options_.bytes) return false;
  expected_.fetch_add(cost);
  return true;
}

bool BackendQuota::alarm_is_active() const {
  const Alarm own{.member = options_.self.value(), .type = AlarmType::kNoSpace};
  return std::ranges::binary_search(alarms_()->raised, own);
}

std::string BackendQuota::EncodeAlarmRequest() const {
  etcdserverpb::AlarmRequest raise;
  raise.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  raise.set_memberid(options_.self.value());
  raise.set_alarm(etcdserverpb::NOSPACE);
  return raise.SerializeAsString();
}

}  // namespace cairn::kv
