#include "jepsen/checker/bank.h"

#include <gtest/gtest.h>

#include "tests/jepsen/checker/analysis_matchers.h"

namespace cairn::jepsen::bank_test {
namespace {

using History = std::vector<BankOperation>;
using Kind = BankOperation::Kind;

BankOperation Open() {
  return {.call = Ok(0, 0, 1, 2),
          .kind = Kind::kOpen,
          .seen = {{.account = 0, .amount = 10}, {.account = 1, .amount = 10}}};
}
BankOperation Transfer(Call call, std::int64_t number, std::int64_t amount, std::vector<Balance> seen) {
  return {call, Kind::kTransfer, number, 0, 1, amount, std::move(seen)};
}
BankOperation Read(Call call, std::vector<Balance> seen) {
  return {.call = call, .kind = Kind::kRead, .seen = std::move(seen)};
}

// Account 0 and account 1, as transfer `number` left them at `revision`.
std::vector<Balance> Both(std::int64_t zero, std::int64_t one, std::int64_t number, std::int64_t revision) {
  return {{0, zero, number, revision}, {1, one, number, revision}};
}

History TwoTransfers() {
  return {Open(), Transfer(Ok(1, 10, 20, 3), 1, 4, Both(10, 10, 0, 2)),
          Read(Ok(3, 15, 25, 3), Both(6, 14, 1, 3)), Transfer(Ok(2, 20, 30, 4), 2, 1, Both(6, 14, 1, 3)),
          Read(Ok(3, 30, 40, 4), Both(5, 15, 2, 4))};
}

TEST(Bank, SequentialTransfersAreValid) { EXPECT_THAT(CheckBank(TwoTransfers()), IsLegal()); }

TEST(Bank, ATransferOfUnknownOutcomeMayShowOrNot) {
  History history = {Open(), Transfer(Unknown(1, 10), 1, 4, Both(10, 10, 0, 2)),
                     Read(Ok(3, 30, 40, 2), Both(10, 10, 0, 2))};
  EXPECT_THAT(CheckBank(history), IsLegal());
  history.push_back(Read(Ok(3, 50, 60, 3), Both(6, 14, 1, 3)));
  EXPECT_THAT(CheckBank(history), IsLegal());
  history.push_back(Read(Ok(3, 70, 80, 3), Both(10, 10, 0, 2)));
  EXPECT_THAT(CheckBank(history), Breaks("G-single-realtime", "had ended when"));
}

TEST(Bank, TheTotalIsConstant) {
  EXPECT_THAT(CheckBank(History{Open(), Transfer(Ok(1, 10, 20, 3), 1, 4, Both(10, 10, 0, 2)),
                                Read(Ok(3, 15, 25, 3), {{0, 6, 1, 3}, {1, 10, 0, 2}})}),
              testing::Truly([](const Analysis& analysis) {
                return analysis.counts().contains("total") && analysis.counts().contains("G-single");
              }));
}

TEST(Bank, FindsANegativeBalance) {
  EXPECT_THAT(CheckBank(History{Open(), Transfer(Ok(1, 10, 20, 3), 1, 14, Both(10, 10, 0, 2)),
                                Read(Ok(3, 15, 25, 3), Both(-4, 24, 1, 3))}),
              Breaks("below zero", "account 0 has -4"));
}

TEST(Bank, ABalanceMatchesItsTransfer) {
  History history = TwoTransfers();
  history.back().seen = Both(4, 16, 2, 4);
  EXPECT_THAT(CheckBank(history), Breaks("balance", "transfer 2 left 5 in account 0, where 4 was seen"));
}

TEST(Bank, FindsALostUpdate) {
  EXPECT_THAT(CheckBank(History{Open(), Transfer(Ok(1, 10, 20, 3), 1, 4, Both(10, 10, 0, 2)),
                                Transfer(Ok(2, 10, 20, 4), 2, 1, Both(10, 10, 0, 2))}),
              Breaks("G-single", "did not see what"));
}

TEST(Bank, FindsAStaleRead) {
  History history = TwoTransfers();
  history.back().seen = Both(6, 14, 1, 3);
  EXPECT_THAT(CheckBank(history), IsLegal());  // It overlaps with the second transfer.
  history.back().call.start = 31;
  EXPECT_THAT(CheckBank(history), Breaks("G-single-realtime", "had ended when"));
}

TEST(Bank, RejectedAndUnknownTransfersDoNotShow) {
  EXPECT_THAT(CheckBank(History{Open(), Transfer(Failed(1, 10, 20), 1, 4, Both(10, 10, 0, 2)),
                                Read(Ok(3, 15, 25, 3), Both(6, 14, 1, 3))}),
              Breaks("G1a", "transfer 1 failed"));
  EXPECT_THAT(CheckBank(History{Open(), Read(Ok(3, 15, 25, 3), Both(10, 10, 7, 3))}),
              Breaks("unknown transfer", "transfer 7 was never invoked"));
}

TEST(Bank, RevisionsMatchTheWriteResponses) {
  History history = TwoTransfers();
  history.back().seen = Both(5, 15, 2, 5);
  EXPECT_THAT(CheckBank(history),
              Breaks("revision", "account 0 was changed by transfer 2 at revision 4 and not at 5"));
}

}  // namespace
}  // namespace cairn::jepsen::bank_test
