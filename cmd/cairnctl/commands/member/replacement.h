#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <string>

#include "cmd/cairnctl/output/printer.h"

namespace cairn::ctl {

enum class ReplaceStep {
  kFreeUrl,     // The new member is to have the URL of the old one, which has to give it up first.
  kAddLearner,  // There is no new member yet.
  kAwaitStart,  // It has not started yet.
  kSwap,        // It may have caught up: ask for the swap, which is refused as long as it has not.
  kDone,        // The new one votes, and there is no old one.
};

struct ReplacePlan {
  ReplaceStep step = ReplaceStep::kDone;
  pb::Member old_member = {};  // Not for kDone.
  pb::Member new_member = {};  // For kAwaitStart, kSwap and kDone.
};

// The routine of `member replace`: one member takes the place of another, over a learner, so that the cluster
// never has fewer voters that work than before.
//
// What is next is told from the membership alone. Whoever is stopped at any point therefore goes on by asking
// again, and no step is remembered anywhere else. Pure: it asks nobody but `answers`.
class Replacement {
 public:
  // `old_member`: an id in hexadecimal or a name. `url`: the peer URL of the new one.
  Replacement(std::string old_member, std::string url)
      : old_member_(std::move(old_member)), url_(std::move(url)) {}

  // Whether a member answers a linearizable read.
  using Answers = absl::FunctionRef<bool(const pb::Member& member)>;

  // `members` as a majority knows them. An error says what cannot work, and what to do instead.
  absl::StatusOr<ReplacePlan> Next(const pb::MemberListResponse& members, Answers answers) const;

  // Whether a step that failed so may go well later, or has been done by somebody: look again after a while.
  static bool PassesWithTime(const absl::Status& status);

  // Where nobody is found: what the old member gets for a peer URL when it gives up its own.
  static std::string ParkedUrl(const pb::Member& old_member);

 private:
  // Null if there is none.
  absl::StatusOr<const pb::Member*> FindOld(const pb::MemberListResponse& members,
                                            const pb::Member* new_member) const;
  absl::StatusOr<ReplacePlan> SameMember(const pb::Member& member, Answers answers) const;
  absl::StatusOr<ReplacePlan> WithoutOld(const pb::Member* new_member) const;

  const std::string old_member_;
  const std::string url_;
};

// Whether a swap was refused because the new member has not caught up.
bool IsBehind(const absl::Status& status);

// "n3 (8e9e05c52164694d)".
std::string NameAndId(const pb::Member& member);

}  // namespace cairn::ctl
