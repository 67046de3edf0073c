#include "kv/auth/password.h"

#include <gtest/gtest.h>

namespace cairn::kv::auth {
namespace {

TEST(AuthPassword, EveryFormThatGoReadsMatches) {
  const std::string password = "caf\xe9\xff\xff\xa3";
  const std::string tail = HashPassword(password, 4)->substr(4);
  for (const std::string& hash :
       {"$2a$" + tail, "$2b$" + tail, "$2x$" + tail, "$2y$" + tail, "$2$" + tail, "$2y$" + tail + "\n"}) {
    EXPECT_EQ(CostOfHash(hash), 4) << hash;
    EXPECT_TRUE(PasswordMatches(password, hash)) << hash;
    EXPECT_FALSE(PasswordMatches("caf", hash)) << hash;
  }
}

TEST(AuthPassword, NothingMatchesWhatGoCannotRead) {
  const std::string good = *HashPassword("", 4);
  for (const std::string& hash :
       {std::string(), std::string("!"), good.substr(0, 59), " " + good, "$2b$03" + good.substr(6),
        "$2b$32" + good.substr(6), "$3b" + good.substr(3)}) {
    EXPECT_EQ(CostOfHash(hash), std::nullopt) << hash;
    EXPECT_FALSE(PasswordMatches("", hash)) << hash;
  }
}

TEST(AuthPassword, AMatchIsRememberedForOneHashAndPassword) {
  MatchedPasswords matched;
  matched.Add(matched.DigestOf("bc", "a"));
  EXPECT_TRUE(matched.Contains(matched.DigestOf("bc", "a")));
  EXPECT_FALSE(matched.Contains(matched.DigestOf("c", "ab")));
  EXPECT_FALSE(matched.Contains(matched.DigestOf("bc", "b")));
  EXPECT_FALSE(matched.Contains(matched.DigestOf("b", "a")));
}

}  // namespace
}  // namespace cairn::kv::auth
