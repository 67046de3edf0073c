#include "kv/api/rpc/paced_mail.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

namespace cairn::kv::api {
namespace {

struct Letter final : Mail {
  void OnMail() override { ++deliveries; }
  int deliveries = 0;
};

TEST(PacedMail, DeliversAPortionAtOnceAndTheRestInOrderWithTheNextOnes) {
  std::vector<Letter> letters(2 * PacedMail::kPortion + 1);
  const auto delivered = [&] {
    const auto once = [](const Letter& letter) { return letter.deliveries == 1; };
    return static_cast<std::size_t>(std::ranges::find_if_not(letters, once) - letters.begin());
  };
  PacedMail mail;
  for (Letter& letter : letters) mail.Deliver(letter);
  EXPECT_EQ(delivered(), PacedMail::kPortion);
  mail.BeginPortion();
  EXPECT_EQ(delivered(), 2 * PacedMail::kPortion);
  EXPECT_FALSE(mail.empty());
  mail.BeginPortion();
  EXPECT_EQ(delivered(), letters.size());
  EXPECT_TRUE(mail.empty());
}

}  // namespace
}  // namespace cairn::kv::api
