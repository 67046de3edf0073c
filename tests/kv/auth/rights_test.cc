#include "kv/auth/rights.h"

#include <gtest/gtest.h>

#include <set>

#include "raft/base/rng.h"

namespace cairn::kv::auth {
namespace {

bool AnyPermissionCovers(const State& state, Access access, const std::string& key) {
  return std::ranges::any_of(state.roles.all(), [&](const auto& role) {
    return std::ranges::any_of(role->permissions, [&](const Permission& one) {
      return (one.access == access || one.access == Access::kReadWrite) &&
             KeyRange::FromRequest(one.key, one.range_end).Contains(key);
    });
  });
}

TEST(AuthRights, AgreeWithACheckOfEveryKey) {
  // Every bound that is drawn, and the key right after it.
  std::vector<std::string> keys;
  for (const char letter : std::string_view("abcdef"))
    keys.insert(keys.end(), {std::string{letter}, std::string{letter, '\0'}});
  Rng rng(1);
  const auto draw_key = [&] { return keys[2 * rng.Below(keys.size() / 2)]; };
  const auto draw_end = [&] { return rng.Chance(1, 3) ? std::string(rng.Below(2), '\0') : draw_key(); };
  for (int round = 0; round < 5000; ++round) {
    State state{.enabled = true};
    state.users.Put({.name = "u", .roles = {"1", "2", "3"}});
    const auto draw = [&] { return Permission{static_cast<Access>(rng.Below(3)), draw_key(), draw_end()}; };
    for (const char* name : {"1", "2", "3"}) state.roles.Put(Role(name, {draw(), draw()}));
    const Rights rights = *Rights::Of(state, {.user = "u"});
    const auto access = static_cast<Access>(rng.Below(2));
    const auto covered = [&](const std::string& key) { return AnyPermissionCovers(state, access, key); };

    const Permission asked = draw();
    const KeyRange range = KeyRange::FromRequest(asked.key, asked.range_end);
    const bool expected = covered(asked.key) && std::ranges::all_of(keys, [&](const std::string& key) {
                            return !range.Contains(key) || covered(key);
                          });
    ASSERT_EQ(rights.Allows(access, asked.key, asked.range_end), expected) << round;

    const std::set<std::string, std::less<>> leased = {draw_key(), draw_key(), keys[rng.Below(keys.size())]};
    const auto seek = [&](std::string_view from) -> absl::StatusOr<std::optional<std::string>> {
      const auto found = leased.lower_bound(from);
      return found == leased.end() ? std::nullopt : std::optional(*found);
    };
    ASSERT_EQ(*rights.AllowsAll(access, seek), std::ranges::all_of(leased, covered)) << round;
  }
}

}  // namespace
}  // namespace cairn::kv::auth
