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

TEST(AuthTokens, AStreamOutlivesTheTtlOfItsTokenButNotALogout) {
  Tokens tokens(std::chrono::seconds(10), std::nullopt);
  const std::string secret(16, 's');
  const std::string other(16, 'o');
  tokens.AddLogin(1, Tokens::DigestOf(secret), {}, AtSecond(0));
  const Tokens::LogoutFlag ended = tokens.WatchLogout(secret + ".1");
  tokens.AddLogin(2, Tokens::DigestOf(other), {}, AtSecond(60));  // Drops the expired token.
  const Tokens::LogoutFlag other_ended = tokens.WatchLogout(other + ".2");
  EXPECT_FALSE(*ended);
  tokens.End(Tokens::DigestOf(secret));
  EXPECT_TRUE(*ended);
  EXPECT_TRUE(*tokens.WatchLogout(secret + ".1")) << "the logout came between the check and this call";
  EXPECT_FALSE(*other_ended);
  tokens.EndAll();
  EXPECT_TRUE(*other_ended);
  EXPECT_EQ(tokens.watched_logouts(), 2U);
}

}  // namespace
}  // namespace cairn::kv::auth
