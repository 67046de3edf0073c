// Sessions in the replicated state: a request that comes again takes effect once, whatever happened
// meanwhile.

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "kv/model/errors.h"
#include "kv/store/schema/session_rows.h"
#include "tests/kv/apply/member_under_test.h"

namespace cairn::kv::test {
namespace {

using etcdserverpb::PutRequest;
using etcdserverpb::PutResponse;

PutRequest PutOf(std::string key, std::string value) {
  PutRequest put;
  put.set_key(std::move(key));
  put.set_value(std::move(value));
  put.set_prev_kv(true);
  return put;
}

class Sessions : public testing::Test {
 protected:
  explicit Sessions(const DatabaseOptions& options = SmallOptions()) : member_(store_directory_, options) {}

  DecodedResult<PutResponse> Put(MemberUnderTest& member, std::uint64_t sequence, std::uint64_t acknowledged,
                                 const std::string& value = "v") {
    return member.DoInSession<PutResponse>({SessionId{7}, sequence, acknowledged}, CommandKind::kPut,
                                           PutOf("k", value));
  }
  DecodedResult<PutResponse> Put(std::uint64_t sequence, std::uint64_t acknowledged,
                                 const std::string& value = "v") {
    return Put(member_, sequence, acknowledged, value);
  }
  static std::int64_t VersionOf(MemberUnderTest& member) { return member.Get("k").body.kvs(0).version(); }
  const SessionState* Find(std::int64_t id) {
    return member_.database().leases().sessions->Find(SessionId{id});
  }

  // Counts the store's rows for sessions and their responses.
  int Rows() {
    const auto rows =
        store_directory_.current().NewCursor(Family::kSession, {.lower = "", .upper = std::nullopt}, nullptr);
    int count = 0;
    for (rows->Seek(""); rows->Valid(); rows->Next()) ++count;
    return count;
  }

  std::size_t BytesOfRows() {
    const auto rows =
        store_directory_.current().NewCursor(Family::kSession, {.lower = "", .upper = std::nullopt}, nullptr);
    std::size_t bytes = 0;
    for (rows->Seek(""); rows->Valid(); rows->Next()) bytes += rows->value().size();
    return bytes;
  }

  MemoryStoreDirectory store_directory_;
  MemberUnderTest member_;
};

// For what is said of a session's own rows: each batch is settled at once.
class DrainedSessions : public Sessions {
 protected:
  DrainedSessions() : Sessions(WithoutJournal()) {}

