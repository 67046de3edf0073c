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

TEST(AuthPassword, AResultIsRememberedForOneAccountAndPassword) {
  CheckedPasswords checked;
  checked.Add(checked.DigestOf("bc", "a"), true);
  checked.Add(checked.DigestOf("old", "a"), false);
  EXPECT_EQ(checked.Find(checked.DigestOf("bc", "a")), true);
  EXPECT_EQ(checked.Find(checked.DigestOf("old", "a")), false);
  EXPECT_EQ(checked.Find(checked.DigestOf("c", "ab")), std::nullopt);
  EXPECT_EQ(checked.Find(checked.DigestOf("bc", "b")), std::nullopt);
  EXPECT_EQ(checked.Find(checked.DigestOf("b", "a")), std::nullopt);
}

TEST(AuthPassword, GuessesDisplaceNoMatch) {
  CheckedPasswords checked;
  checked.Add("right", true);
  for (int guess = 0; guess < 50'000; ++guess) checked.Add(std::to_string(guess), false);
  EXPECT_EQ(checked.Find("right"), true);
}

}  // namespace
}  // namespace cairn::kv::auth
