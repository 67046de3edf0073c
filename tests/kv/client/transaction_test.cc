#include "kv/client/transaction.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "tests/kv/client/queue_fixture.h"

namespace cairn::kv::client {
namespace {

struct TransactTest : testing::QueueFixture {
  static void Increment(Transaction& txn) {
    txn.Put("n", std::to_string(std::stoi(txn.Get("n").value_or("0")) + 1));
  }
  std::optional<std::string> ValueOf(const std::string& key) { return client.Get(key).value(); }
};

TEST_F(TransactTest, RunsAgainUntilNoKeyHasChanged) {
  int attempts = 0;
  const auto revision = Transact(client, {"n"},
                                 [&](Transaction& txn) {
                                   Increment(txn);
                                   if (++attempts <= 9) cluster.Put("n", std::to_string(10 * attempts));
                                 },
                                 {.timeout = std::chrono::minutes(1)});
  EXPECT_EQ(revision.value(), cluster.revision());
  EXPECT_EQ(attempts, 10);
  EXPECT_EQ(ValueOf("n"), "91");
}

TEST_F(TransactTest, AFetchedKeyCountsAsRead) {
  cluster.Put("pointer", "target");
  int attempts = 0;
  const auto copy = [&](Transaction& txn) -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<std::string> value, txn.Fetch(txn.Get("pointer").value()));
    txn.Put("copy", value.value_or("none"));
    if (++attempts == 1) cluster.Put("target", "new");
    return absl::OkStatus();
  };
  ASSERT_TRUE(Transact(client, {"pointer"}, copy).ok());
  EXPECT_EQ(ValueOf("copy"), "new");
}

TEST_F(TransactTest, ReadsItsOwnWrites) {
  cluster.Put("gone", "v");
  ASSERT_TRUE(Transact(client, {"n", "gone"}, [](Transaction& txn) {
                Increment(txn);
                Increment(txn);
                txn.Delete("gone");
                EXPECT_EQ(txn.Get("gone"), std::nullopt);
              }).ok());
  EXPECT_EQ(ValueOf("n"), "2");
  EXPECT_EQ(ValueOf("gone"), std::nullopt);
}

TEST_F(TransactTest, WritesNothingAfterAnErrorAnUnnamedKeyOrAFailedCondition) {
  const auto gives_up = [](Transaction& txn) {
    Increment(txn);
    return absl::AbortedError("no");
  };
  const auto unfenced = [](Transaction& txn) {
    Increment(txn);
    txn.Require(ModifiedAt("lock", 7));
  };
  EXPECT_TRUE(absl::IsAborted(Transact(client, {"n"}, gives_up).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Transact(client, {"m"}, Increment).status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(Transact(client, {"n"}, unfenced).status()));
  EXPECT_EQ(cluster.revision(), 1);
}

TEST_F(TransactTest, DoesNotRepeatACommitWhoseOutcomeIsUnknown) {
  const auto result = Transact(client, {"n"}, [&](Transaction& txn) {
    Increment(txn);
    cluster.LoseTransactionResponses(1);
  });
  EXPECT_EQ(OutcomeOf(result.status()), Outcome::kUnknown);
  EXPECT_EQ(ValueOf("n"), "1");
}

TEST_F(TransactTest, GivesUpAtItsTimeoutWithoutAWrite) {
  const auto always_late = [&](Transaction& txn) {
    Increment(txn);
    cluster.Put("n", "0");
  };
  const absl::Status status = Transact(client, {"n"}, always_late, kShortCall).status();
  EXPECT_FALSE(status.ok());
  EXPECT_EQ(ValueOf("n"), "0");
}

TEST_F(TransactTest, TheThreadsOfAClientTakeTurns) {
  std::atomic<int> attempts = 0;
  const auto count = [&](Transaction& txn) {
    ++attempts;
    Increment(txn);
  };
  {
    std::vector<std::jthread> threads;
    for (int i = 0; i < 8; ++i) {
      threads.emplace_back([&] {
        for (int j = 0; j < 10; ++j)
          EXPECT_TRUE(Transact(client, {"n"}, count, {.timeout = std::chrono::minutes(1)}).ok());
      });
    }
  }
  EXPECT_EQ(ValueOf("n"), "80");
  EXPECT_LE(attempts, 2 * 80) << "one before its turn, and one in it";
}

}  // namespace
}  // namespace cairn::kv::client
