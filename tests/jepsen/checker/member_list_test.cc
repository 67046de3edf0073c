#include "jepsen/checker/member_list.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <random>
#include <set>

#include "tests/jepsen/checker/analysis_matchers.h"

namespace cairn::jepsen::member_list_test {
namespace {

using History = std::vector<MemberOperation>;
using Kind = MemberOperation::Kind;

// The id of a member is a hundred more than its number.
std::uint64_t IdOf(std::int64_t number) { return static_cast<std::uint64_t>(number) + 100; }

MemberOperation Add(Call call, std::int64_t number) {
  return {.call = call, .kind = Kind::kAdd, .member = number, .id = IdOf(number)};
}
MemberOperation Remove(Call call, std::int64_t number, bool removed = true) {
  return {.call = call, .kind = Kind::kRemove, .member = number, .removed = removed};
}
MemberOperation List(Call call, const std::vector<std::int64_t>& numbers) {
  MemberOperation list{.call = call, .kind = Kind::kList};
  for (const std::int64_t number : numbers) list.listed.push_back({.number = number, .id = IdOf(number)});
  return list;
}

TEST(MemberList, EachMemberIsAddedAndRemovedOnce) {
  EXPECT_THAT(CheckMembers(History{List(Ok(1, 0, 1), {}), Add(Ok(1, 2, 4), 1), List(Ok(2, 3, 5), {}),
                                   List(Ok(2, 6, 7), {1}), Add(Failed(3, 0, 9), 2), Add(Unknown(4, 0), 3),
                                   Remove(Ok(1, 10, 14), 1), List(Ok(2, 11, 12), {3}),
                                   Remove(Ok(3, 20, 21), 1, false), List(Ok(2, 22, 23), {3})}),
              IsLegal());
}

TEST(MemberList, AnAddedMemberIsListed) {
  EXPECT_THAT(CheckMembers(History{Add(Ok(1, 0, 1), 1), List(Ok(2, 2, 3), {})}),
              Breaks("G-single-realtime", "did not see what"));
}

TEST(MemberList, ARemovedMemberDoesNotReturn) {
  EXPECT_THAT(CheckMembers(History{Add(Ok(1, 0, 1), 1), Remove(Ok(1, 2, 3), 1), List(Ok(2, 4, 5), {1})}),
              Breaks("G-single-realtime", "had ended when"));
  // The removal was not acknowledged, but a client has observed it.
  const History unknown = {Add(Ok(1, 0, 1), 1), Remove(Unknown(1, 2), 1), List(Ok(2, 4, 5), {1}),
                           List(Ok(2, 6, 7), {})};
  EXPECT_THAT(CheckMembers(unknown), IsLegal());
  History back = unknown;
  back.push_back(List(Ok(2, 8, 9), {1}));
  EXPECT_THAT(CheckMembers(back), Breaks("G-single-realtime", "member 1"));
}

TEST(MemberList, ARemovalFindsAnExistingMember) {
  EXPECT_THAT(CheckMembers(History{Add(Ok(1, 0, 1), 1), Remove(Ok(1, 2, 3), 1, false)}),
              Breaks("G-single-realtime", "finds no 1"));
}

TEST(MemberList, OnlyOneRemovalSucceeds) {
  EXPECT_THAT(CheckMembers(History{Add(Ok(1, 0, 1), 1), Remove(Ok(1, 2, 9), 1), Remove(Ok(2, 2, 9), 1)}),
              Breaks("removed twice", "two removals"));
}

TEST(MemberList, TwoReadersSeeMembersComeInTheSameOrder) {
  EXPECT_THAT(CheckMembers(History{Add(Ok(1, 0, 99), 1), Add(Ok(2, 0, 99), 2), List(Ok(3, 0, 99), {1}),
                                   List(Ok(4, 0, 99), {2})}),
              Breaks("G2", "anti-dependency cycle"));
}

TEST(MemberList, OnlyAddedMembersAreListed) {
  EXPECT_THAT(CheckMembers(History{List(Ok(1, 0, 1), {1})}), Breaks("unknown member", "nobody added 1"));
  EXPECT_THAT(CheckMembers(History{Add(Failed(1, 0, 1), 1), List(Ok(2, 2, 3), {1})}),
              Breaks("refused member", "had been refused"));
}

TEST(MemberList, IdsAreStableAndUnique) {
  MemberOperation list = List(Ok(2, 2, 3), {1});
  list.listed[0].id = 7;
  EXPECT_THAT(CheckMembers(History{Add(Ok(1, 0, 1), 1), list}), Breaks("another id", "was 65 and now is 7"));
  MemberOperation add = Add(Ok(2, 2, 3), 2);
  add.id = IdOf(1);
  EXPECT_THAT(CheckMembers(History{Add(Ok(1, 0, 1), 1), add}), Breaks("duplicate ID", "1 and 2 are both"));
}

TEST(MemberList, AnUnstartedLearnerIsNotPromoted) {
  const MemberOperation promote = {.call = Ok(2, 2, 3), .kind = Kind::kPromote, .member = 1};
  EXPECT_THAT(CheckMembers(History{Add(Ok(1, 0, 1), 1), promote}),
              Breaks("unstarted member promoted", "1 was never started"));
  MemberOperation list = List(Ok(2, 2, 3), {1});
  list.listed[0].is_voter = true;
  EXPECT_THAT(CheckMembers(History{Add(Ok(1, 0, 1), 1), list}),
              Breaks("unstarted member promoted", "1 was never started"));
}

TEST(MemberList, StaleListsAreToleratedAsAKnownBug) {
  const Analysis analysis = CheckMembers(History{Add(Ok(1, 0, 1), 1), List(Ok(2, 2, 3), {})},
                                         /*stale_lists_are_known=*/true);
  EXPECT_THAT(analysis, IsLegal());
  EXPECT_EQ(analysis.tolerated().size(), 1U);
}

// Tries every order of all operations, and leaves out any of the unknown ones.
bool HasOrder(const History& history) {
  unsigned certain = 0;
  for (std::size_t i = 0; i < history.size(); ++i) certain |= history[i].call.ok() ? 1U << i : 0U;
  std::vector<std::size_t> order(history.size());
  std::iota(order.begin(), order.end(), 0);
  do {
    for (unsigned applied = 0; applied < (1U << history.size()); ++applied) {
      if ((applied & certain) != 0) continue;  // They are there anyway.
      std::set<std::int64_t> members;
      std::int64_t now = 0;
      bool fits = true;
      for (const std::size_t i : order) {
        const MemberOperation& operation = history[i];
        if (!operation.call.ok() && (applied >> i & 1U) == 0) continue;
        now = std::max(now, operation.call.start);
        fits = fits && now <= operation.call.latest();
        if (operation.kind == Kind::kAdd) {
          members.insert(operation.member);
        } else if (operation.kind == Kind::kRemove) {
          fits = fits && (members.erase(operation.member) > 0) == operation.removed;
        } else {
          std::set<std::int64_t> listed;
          for (const ListedMember& member : operation.listed) listed.insert(member.number);
          fits = fits && listed == members;
        }
      }
      if (fits) return true;
    }
  } while (std::next_permutation(order.begin(), order.end()));
  return false;
}

// A list that lacks `number`, and may have missed it before it came or after it had gone.
bool IsAmbiguous(const History& history, const MemberOperation& list, std::int64_t number) {
  if (std::ranges::find(list.listed, number, &ListedMember::number) != list.listed.end()) return false;
  const auto begins = [&](Kind kind) {
    return std::ranges::any_of(history, [&](const MemberOperation& operation) {
      return operation.kind == kind && operation.member == number &&
             (kind == Kind::kAdd ? list.call.start <= operation.call.latest()
                                 : operation.call.start <= list.call.end);
    });
  };
  return begins(Kind::kAdd) && begins(Kind::kRemove);
}

TEST(MemberList, AgreesWithEveryOrderOfRandomHistories) {
  std::mt19937 random(5);
  int legal = 0;
  int broken = 0;
  for (int round = 0; round < 1000; ++round) {
    const auto call = [&](std::int64_t process, bool certain) {
      const auto start = static_cast<std::int64_t>(random() % 12);
      if (!certain && random() % 4 == 0) return Unknown(process, start);
      return Ok(process, start, start + static_cast<std::int64_t>(random() % 6));
    };
    History history = {Add(call(1, false), 1), Add(call(2, false), 2), Remove(call(3, false), 1)};
    for (std::int64_t process = 4; process < 7; ++process) {
      std::vector<std::int64_t> numbers;
      for (const std::int64_t number : {1, 2}) {
        if (random() % 2 == 0) numbers.push_back(number);
      }
      history.push_back(List(call(process, true), numbers));
    }
    const bool right = HasOrder(history);
    const Analysis analysis = CheckMembers(history);
    legal += right ? 1 : 0;
    broken += analysis.valid() ? 0 : 1;
    if (analysis.valid() == right) continue;
    ASSERT_FALSE(right) << "round " << round;
    ASSERT_TRUE(std::ranges::any_of(history,
                                    [&](const MemberOperation& list) {
                                      return list.kind == Kind::kList &&
                                             (IsAmbiguous(history, list, 1) || IsAmbiguous(history, list, 2));
                                    }))
        << "round " << round;
  }
  EXPECT_GT(legal, 30);
  EXPECT_GT(broken, 500);
}

}  // namespace
}  // namespace cairn::jepsen::member_list_test
