
#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <span>

#include "kv/apply/prefix_quota.h"
#include "kv/node/parts/parts.h"
#include "kv/telemetry/log/limited_warning.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::kv::node {
namespace {

// The leader recounts the quotas that are new, or that a compaction has passed.
class PrefixQuotaRecount final : public Part {
 public:
  explicit PrefixQuotaRecount(const PartContext& member) : member_(member) {}

  absl::Status Step(const Tick& /*tick*/) override {
    const std::shared_ptr<const PrefixQuotaTable> table = member_.database().quotas();
    if (table->empty() || running_ || Clock::now() < next_urgent_ || !member_.replica.status().is_leader() ||
        !member_.Runs(api::BackgroundJob::kSpaceChecks))
      return absl::OkStatus();
    // An earlier recount would return space that is still in use, and its snapshot would keep that on disk.
    const Revision removed = member_.database().removed_revision();
    // A tenant that is short of space does not wait for that, since the removal depends on its neighbours.
    // But with the tombstones of earlier cluster versions, the snapshot would keep the space long after the
    // recount.
    const Revision urgent_at = member_.database().cluster_version() >= kClusterVersionWithSizes
                                   ? member_.database().reader().compacted_revision()
                                   : removed;
    const auto is_due = [&](bool urgent) {
      return std::ranges::any_of(table->all(), [&](const auto& quota) {
        return quota->NeedsRecount(urgent ? urgent_at : removed) && IsUrgent(*quota) == urgent;
      });
    };
    const bool all = Clock::now() >= next_of_all_ && is_due(false);
    if (!all && !is_due(true)) return absl::OkStatus();
    running_ = true;
    thread_ = Thread("cairn-recount", [this, all](const std::stop_token& stop) { Run(all, stop); });
    return absl::OkStatus();
  }

  void Stop(Stage stage, bool /*graceful*/) override {
    if (stage == Stage::kServing) thread_.RequestStop();
    if (stage == Stage::kClientsDrained) thread_.Stop();
  }

 private:
  using Clock = std::chrono::steady_clock;

  static bool IsUrgent(const PrefixQuota& quota) {
    return quota.counted_at.load() == PrefixQuota::kNeverCounted ||
           quota.live == PrefixQuota::Live::kUncounted || quota.bytes >= quota.max_bytes / 2;
  }

  // Urgent recounts take at most half of one core, and the others a twentieth.
  void Run(bool all, const std::stop_token& stop) {
    const Clock::time_point began = Clock::now();
    absl::Status status = Recount(IsUrgent, stop);
    const Clock::time_point urgent_ended = Clock::now();
    if (all && status.ok()) status = Recount([](const PrefixQuota& /*quota*/) { return true; }, stop);
    const Clock::time_point now = Clock::now();
    next_urgent_ =
        status.ok() ? urgent_ended + (urgent_ended - began) : now + (now - began) + std::chrono::seconds(1);
    if (all && status.ok()) next_of_all_ = now + 19 * (now - began);
    if (!status.ok() && !absl::IsCancelled(status)) failed_.Log(std::string(MessageOf(status)));
    running_ = false;
  }

  absl::Status Recount(bool (*selects)(const PrefixQuota&), const std::stop_token& stop) const {
    constexpr std::size_t kPerEntry = 256;
    CAIRN_ASSIGN_OR_RETURN(const auto corrections, member_.database().RecountQuotas(selects, stop));
    for (std::size_t at = 0; at < corrections.size(); at += kPerEntry) {
      const auto some = std::span(corrections).subspan(at, std::min(kPerEntry, corrections.size() - at));
      CAIRN_RETURN_IF_ERROR(member_.ProposeAndWait(EncodeQuotaCorrections(some), stop));
    }
    return absl::OkStatus();
  }

  const PartContext& member_;
  LimitedWarning failed_{"cannot recount the quotas"};
  std::atomic<bool> running_ = false;  // While this flag is set, the two times belong to `thread_`.
  Clock::time_point next_urgent_;
  Clock::time_point next_of_all_;
  Thread thread_;
};

}  // namespace

std::unique_ptr<Part> MakePrefixQuotaRecount(const PartContext& member) {
  return std::make_unique<PrefixQuotaRecount>(member);
}

}  // namespace cairn::kv::node
