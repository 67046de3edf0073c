// The API on the real store, state machine and watch hub, in memory: that the parts fit. What each of them
// promises is tested where it lives.
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "etcd/rpc.grpc.pb.h"
#include "tests/kv/api/api_on_database.h"

namespace cairn::kv::api {
namespace {

TEST_F(ApiOnDatabase, PutGetTxnDeleteAndCompact) {
  EXPECT_EQ(Range("k", "").header().revision(), 1);
  etcdserverpb::PutResponse put;
  ASSERT_TRUE(Put("k", "1", &put).ok());
  EXPECT_FALSE(put.has_prev_kv());
  ASSERT_TRUE(Put("k", "2", &put).ok());
  EXPECT_EQ(put.prev_kv().value(), "1");
  EXPECT_EQ(put.header().revision(), 3);

  etcdserverpb::TxnRequest txn;
  etcdserverpb::Compare& compare = *txn.add_compare();
  compare.set_key("k");
  compare.set_target(etcdserverpb::Compare::VERSION);
  compare.set_version(2);
  txn.add_success()->mutable_request_put()->set_key("j");
  txn.add_success()->mutable_request_range()->set_key("j");
  etcdserverpb::TxnResponse responded;
  grpc::ClientContext txn_context;
  ASSERT_TRUE(kv_->Txn(&txn_context, txn, &responded).ok());
  EXPECT_TRUE(responded.succeeded());
  EXPECT_EQ(responded.header().member_id(), 1U);
  EXPECT_EQ(responded.responses(1).response_range().count(), 1);

  EXPECT_EQ(Range("a", "z").count(), 2);
  EXPECT_EQ(Range("k", "", 2).kvs(0).value(), "1");

  etcdserverpb::CompactionRequest compact;
  compact.set_revision(4);
  compact.set_physical(true);
  etcdserverpb::CompactionResponse compacted;
  grpc::ClientContext compact_context;
  ASSERT_TRUE(kv_->Compact(&compact_context, compact, &compacted).ok());
  EXPECT_EQ(compacted.header().revision(), 4);
  grpc::ClientContext again;
  EXPECT_EQ(kv_->Compact(&again, compact, &compacted).error_message(),
            "etcdserver: mvcc: required revision has been compacted");

  etcdserverpb::DeleteRangeRequest all;
  all.set_key(std::string(1, '\0'));
  all.set_range_end(std::string(1, '\0'));
  etcdserverpb::DeleteRangeResponse deleted;
  grpc::ClientContext delete_context;
  ASSERT_TRUE(kv_->DeleteRange(&delete_context, all, &deleted).ok());
  EXPECT_EQ(deleted.deleted(), 2);
  EXPECT_EQ(Range("a", "z").count(), 0);
}

TEST_F(ApiOnDatabase, StreamedRangesAreTheSameAsWhole) {
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(Put("k" + std::to_string(i), std::string(200'000, 'v')).ok());
  etcdserverpb::RangeRequest request;
  request.set_key("k");
  request.set_range_end("l");
  request.set_limit(15);
  grpc::ClientContext context;
  const auto stream = kv_->RangeStream(&context, request);
  etcdserverpb::RangeResponse merged;
  etcdserverpb::RangeStreamResponse chunk;
  int chunks = 0;
  while (stream->Read(&chunk)) {
    merged.MergeFrom(chunk.range_response());
    ++chunks;
  }
  ASSERT_TRUE(stream->Finish().ok());
  EXPECT_GE(chunks, 3);
  etcdserverpb::RangeResponse whole;
  grpc::ClientContext whole_context;
  ASSERT_TRUE(kv_->Range(&whole_context, request, &whole).ok());
  EXPECT_EQ(merged.SerializeAsString(), whole.SerializeAsString());
  EXPECT_TRUE(whole.more());
}

TEST_F(ApiOnDatabase, WatchReplaysAndFollows) {
  ASSERT_TRUE(Put("k", "1").ok());
  const auto stub = etcdserverpb::Watch::NewStub(channel_);
  grpc::ClientContext context;
  const auto stream = stub->Watch(&context);
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("k");
  request.mutable_create_request()->set_start_revision(2);
  ASSERT_TRUE(stream->Write(request));
  ASSERT_TRUE(stream->WritesDone());
  etcdserverpb::WatchResponse response;
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_TRUE(response.created());
  EXPECT_EQ(response.header().cluster_id(), 9U);
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_EQ(response.events(0).kv().value(), "1");
  ASSERT_TRUE(Put("other", "x").ok());
  ASSERT_TRUE(Put("k", "2").ok());
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_EQ(response.events(0).kv().value(), "2");
  EXPECT_EQ(response.header().revision(), 4);
}

}  // namespace
}  // namespace cairn::kv::api
