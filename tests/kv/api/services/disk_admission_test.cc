// Requests on a disk that is short of space.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <regex>
#include <string>

#include "cairn/session.grpc.pb.h"
#include "tests/kv/api/api_on_database.h"

namespace cairn::kv::api {
namespace {

using testing::StartsWith;

class DiskAdmission : public ApiOnDatabase {
 protected:
  static constexpr std::int64_t kLease = 5;
  static constexpr std::uint64_t kSomeKeys = 3000;  // The price of about a third of them.
  static constexpr const char* kNoSpace = "etcdserver: mvcc: database space exceeded";

  DiskAdmission() {
    GrantLease(kLease);
    for (int key = 100; key < 200; ++key)
      EXPECT_TRUE(Put(fmt::format("a/{}", key), "v", nullptr, kLease).ok());
    Measure(kSomeKeys);
  }

  void Measure(std::uint64_t spendable) {
    space_account_.Step({.spendable = spendable, .price_of_all = 1 << 30, .voters = {raft::NodeId{1}}});
  }

  static etcdserverpb::RequestOp DeletionOf(const std::string& key, const std::string& end) {
    etcdserverpb::RequestOp op;
    op.mutable_request_delete_range()->set_key(key);
    op.mutable_request_delete_range()->set_range_end(end);
    return op;
  }
  // With a `sequence`, in the session.
  grpc::Status DeleteAll(std::uint64_t sequence = 0) {
    grpc::ClientContext context;
    SetDeadline(context);
    if (sequence > 0) {
      context.AddMetadata("cairn-session", std::to_string(session_id_));
      context.AddMetadata("cairn-sequence", std::to_string(sequence));
    }
    return kv_->DeleteRange(&context, DeletionOf("a/", "a0").request_delete_range(), &deleted_);
  }
  grpc::Status Revoke() {
    etcdserverpb::LeaseRevokeRequest request;
    request.set_id(kLease);
    etcdserverpb::LeaseRevokeResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    return lease_->LeaseRevoke(&context, request, &response);
  }
  grpc::Status Commit(const etcdserverpb::TxnRequest& txn) {
    etcdserverpb::TxnResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    return kv_->Txn(&context, txn, &response);
  }
  std::int64_t OpenSession() {
    cairn::v1::OpenSessionResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    EXPECT_TRUE(session_->Open(&context, {}, &response).ok());
    return response.id();
  }

