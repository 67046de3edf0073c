#include "cmd/cairnctl/commands/member/replace_planner.h"

#include <fmt/format.h>

#include <algorithm>

#include "cmd/cairnctl/commands/member/new_member.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/server_error.h"
#include "kv/model/text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

bool HasUrl(const pb::Member& member, const std::string& url) {
  return std::ranges::contains(member.peerurls(), url);
}

template <typename... Arguments>
absl::Status CannotReplace(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  return absl::FailedPreconditionError(fmt::format(format, std::forward<Arguments>(arguments)...));
}

}  // namespace

std::string NameAndId(const pb::Member& member) {
  return member.name().empty() ? fmt::format("{:x}", member.id())
                               : fmt::format("{} ({:x})", Printable(member.name()), member.id());
}

bool IsBehind(const absl::Status& status) {
  return IsError(status, kv::client::ServerError::kLearnerNotReady);
}

std::string ReplacePlanner::PlaceholderUrl(const pb::Member& old_member) {
  const bool secure = !old_member.peerurls().empty() && old_member.peerurls(0).starts_with("https://");
  // RFC 2606 reserves the domain "invalid".
  return fmt::format("{}://{:x}.invalid:2380", secure ? "https" : "http", old_member.id());
}

absl::StatusOr<ReplacePlan> ReplacePlanner::Next(const pb::MemberListResponse& members,
                                                 HealthCheck is_healthy) const {
  const auto found = std::find_if(members.members().begin(), members.members().end(),
                                  [this](const pb::Member& member) { return HasUrl(member, url_); });
  const pb::Member* const new_member = found == members.members().end() ? nullptr : &*found;
  CAIRN_ASSIGN_OR_RETURN(const pb::Member* const old_member, FindOld(members, new_member));
  if (old_member == nullptr) return PlanWhenOldIsGone(new_member);
  if (old_member->islearner()) {
    return CannotReplace("{} is a learner and has no vote to hand over: remove it, and add another",
                         NameAndId(*old_member));
  }
  if (old_member == new_member) return PlanWhenOldHoldsUrl(*old_member, is_healthy);
  if (new_member == nullptr) {
    return ReplacePlan{.step = ReplaceStep::kAddLearner, .old_member = *old_member};
  }
  if (!new_member->islearner()) {
    return CannotReplace(
        "{} belongs to {}, which votes already: choose another URL; or if that one is to stay in the place "
        "of {}, call `{}`",
        url_, NameAndId(*new_member), NameAndId(*old_member),
        flags_.Ctl(fmt::format("member remove {:x}", old_member->id())));
  }
  return ReplacePlan{.step = new_member->name().empty() ? ReplaceStep::kAwaitStart : ReplaceStep::kSwap,
                     .old_member = *old_member,
                     .new_member = *new_member};
}

// The new member often reuses the name, so a name that matches both means the old member.
absl::StatusOr<const pb::Member*> ReplacePlanner::FindOld(const pb::MemberListResponse& members,
                                                          const pb::Member* new_member) const {
  const absl::StatusOr<std::uint64_t> id = ParseUint(old_member_, 16);
  const pb::Member* named = nullptr;
  for (const pb::Member& member : members.members()) {
    if (id.ok() && member.id() == *id) return &member;
    if (member.name() != old_member_ || &member == new_member) continue;
    if (named != nullptr) {
      return CannotReplace("{} and {} have the same name: name the member to replace by its id",
                           NameAndId(*named), NameAndId(member));
    }
    named = &member;
  }
  if (named == nullptr && new_member != nullptr && new_member->name() == old_member_) return new_member;
  return named;
}

// The member to replace has the new peer URL. Either it lost its disk and the address is being reused, or the
// replacement is complete and this is the new member under the old name.
absl::StatusOr<ReplacePlan> ReplacePlanner::PlanWhenOldHoldsUrl(const pb::Member& member,
                                                                HealthCheck is_healthy) const {
  const bool by_name = member.name() == old_member_;
  if (is_healthy(member)) {
    if (by_name) return ReplacePlan{.step = ReplaceStep::kDone, .new_member = member};
    return CannotReplace("{} is at {} and responds: stop it first, if a new member is to start there",
                         NameAndId(member), url_);
  }
  if (!by_name) return ReplacePlan{.step = ReplaceStep::kFreeUrl, .old_member = member};
  // A name is ambiguous here: after a completed replacement it would match the new member.
  return CannotReplace(
      "{} is at {} and does not respond. If it has its data, start it. If it lost them, name it by its id, "
      "so that the new member is not mistaken for it: {}",
      NameAndId(member), url_,
      flags_.Ctl(fmt::format("member replace {:x} {}", member.id(), kv::ShellWord(url_))));
}

absl::StatusOr<ReplacePlan> ReplacePlanner::PlanWhenOldIsGone(const pb::Member* new_member) const {
  if (new_member == nullptr) {
    return CannotReplace("there is no member {}, and none at {}: see `{}`", old_member_, url_,
                         flags_.Ctl("member list"));
  }
  if (new_member->islearner()) {
    return CannotReplace("there is no member {} (any more); {} at {} is a learner: `{}` gives it a vote",
                         old_member_, NameAndId(*new_member), url_,
                         flags_.Ctl(fmt::format("member promote {:x}", new_member->id())));
  }
  return ReplacePlan{.step = ReplaceStep::kDone, .new_member = *new_member};
}

bool ReplacePlanner::IsRetryable(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kUnavailable:  // No leader, no quorum, or a lost response.
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kCancelled:
    case absl::StatusCode::kNotFound:  // One of the two members was removed since the last poll.
      return true;
    default:  // The URL exists if the response to an earlier attempt was lost.
      return IsError(status, kv::client::ServerError::kTooManyRequests) ||
             IsError(status, kv::client::ServerError::kPeerUrlExists);
  }
}

}  // namespace cairn::ctl
