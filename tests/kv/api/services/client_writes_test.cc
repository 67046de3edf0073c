// The C++ client against the real store: a retry after a lost response takes effect once.

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "cairn/command.pb.h"
#include "kv/client/client.h"
#include "kv/model/command.h"
#include "tests/kv/api/api_on_database.h"

namespace cairn::kv::api {
namespace {

class ClientWrites : public ApiOnDatabase {
 protected:
  client::Client client_{
      {client::ParseEndpoint("127.0.0.1:" + std::to_string(server_->ports().at(0))).value()}};

  static etcdserverpb::PutRequest PutOf(const std::string& value) {
    etcdserverpb::PutRequest request;
    request.set_key("k");
    request.set_value(value);
    request.set_prev_kv(true);
    return request;
  }
  // As if they had long been idle. Call on the group's thread, or while that thread is idle.
  void EndSessions() {
    time_ms_ += 100'000;
    v1::ExpireLeases expire;
    const auto sessions = database_->leases().sessions;
    for (const SessionId id : sessions->DueBy(ClusterTime{time_ms_}, sessions->size())) {
      expire.add_sessions(id.value());
    }
    EXPECT_EQ(expire.sessions_size(), 1);
    EXPECT_TRUE(Apply(EncodeCommand(CommandKind::kLeaseExpire, expire.SerializeAsString())).ok());
  }
  std::int64_t Version() { return Range("k", "").kvs(0).version(); }
};

TEST_F(ClientWrites, TakeEffectOnceThoughTheirResponsesAreLost) {
  ASSERT_TRUE(client_.kv().Put(PutOf("one")).ok());
  responses_to_lose_ = 3;
  const auto put = client_.kv().Put(PutOf("two"));
  ASSERT_TRUE(put.ok()) << put.status();
  EXPECT_EQ(responses_to_lose_, 0);
  EXPECT_EQ(put->prev_kv().value(), "one") << "the first attempt's answer";
  EXPECT_EQ(Version(), 2);
}

TEST_F(ClientWrites, ContinueInANewSessionAfterExpiry) {
  ASSERT_TRUE(client_.kv().Put(PutOf("one")).ok());
  EndSessions();
  ASSERT_TRUE(client_.kv().Put(PutOf("two")).ok());
  EXPECT_EQ(Version(), 2);
}

// As another session would not know the request, it is not sent in one.
TEST_F(ClientWrites, ReportAnUnknownOutcomeIfTheSessionEnds) {
  ASSERT_TRUE(client_.kv().Put(PutOf("one")).ok());
  responses_to_lose_ = 1;
  after_loss_ = [this] { EndSessions(); };
  const absl::Status status = client_.kv().Put(PutOf("two")).status();
  EXPECT_TRUE(absl::IsNotFound(status)) << status;
  EXPECT_EQ(client::OutcomeOf(status), client::Outcome::kUnknown);
  EXPECT_EQ(Version(), 2);
}

TEST_F(ClientWrites, ARepeatableTransactionUsesTheSessionToo) {
  ASSERT_TRUE(client_.kv().Put(PutOf("one")).ok());
  etcdserverpb::TxnRequest txn;
  etcdserverpb::Compare& unchanged = *txn.add_compare();
  unchanged.set_key("k");
  unchanged.set_version(1);
  *txn.add_success()->mutable_request_put() = PutOf("two");
  responses_to_lose_ = 1;
  const auto done = client_.kv().RepeatableTxn(txn);
  ASSERT_TRUE(done.ok()) << done.status();
  EXPECT_TRUE(done->succeeded()) << "the first attempt's answer";
}

TEST_F(ClientWrites, AGrantWhoseResponseIsLostMakesOneLease) {
  ASSERT_TRUE(client_.lease().Grant(std::chrono::seconds(60)).ok());  // It has a session now.
  responses_to_lose_ = 1;
  ASSERT_TRUE(client_.lease().Grant(std::chrono::seconds(60)).ok());
  EXPECT_EQ(database_->leases().leases->size(), 2U);
}

}  // namespace
}  // namespace cairn::kv::api