  static DatabaseOptions WithoutJournal() {
    DatabaseOptions options = SmallOptions();
    options.store.response_journal_bytes = 0;
    return options;
  }
};

TEST_F(Sessions, ARetryGetsTheCachedResponse) {
  const auto opened = member_.OpenSession(7, 60);
  ASSERT_TRUE(opened.ok()) << opened.status;
  EXPECT_EQ(opened.body.id(), 7);
  EXPECT_EQ(opened.body.ttl(), 60);
  Put(1, 0, "one");
  const auto first = Put(2, 0, "two");
  ASSERT_TRUE(first.ok()) << first.status;
  EXPECT_EQ(first.body.prev_kv().value(), "one");
  member_.Put("k", "somebody else's");
  const auto again = Put(2, 0, "two");
  EXPECT_EQ(again.status, first.status);
  EXPECT_EQ(again.revision, first.revision) << "the header says when it happened, not what is now";
  EXPECT_EQ(again.body.SerializeAsString(), first.body.SerializeAsString());
  EXPECT_EQ(member_.Get("k").body.kvs(0).value(), "somebody else's");
}

TEST_F(Sessions, CacheErrorsToo) {
  member_.OpenSession(7, 60);
  PutRequest put = PutOf("k", "v");
  put.set_lease(5);
  const SessionSequence place{.session = SessionId{7}, .sequence = 1};
  EXPECT_EQ(member_.DoInSession<PutResponse>(place, CommandKind::kPut, put).status, errors::LeaseNotFound());
  member_.Grant(5, 60);
  EXPECT_EQ(member_.DoInSession<PutResponse>(place, CommandKind::kPut, put).status, errors::LeaseNotFound())
      << "the client may have been told so the first time";
}

TEST_F(Sessions, RejectAcknowledgedSequenceNumbers) {
  member_.OpenSession(7, 60);
  Put(1, 0);
  Put(2, 0);
  Put(4, 2);
  EXPECT_EQ(Put(1, 0).status, errors::SequenceAcknowledged());
  EXPECT_EQ(Put(2, 2).status, errors::SequenceAcknowledged());
  EXPECT_EQ(VersionOf(member_), 3);
  EXPECT_TRUE(Put(3, 0).ok()) << "it had not come before, and nobody has given it up";
  EXPECT_EQ(Put(6, 6).status, errors::SequenceAcknowledged()) << "given up before it came";
  EXPECT_EQ(VersionOf(member_), 4);
  EXPECT_EQ(Find(7)->responses.size(), 2U);
}

TEST_F(Sessions, AnOrderedRequestRequiresItsPredecessor) {
  member_.OpenSession(7, 60);
  const auto put = [this](std::uint64_t sequence, const std::string& value) {
    return member_
        .DoInSession<PutResponse>({SessionId{7}, sequence, 0, true}, CommandKind::kPut, PutOf("k", value))
        .status;
  };
  EXPECT_EQ(put(2, "two"), errors::SequenceOutOfOrder());
  EXPECT_TRUE(put(1, "one").ok());
  EXPECT_TRUE(put(2, "two").ok());
  EXPECT_EQ(put(4, "four"), errors::SequenceOutOfOrder());
  EXPECT_TRUE(put(3, "three").ok());
  EXPECT_TRUE(put(4, "four").ok());
  EXPECT_TRUE(put(1, "one").ok()) << "remembered";
  EXPECT_EQ(member_.Get("k").body.kvs(0).value(), "four");
  EXPECT_EQ(VersionOf(member_), 4);
}

TEST_F(Sessions, AnUnknownSessionAppliesNothing) {
  EXPECT_EQ(Put(1, 0).status, errors::SessionNotFound());
  member_.OpenSession(7, 60);
  EXPECT_EQ(member_.OpenSession(7, 60).status, errors::SessionExists());
  EXPECT_TRUE(member_.CloseSession(7).ok());
  EXPECT_EQ(Put(1, 0).status, errors::SessionNotFound());
  EXPECT_EQ(member_.CloseSession(7).status, errors::SessionNotFound());
  EXPECT_EQ(member_.RenewSession(7).status, errors::SessionNotFound());
  EXPECT_EQ(member_.Get("k").body.count(), 0);
}

TEST_F(Sessions, MalformedCommandsAreNotFatal) {
  member_.OpenSession(7, 60);
  EXPECT_EQ(member_.OpenSession(0, 60).status.code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(member_.OpenSession(8, 0).status.code(), absl::StatusCode::kInvalidArgument);
  const Payload inner = EncodeInSession({SessionId{7}, 1, 0}, CommandKind::kPut, "");
  const Payload nested = EncodeInSession({SessionId{7}, 2, 0}, CommandKind::kInSession, inner.bytes());
  EXPECT_EQ(member_.Apply(nested)->status.code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(member_.Apply(EncodeCommand(CommandKind::kInSession, "\x07\x01"))->status.code(),
            absl::StatusCode::kInvalidArgument);
}

TEST_F(Sessions, ExpireUnlessUsed) {
  member_.SetTime(ClusterTime{1000});
  member_.OpenSession(7, 10);
  EXPECT_EQ(Find(7)->deadline, ClusterTime{11'000});
  member_.SetTime(ClusterTime{2000});
  Put(1, 0);
  EXPECT_EQ(Find(7)->deadline, ClusterTime{11'000}) << "not with every request";
  member_.SetTime(ClusterTime{4000});
  Put(1, 0);
  EXPECT_EQ(Find(7)->deadline, ClusterTime{14'000}) << "who asks again is alive, too";
  member_.SetTime(ClusterTime{13'999});
  member_.ExpireSessions({7});
  EXPECT_NE(Find(7), nullptr) << "proposed by a leader that had not seen the last request";
  member_.RenewSession(7);
  EXPECT_EQ(Find(7)->deadline, ClusterTime{23'999});
  member_.SetTime(ClusterTime{23'999});
  member_.ExpireSessions({7, 8});
  EXPECT_EQ(Find(7), nullptr);
  EXPECT_EQ(Put(1, 0).status, errors::SessionNotFound());
}

TEST_F(Sessions, RespectTheCacheBudget) {
  member_.OpenSession(7, 60);
  const std::string large(30'000, 'x');
  std::uint64_t sequence = 0;
  while (Put(sequence + 1, 0, large).ok()) ++sequence;
  EXPECT_EQ(Put(sequence + 1, 0, large).status, errors::SessionFull());
  EXPECT_EQ(VersionOf(member_), static_cast<std::int64_t>(sequence)) << "what is refused is not applied";
  EXPECT_LT(Find(7)->bytes, (1U << 20) + (33U << 10));
  EXPECT_TRUE(Put(1, 0).ok()) << "what is remembered is answered still";
  EXPECT_TRUE(Put(sequence + 1, 3, large).ok()) << "three have arrived";
}

TEST_F(Sessions, CacheOnlyTheOutcomeOfALargeResponse) {
  member_.OpenSession(7, 60);
  Put(1, 0, std::string(40'000, 'x'));
  const auto first = Put(2, 0);
  ASSERT_TRUE(first.ok());
  EXPECT_EQ(first.body.prev_kv().value().size(), 40'000U);
  const auto again = Put(2, 0);
  EXPECT_EQ(again.status.code(), absl::StatusCode::kUnavailable);
  EXPECT_TRUE(again.text().starts_with("etcdserver: the request took effect at revision 3, "))
      << again.text();
  EXPECT_EQ(VersionOf(member_), 2);
}

TEST_F(Sessions, CacheTheSameWithoutAWaitingClient) {
  MemoryStoreDirectory other_directory;
  MemberUnderTest follower(other_directory);
  member_.OpenSession(7, 60);
  follower.OpenSession(7, 60);
  // The previous values cross the size of the largest cached response.
  for (std::uint64_t sequence = 1; sequence < 40; ++sequence) {
    const Payload command =
        EncodeInSession({SessionId{7}, sequence, sequence - 1}, CommandKind::kPut,
                        PutOf("k", std::string(32'735 + sequence, 'x')).SerializeAsString());
    ASSERT_TRUE(member_.Apply(command)->status.ok());
    std::vector<raft::ApplyItem> items(1);
    items[0].entry = follower.NextEntry(raft::EntryKind::kCommand, command);
    ASSERT_TRUE(follower.machine().Apply(items).ok());
    ASSERT_EQ(follower.database().digest().value, member_.database().digest().value) << sequence;
  }
}

// One member sends the response from files, one has no space for it, and one has no waiting client.
TEST_F(Sessions, CacheTheSameWhateverSpaceAMemberHas) {
  ResponseMemory with_files(0);
  ResponseMemory without_files(0, /*file_bytes=*/0);
  const auto options_with = [](ResponseMemory* memory) {
    DatabaseOptions options = SmallOptions();
    options.max_session_response_bytes = 8'000'000;
    options.response_memory = memory;
    return options;
  };
  MemoryStoreDirectory homes[3];
  MemberUnderTest sender(homes[0], options_with(&with_files));
  MemberUnderTest cramped(homes[1], options_with(&without_files));
  MemberUnderTest follower(homes[2], options_with(nullptr));
  for (MemberUnderTest* member : {&sender, &cramped, &follower}) {
    member->OpenSession(7, 60);
    for (int i = 0; i < 10; ++i) member->Put("k" + std::to_string(i), std::string(1'000'000, 'x'));
  }
  struct Case {
    int keys;
    bool sorts_keys_by_value;
    std::string_view cached;
  };
  std::uint64_t sequence = 0;
  for (const Case& each :
       {Case{1, false, "too large to be remembered"}, Case{6, false, "too large to be remembered"},
        Case{10, false, "exceeds 8000000 bytes"}, Case{6, true, ""},
        Case{10, true, "exceeds 8000000 bytes"}}) {
    etcdserverpb::TxnRequest txn;
    *txn.add_success()->mutable_request_put() = PutOf("written", "v");
    etcdserverpb::RangeRequest& range = *txn.add_success()->mutable_request_range();
    range.set_key("k");
    range.set_range_end("l");
    range.set_max_create_revision(1 + each.keys);
    range.set_keys_only(each.sorts_keys_by_value);
    if (each.sorts_keys_by_value) range.set_sort_target(etcdserverpb::RangeRequest::VALUE);
    const Payload command =
        EncodeInSession({SessionId{7}, ++sequence, 0}, CommandKind::kTxn, txn.SerializeAsString());
    SCOPED_TRACE(sequence);
    const auto first = sender.DoCommand<etcdserverpb::TxnResponse>(command);
    ASSERT_TRUE(first.ok()) << first.text();
    EXPECT_EQ(first.body.responses(1).response_range().kvs_size(), each.keys);
    EXPECT_EQ(cramped.Apply(command)->status.ok(), each.sorts_keys_by_value);
    std::vector<raft::ApplyItem> items(1);
    items[0].entry = follower.NextEntry(raft::EntryKind::kCommand, command);
    ASSERT_TRUE(follower.machine().Apply(items).ok());
    for (MemberUnderTest* member : {&sender, &cramped, &follower}) {
      const auto again = member->DoCommand<etcdserverpb::TxnResponse>(command);
      EXPECT_EQ(again.ok(), each.cached.empty());
      EXPECT_NE(again.text().find(each.cached), std::string::npos) << again.text();
      EXPECT_EQ(member->database().digest().value, sender.database().digest().value);
    }
  }
}

TEST_F(Sessions, SurviveRestartsAndLeaveNothingBehind) {
  member_.OpenSession(7, 60);
  member_.OpenSession(8, 60);
  Put(1, 0, "one");
  Put(2, 0, "two");
  Put(3, 1, "three");
  const std::uint64_t digest = member_.database().digest().value;
  ASSERT_TRUE(member_.database().Close().ok());
  MemberUnderTest restarted(store_directory_);
  EXPECT_EQ(restarted.database().digest().value, digest);
  EXPECT_EQ(Put(restarted, 1, 0).status, errors::SequenceAcknowledged());
  EXPECT_EQ(Put(restarted, 2, 0).body.prev_kv().value(), "one");
  EXPECT_EQ(VersionOf(restarted), 3);
  restarted.CloseSession(7);
  restarted.CloseSession(8);
  EXPECT_EQ(Rows(), 0);
}

TEST_F(DrainedSessions, SequentialRequestsReuseOneRow) {
  member_.OpenSession(7, 60);
  for (std::uint64_t sequence = 1; sequence <= 100; ++sequence) Put(sequence, sequence - 1);
  EXPECT_EQ(Rows(), 2) << "the session and its last answer";
  for (std::uint64_t sequence = 101; sequence <= 110; ++sequence) Put(sequence, 100);
  EXPECT_EQ(Rows(), 11);
  Put(111, 110);
  ASSERT_TRUE(member_.database().Close().ok());
  MemberUnderTest restarted(store_directory_, WithoutJournal());
  EXPECT_EQ(Put(restarted, 110, 0).status, errors::SequenceAcknowledged()) << "its row is still there";
  EXPECT_TRUE(Put(restarted, 111, 0).ok());
  EXPECT_EQ(VersionOf(restarted), 111);
  for (std::uint64_t sequence = 112; sequence <= 130; ++sequence) Put(restarted, sequence, sequence - 1);
  EXPECT_EQ(Rows(), 11);
}

// Each batch has a large response, which the client acknowledges at once, and a small one that it never does.
TEST_F(DrainedSessions, BoundEvictedResponsesOnDisk) {
  member_.OpenSession(7, 60);
  const std::string value(std::size_t{8} << 10, 'v');
  constexpr std::uint64_t kFar = 1'000'000;
  for (std::uint64_t round = 1; round <= 100; ++round) {
    std::vector<raft::ApplyItem> items(2);
    const auto fill = [&](std::size_t at, std::uint64_t sequence, const PutRequest& put) {
      items[at].entry = member_.NextEntry(
          raft::EntryKind::kCommand,
          EncodeInSession({SessionId{7}, sequence, round - 1}, CommandKind::kPut, put.SerializeAsString()));
      items[at].entry.id.index = raft::Index{member_.applied().value() + at + 1};
    };
    fill(0, round, PutOf("k", value));
    fill(1, kFar + round, PutOf("small", "v"));
    ASSERT_TRUE(member_.machine().Apply(items).ok());
    ASSERT_LT(BytesOfRows(), std::size_t{64} << 10) << "round " << round;
  }
  ASSERT_TRUE(member_.database().Close().ok());
  MemberUnderTest restarted(store_directory_, WithoutJournal());
  EXPECT_EQ(Put(restarted, 99, 0).status, errors::SequenceAcknowledged());
  EXPECT_EQ(Put(restarted, 100, 0).body.prev_kv().value(), value);
  EXPECT_EQ(Put(restarted, kFar + 1, 0).body.prev_kv().version(), 0);
  EXPECT_EQ(Put(restarted, kFar + 50, 0).body.prev_kv().version(), 49);
  restarted.CloseSession(7);
  EXPECT_EQ(Rows(), 0);
}

TEST_F(Sessions, ReopeningInTheSameBatchStartsWithAnEmptyCache) {
  std::vector<raft::ApplyItem> items;
  const auto add = [&](Payload command) {
    raft::ApplyItem& item = items.emplace_back();
    item.entry = member_.NextEntry(raft::EntryKind::kCommand, std::move(command));
    item.entry.id.index = raft::Index{member_.applied().value() + items.size()};
  };
  v1::OpenSession open;
  open.set_id(7);
  open.set_ttl(60);
  v1::CloseSession close;
  close.set_id(7);
  const auto put = [](std::uint64_t sequence, const std::string& value) {
    return EncodeInSession({SessionId{7}, sequence, 0}, CommandKind::kPut,
                           PutOf("k", value).SerializeAsString());
  };
  add(EncodeCommand(CommandKind::kSessionOpen, open.SerializeAsString()));
  add(put(1, "one"));
  add(put(2, "two"));
  add(EncodeCommand(CommandKind::kSessionClose, close.SerializeAsString()));
  add(EncodeCommand(CommandKind::kSessionOpen, open.SerializeAsString()));
  add(put(1, "one, anew"));
  ASSERT_TRUE(member_.machine().Apply(items).ok());
  ASSERT_TRUE(member_.database().Close().ok());
  MemberUnderTest restarted(store_directory_);
  EXPECT_EQ(Put(restarted, 1, 0).body.prev_kv().value(), "two");
  EXPECT_EQ(Put(restarted, 2, 0).body.prev_kv().value(), "one, anew") << "never asked in this session";
}

}  // namespace
}  // namespace cairn::kv::test
