#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <string>

#include "cmd/cairnctl/output/printer.h"
#include "kv/feature/diagnosis/checks/commands.h"

namespace cairn::ctl {

enum class ReplaceStep {
  kFreeUrl,     // The old member must first release the peer URL that the new one will use.
  kAddLearner,  // There is no new member yet.
  kAwaitStart,  // The learner has not started yet.
  kSwap,        // Request the swap, which is rejected until the learner has caught up.
  kDone,        // The new member votes, and the old one is removed.
};

struct ReplacePlan {
  ReplaceStep step = ReplaceStep::kDone;
  pb::Member old_member = {};  // Not for kDone.
  pb::Member new_member = {};  // For kAwaitStart, kSwap and kDone.
};

// Chooses the next step of `member replace`. The new member joins as a learner, so the number of healthy
// voters never drops.
//
// The step follows from the membership alone, so an interrupted command resumes when it is run again. Does no
// I/O except through `is_healthy`.
class ReplacePlanner {
 public:
  // `old_member` is a hexadecimal ID or a name. `url` is the new member's peer URL. `flags` go into the
  // commands that errors suggest.
  ReplacePlanner(std::string old_member, std::string url, kv::diagnosis::ConnectionFlags flags)
      : old_member_(std::move(old_member)), url_(std::move(url)), flags_(std::move(flags)) {}

  // Whether a member serves a linearizable read.
  using HealthCheck = absl::FunctionRef<bool(const pb::Member& member)>;

  // `members` must come from a linearizable read. Errors include advice.
  absl::StatusOr<ReplacePlan> Next(const pb::MemberListResponse& members, HealthCheck is_healthy) const;

  // Whether a failed step may succeed later or has already taken effect.
  static bool IsRetryable(const absl::Status& status);

  // An unresolvable peer URL, given to the old member to free its real one.
  static std::string PlaceholderUrl(const pb::Member& old_member);

 private:
  // Null if there is none.
  absl::StatusOr<const pb::Member*> FindOld(const pb::MemberListResponse& members,
                                            const pb::Member* new_member) const;
  absl::StatusOr<ReplacePlan> PlanWhenOldHoldsUrl(const pb::Member& member, HealthCheck is_healthy) const;
  absl::StatusOr<ReplacePlan> PlanWhenOldIsGone(const pb::Member* new_member) const;

  const std::string old_member_;
  const std::string url_;
  const kv::diagnosis::ConnectionFlags flags_;
};

// Whether a swap was rejected because the new member has not caught up.
bool IsBehind(const absl::Status& status);

// "n3 (8e9e05c52164694d)".
std::string NameAndId(const pb::Member& member);

}  // namespace cairn::ctl
