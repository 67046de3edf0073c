#include "kv/etcd/takeover/fence_timeout.h"

#include <fmt/format.h>

#include <utility>

#include "kv/etcd/takeover/cutover.h"
#include "kv/etcd/takeover/fence.h"
#include "raft/base/assert.h"

namespace cairn::kv::etcd::takeover {
namespace {

constexpr std::chrono::seconds kMaxHold{10};
// The leader acts first, since it knows the cause.
constexpr std::chrono::seconds kFollowerDelay{2};

// Leases, users and roles are compared under the fence. This suffices for an etcd that is 200 ms away.
std::chrono::seconds ComparisonTime(KvDatabase& database) {
  constexpr std::size_t kLeasesPerSecond = 10'000;
  constexpr std::size_t kUsersPerSecond = 40;
  const std::shared_ptr<const auth::State> state = database.auth();
  return std::chrono::seconds(database.leases().leases->size() / kLeasesPerSecond +
                              (state->users.all().size() + state->roles.all().size()) / kUsersPerSecond);
}

bool HoldsWrites(const FollowState& state) {
  return state.phase == FollowPhase::kFencing || state.phase == FollowPhase::kUnfencing;
}

}  // namespace

absl::Status FenceTimeout::Step(const FollowState& state, const std::string& trouble) {
  CAIRN_ASSERT(HoldsWrites(state), "phase {}", static_cast<int>(state.phase));
  {
    const absl::MutexLock lock(&mu_);
    if (std::exchange(attempt_, state.attempt) != state.attempt)
      held_since_ = std::chrono::steady_clock::now();
  }
  const bool leads = local_.CheckLeads().ok();
  const bool may_progress = state.phase == FollowPhase::kFencing && (!leads || trouble.empty());
  std::chrono::seconds limit = kMaxHold;
  if (may_progress) limit += ComparisonTime(local_.database());
  if (Overdue(state) < (leads ? limit : limit + kFollowerDelay)) return absl::OkStatus();
  if (state.phase == FollowPhase::kUnfencing) {
    CAIRN_RETURN_IF_ERROR(RemoveCancelledFences(source_, state));
    return local_.Enter(FollowPhase::kFollowing, state);
  }
  if (!local_.group().has_leader()) {
    return absl::UnavailableError(
        "cairn lost its quorum, without which it can neither take over nor remove etcd's fence");
  }
  return CancelCutover(local_, state,
                       fmt::format("it held writes for {} s without finishing{}{}", limit.count(),
                                   trouble.empty() ? "" : ": ", trouble));
}

std::chrono::seconds FenceTimeout::Overdue(const FollowState& state) const {
  const absl::MutexLock lock(&mu_);
  const auto held = std::chrono::floor<std::chrono::seconds>(std::chrono::steady_clock::now() - held_since_);
  return HoldsWrites(state) && state.attempt == attempt_ && held >= kMaxHold ? held : std::chrono::seconds(0);
}

}  // namespace cairn::kv::etcd::takeover
