#include "jepsen/checker/member_list.h"

#include <absl/container/flat_hash_map.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "jepsen/checker/analysis.h"
#include "jepsen/checker/transactions/versions.h"

namespace cairn::jepsen {
namespace {

using MemberCall = MemberOperation::Kind;

// A member's life cycle, as versions for the dependency graph.
enum : std::int64_t { kNotYet = 0, kMember = 1, kRemoved = 2 };

std::string Show(const MemberOperation& operation) {
  switch (operation.kind) {
    case MemberCall::kAdd:
      return fmt::format("adds {}", operation.member);
    case MemberCall::kRemove:
      return fmt::format("{} {}", operation.removed ? "removes" : "finds no", operation.member);
    case MemberCall::kPromote:
      return fmt::format("promotes {}", operation.member);
    case MemberCall::kList:
      break;
  }
  std::string text = "lists";
  for (const ListedMember& listed : operation.listed) text += fmt::format(" {}", listed.number);
  return operation.listed.empty() ? "lists nobody" : text;
}

struct TrackedMember {
  std::uint32_t add = 0;
  std::uint64_t id = 0;         // 0 until a response reveals it.
  std::int64_t known = kNever;  // Earliest completion that proves the add.
  // The acknowledged removal, or else the earliest one of unknown outcome, which constrains the order least.
  std::optional<std::uint32_t> removal = {};
  std::int64_t removal_began = kNever;  // Earliest invocation of a possible removal.
};

class MembersChecker {
 public:
  MembersChecker(std::span<const MemberOperation> history, bool stale_lists_are_known)
      : history_(history), stale_lists_are_known_(stale_lists_are_known) {}

  Analysis Check() {
    for (std::uint32_t i = 0; i < history_.size(); ++i) {
      if (history_[i].kind == MemberCall::kAdd) OnAdd(i);
    }
    for (std::uint32_t i = 0; i < history_.size(); ++i) {
      const MemberOperation& operation = history_[i];
      if (operation.kind == MemberCall::kRemove) OnRemove(i);
      if (!operation.call.ok()) continue;
      if (operation.kind == MemberCall::kPromote) ReportPromotion(i, operation.member);
      for (const ListedMember& listed : operation.listed) OnListed(i, listed);
    }
    RecordChanges();
    RecordLists();
    FindCycle();
    return std::move(analysis_);
  }

 private:
  void Add(std::string rule, std::initializer_list<std::uint32_t> operations, std::string reason) {
    analysis_.Add({.rule = std::move(rule), .reason = std::move(reason)}, history_, operations, Show);
  }

  TrackedMember* Find(std::int64_t number) {
    const auto found = numbers_.find(number);
    return found == numbers_.end() ? nullptr : &members_[found->second];
  }

  void OnAdd(std::uint32_t i) {
    const MemberOperation& add = history_[i];
    numbers_.emplace(add.member, members_.size());
    members_.push_back({.add = i, .known = add.call.latest()});
    if (add.call.ok()) CheckId(i, members_.back(), add.id);
  }

  void CheckId(std::uint32_t i, TrackedMember& member, std::uint64_t id) {
    if (member.id == id) return;
    const std::int64_t number = history_[member.add].member;
    if (member.id != 0) {
      Add("another id", {member.add, i}, fmt::format("{} was {:x} and now is {:x}", number, member.id, id));
      return;
    }
    member.id = id;
    const auto [other, is_new] = ids_.try_emplace(id, member.add);
    if (is_new) return;
    Add("duplicate ID", {other->second, member.add},
        fmt::format("{} and {} are both {:x}", history_[other->second].member, number, id));
  }

  void OnRemove(std::uint32_t i) {
    const MemberOperation& removal = history_[i];
    TrackedMember* member = Find(removal.member);
    if (member == nullptr || removal.call.outcome == CallOutcome::kFail || !removal.removed) return;
    const bool earlier = removal.call.start < member->removal_began;
    member->removal_began = std::min(member->removal_began, removal.call.start);
    if (removal.call.ok()) member->known = std::min(member->known, removal.call.end);
    const bool is_certain = member->removal && history_[*member->removal].call.ok();
    if (is_certain && removal.call.ok()) {
      Add("removed twice", {*member->removal, i},
          fmt::format("two removals of {} succeeded", removal.member));
    }
    if (removal.call.ok() || (earlier && !is_certain)) member->removal = i;
  }

  void ReportPromotion(std::uint32_t i, std::int64_t number) {
    Add("unstarted member promoted", {i}, fmt::format("{} was never started, but became a voter", number));
  }

  void OnListed(std::uint32_t i, const ListedMember& listed) {
    TrackedMember* member = Find(listed.number);
    if (member == nullptr) {
      Add("unknown member", {i}, fmt::format("nobody added {}", listed.number));
      return;
    }
    if (history_[member->add].call.outcome == CallOutcome::kFail) {
      Add("refused member", {member->add, i},
          fmt::format("{} is listed, whose add had been refused", listed.number));
    }
    if (listed.is_voter) ReportPromotion(i, listed.number);
    CheckId(i, *member, listed.id);
    member->known = std::min(member->known, history_[i].call.end);
  }

