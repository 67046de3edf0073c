#include "kv/auth/tokens.h"

#include <gtest/gtest.h>

namespace cairn::kv::auth {
namespace {

Tokens::Time AtSecond(int second) {
  return {.steady = std::chrono::steady_clock::time_point(std::chrono::seconds(second)), .wall = {}};
}

TEST(AuthTokens, ExpireWhenUnused) {
  Tokens tokens(std::chrono::seconds(10), std::nullopt);
  const std::string secret = *tokens.Issue({}, "", AtSecond(0));
  const std::string token = Tokens::SimpleToken(secret, 7);
  EXPECT_TRUE(tokens.MayBePending(token));
  tokens.AddLogin(7, Tokens::DigestOf(secret), {.user = "u", .login_revision = 2}, AtSecond(0));
  EXPECT_FALSE(tokens.MayBePending(token));
  for (const std::string& wrong :
       {secret, secret + ".", secret + ".8", token + "x", std::string(16, 'a') + ".7"})
    EXPECT_FALSE(tokens.Find(wrong, {}, AtSecond(0))) << wrong;
  EXPECT_TRUE(tokens.Find(token, {}, AtSecond(9)));
  EXPECT_TRUE(tokens.Find(token, {}, AtSecond(18)));
  EXPECT_FALSE(tokens.Find(token, {}, AtSecond(29)));
}

TEST(AuthTokens, TheLeastRecentlyUsedIsDroppedAtTheLimit) {
  Tokens tokens(std::chrono::seconds(10), std::nullopt);
  const std::string used(16, 'u');
  const std::string idle(16, 'i');
  tokens.AddLogin(1, Tokens::DigestOf(used), {}, AtSecond(0));
  tokens.AddLogin(2, Tokens::DigestOf(idle), {}, AtSecond(0));
  ASSERT_TRUE(tokens.Find(used + ".1", {}, AtSecond(0)));
  for (std::size_t index = 3; index <= Tokens::kCapacity + 1; ++index)
    tokens.AddLogin(index, std::to_string(index), {}, AtSecond(0));
  EXPECT_TRUE(tokens.Find(used + ".1", {}, AtSecond(0)));
  EXPECT_FALSE(tokens.Find(idle + ".2", {}, AtSecond(0)));
}

}  // namespace
}  // namespace cairn::kv::auth