  // Runs the commands that `request` is rejected with until it succeeds. Returns how many it took.
  int FollowAdvice(const std::function<grpc::Status()>& request) {
    const std::regex advice(
        "`cairnctl --endpoints=[^ ]+ del --limit=([0-9]+) -- a/ a0 && "
        "cairnctl --endpoints=[^ ]+ compaction --physical --latest`");
    for (int commands = 0; commands < 100; ++commands) {
      const grpc::Status status = request();
      if (status.ok()) return commands;
      EXPECT_EQ(status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
      const std::string message = status.error_message();
      std::smatch match;
      if (!message.starts_with(kNoSpace) || !std::regex_search(message, match, advice)) break;
      Delete("a/", Range("a/", "a0").kvs(std::stoi(match[1])).key());
      Compact(Range("any", "").header().revision());
      for (int step = 0; step < 4; ++step) Measure(kSomeKeys);
    }
    return -1;
  }

  const std::unique_ptr<cairn::v1::Session::Stub> session_ = cairn::v1::Session::NewStub(channel_);
  const std::int64_t session_id_ = OpenSession();
  etcdserverpb::DeleteRangeResponse deleted_;
};

TEST_F(DiskAdmission, ADeletionThatFitsWorksAtOnce) {
  Measure(100 * kSomeKeys);
  EXPECT_EQ(FollowAdvice([this] { return DeleteAll(); }), 0);
  EXPECT_EQ(deleted_.deleted(), 100);
}

TEST_F(DiskAdmission, ARangeThatDoesNotFitGoesInTheAdvisedParts) {
  ASSERT_TRUE(Put("a", "before").ok() && Put("b", "after").ok());
  EXPECT_GT(FollowAdvice([this] { return DeleteAll(); }), 2);
  EXPECT_EQ(Range("a", "c").count(), 2);
}

TEST_F(DiskAdmission, TheAdviceNamesOnlyTheRequestsOwnBounds) {
  const auto advice = [this](const std::string& key, const std::string& end) {
    etcdserverpb::TxnRequest txn;
    *txn.add_success() = DeletionOf(key, end);
    return Commit(txn).error_message();
  };
  const std::string zero(1, '\0');
  EXPECT_THAT(advice(zero, zero), testing::HasSubstr(" --from-key '' && "));
  EXPECT_THAT(advice("-a b", zero), testing::HasSubstr(" --from-key -- '-a b' && "));
  EXPECT_THAT(advice("a" + zero, "b"), testing::HasSubstr("delete fewer keys at a time"));
  EXPECT_THAT(advice("a", std::string(5000, 'b')), testing::HasSubstr("delete fewer keys at a time"));
}

TEST_F(DiskAdmission, TheAdviceForALeaseCountsKeysThatFit) {
  const std::string message = Revoke().error_message();
  std::smatch match;
  ASSERT_TRUE(std::regex_search(message, match,
                                std::regex("`cairnctl --endpoints=[^ ]+ del --limit=([0-9]+) --lease=5 && ")))
      << message;
  const int keys = std::stoi(match[1]);
  EXPECT_GT(keys, 5);
  etcdserverpb::TxnRequest txn;
  for (int key = 100; key < 100 + keys; ++key) *txn.add_success() = DeletionOf(fmt::format("a/{}", key), "");
  EXPECT_TRUE(Commit(txn).ok());
}

TEST_F(DiskAdmission, ATransactionCostsItsMoreExpensiveBranch) {
  etcdserverpb::TxnRequest txn;
  *txn.add_success() = DeletionOf("a/100", "a/125");
  *txn.add_failure() = DeletionOf("a/125", "a/150");
  etcdserverpb::TxnRequest larger = txn;
  *larger.add_failure()->mutable_request_txn()->add_success() = DeletionOf("a/150", "a/175");
  EXPECT_THAT(Commit(larger).error_message(), StartsWith(kNoSpace));
  EXPECT_TRUE(Commit(txn).ok());
}

TEST_F(DiskAdmission, ARetryInASessionGetsItsFirstResultThoughItWouldNoLongerFit) {
  EXPECT_THAT(DeleteAll(1).error_message(), StartsWith(kNoSpace));
  Measure(100 * kSomeKeys);
  EXPECT_THAT(DeleteAll(1).error_message(), StartsWith("etcdserver: mvcc: database space exceeded"));
  EXPECT_EQ(KeysBelow("a").size(), 100U);
  ASSERT_TRUE(DeleteAll(2).ok());
  for (int key = 100; key < 150; ++key) ASSERT_TRUE(Put(fmt::format("a/{}", key), "again").ok());
  Measure(kSomeKeys);
  ASSERT_TRUE(DeleteAll(2).ok());
  EXPECT_EQ(deleted_.deleted(), 100);
  EXPECT_EQ(KeysBelow("a").size(), 50U);
}

TEST_F(DiskAdmission, APutInASessionLeavesItsValueOutOfTheLogWhileTheDisksAreLow) {
  etcdserverpb::PutRequest put;
  put.set_key("k");
  put.set_value(std::string(100'000, 'v'));
  const auto send = [&](int sequence) {
    grpc::ClientContext context;
    SetDeadline(context);
    context.AddMetadata("cairn-session", std::to_string(session_id_));
    context.AddMetadata("cairn-sequence", std::to_string(sequence));
    etcdserverpb::PutResponse response;
    return kv_->Put(&context, put, &response);
  };
  ASSERT_TRUE(send(1).ok());
  v1::ReportDisk report;
  report.set_member_id(database_->members()->config.voters.at(0).value());
  report.set_low(true);
  const raft::AwaitedStatus reported;
  group_->Propose(EncodeCommand(CommandKind::kReportDisk, report.SerializeAsString()),
                  [set = reported.Setter()](const auto& result) { set(result.status()); });
  ASSERT_TRUE(reported.Wait().ok());
  EXPECT_TRUE(send(1).ok()) << "a retry gets its first result";
  const std::size_t before = group_->proposed_bytes();
  EXPECT_EQ(send(2).error_message(), kNoSpace);
  EXPECT_LT(group_->proposed_bytes() - before, 100U);
}

TEST_F(DiskAdmission, APipelineGoesOnInOrderAfterADeletionThatDoesNotFit) {
  cairn::v1::PipelineRequest request;
  request.set_session(session_id_);
  request.set_first(1);
  request.add_commands()->mutable_request_put()->set_key("b");
  *request.add_commands() = DeletionOf("a/", "a0");
  *request.add_commands() = DeletionOf("b", "");
  grpc::ClientContext context;
  SetDeadline(context);
  const auto stream = session_->Pipeline(&context);
  ASSERT_TRUE(stream->Write(request) && stream->WritesDone());
  std::vector<cairn::v1::PipelineAnswer> answers;
  for (cairn::v1::PipelineResponse response; stream->Read(&response);)
    answers.insert(answers.end(), response.answers().begin(), response.answers().end());
  EXPECT_TRUE(stream->Finish().ok());
  ASSERT_EQ(answers.size(), 3U);
  EXPECT_THAT(answers[1].message(), StartsWith(kNoSpace));
  EXPECT_EQ(answers[2].response().response_delete_range().deleted(), 1);
  EXPECT_EQ(KeysBelow("a").size(), 100U);
}

TEST_F(DiskAdmission, ABurstOfPutsWaitsForTheNextMeasurement) {
  ASSERT_TRUE(Put("large", std::string(1 << 20, 'v')).ok());
  const std::size_t proposals = group_->proposals();
  std::future<grpc::Status> next = std::async(std::launch::async, [this] { return Put("next", "v"); });
  EXPECT_EQ(next.wait_for(std::chrono::milliseconds(100)), std::future_status::timeout);
  EXPECT_EQ(group_->proposals(), proposals);
  Measure(kSomeKeys);
  EXPECT_TRUE(next.get().ok());
}

}  // namespace
}  // namespace cairn::kv::api