  void RecordChanges() {
    for (std::uint32_t number = 0; number < members_.size(); ++number) {
      const TrackedMember& member = members_[number];
      if (member.known == kNever) continue;
      versions_.Wrote(member.add, number, kMember);
      if (member.removal) versions_.Wrote(*member.removal, number, kRemoved);
    }
  }

  // Records each list as a read of the members whose lifetime overlaps it. Real-time order covers the rest.
  void RecordLists() {
    std::vector<std::uint32_t> reads;
    for (std::uint32_t i = 0; i < history_.size(); ++i) {
      const MemberOperation& operation = history_[i];
      if (!operation.call.ok()) continue;
      if (operation.kind == MemberCall::kList) reads.push_back(i);
      if (operation.kind == MemberCall::kRemove && !operation.removed) OnMemberNotFound(i);
    }
    std::ranges::sort(reads, {}, [&](std::uint32_t i) { return history_[i].call.end; });
    std::vector<std::int64_t> starts(reads.size());  // Earliest invocation from reads[i] on.
    std::int64_t earliest = kNever;
    for (std::size_t at = reads.size(); at-- > 0;) {
      earliest = std::min(earliest, history_[reads[at]].call.start);
      starts[at] = earliest;
    }
    std::vector<std::uint32_t> by_start;
    for (std::uint32_t number = 0; number < members_.size(); ++number) {
      if (members_[number].known != kNever) by_start.push_back(number);
    }
    std::ranges::sort(by_start, {}, [&](std::uint32_t number) { return StartOf(number); });

    std::vector<std::uint32_t> near;
    std::size_t next = 0;
    for (std::size_t at = 0; at < reads.size(); ++at) {
      const MemberOperation& list = history_[reads[at]];
      for (; next < by_start.size() && StartOf(by_start[next]) <= list.call.end; ++next) {
        near.push_back(by_start[next]);
      }
      std::erase_if(near, [&](std::uint32_t number) { return GoneAt(number) < starts[at]; });
      for (const std::uint32_t number : near) RecordAbsence(reads[at], number);
      for (const ListedMember& listed : list.listed) {
        const auto found = numbers_.find(listed.number);
        if (found != numbers_.end()) versions_.Read(reads[at], found->second, kMember);
      }
    }
  }

  std::int64_t StartOf(std::uint32_t number) const { return history_[members_[number].add].call.start; }
  std::int64_t GoneAt(std::uint32_t number) const {
    const std::optional<std::uint32_t>& removal = members_[number].removal;
    return removal ? history_[*removal].call.latest() : kNever;
  }

  void OnMemberNotFound(std::uint32_t i) {
    const auto found = numbers_.find(history_[i].member);
    if (found != numbers_.end()) RecordAbsence(i, found->second);
  }

  void RecordAbsence(std::uint32_t i, std::uint32_t number) {
    const MemberOperation& list = history_[i];
    const TrackedMember& member = members_[number];
    const std::int64_t name = history_[member.add].member;
    if (std::ranges::find(list.listed, name, &ListedMember::number) != list.listed.end()) return;
    const bool may_be_early = list.call.start <= member.known;
    const bool may_be_late = member.removal_began <= list.call.end;
    if (may_be_early && may_be_late) return;
    versions_.Read(i, number, may_be_late ? kRemoved : kNotYet);
  }

  void FindCycle() {
    std::vector<Call> calls;
    calls.reserve(history_.size());
    for (const MemberOperation& operation : history_) calls.push_back(operation.call);
    const std::optional<Cycle> cycle = versions_.FindCycle(calls);
    if (!cycle) return;
    if (stale_lists_are_known_) {
      analysis_.Tolerate(kStaleMemberLists.description);
      return;
    }
    analysis_.Add(Explain(
        *cycle, versions_, calls, [&](std::uint32_t i) { return Show(history_[i]); },
        [&](std::uint32_t number) {
          return fmt::format("member {}", history_[members_[number].add].member);
        }));
  }

  const std::span<const MemberOperation> history_;
  const bool stale_lists_are_known_;
  std::vector<TrackedMember> members_;
  absl::flat_hash_map<std::int64_t, std::uint32_t> numbers_;  // Member number to index in members_.
  absl::flat_hash_map<std::uint64_t, std::uint32_t> ids_;     // Member ID to history index of its add.
  Versions versions_;
  Analysis analysis_;
};

}  // namespace

Analysis CheckMembers(std::span<const MemberOperation> history, bool stale_lists_are_known) {
  return MembersChecker(history, stale_lists_are_known).Check();
}

}  // namespace cairn::jepsen
