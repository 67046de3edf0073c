#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "health/health.grpc.pb.h"
#include "tests/kv/api/limits_test_base.h"

namespace cairn::kv::api {
namespace {

TEST_F(Limits, AResponseAboveTheBoundIsRejected) {
  options_.max_response_bytes = 1 << 20;
  Start();
  store_.SetBigValue(2 << 20);
  EXPECT_EQ(Get("k").error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
}

TEST_F(Limits, ALargeResponseArrivesWhole) {
  Start();
  store_.SetBigValue(64 << 20);
  etcdserverpb::RangeResponse response;
  ASSERT_TRUE(Get("k", &response).ok());
  EXPECT_EQ(response.kvs(0).value().size(), std::size_t{64} << 20);
}

// A client that asks for much and reads nothing holds no memory beyond the budget, and delays no other
// client.
TEST_F(Limits, LargeResponsesInFlightAreBounded) {
  options_.max_response_bytes_in_flight = 8 << 20;
  Start();
  store_.SetBigValue(16 << 20);
  {
    RawClient slow(port_);
    slow.Send(Http2Call("/etcdserverpb.KV/Range", RangeOfAll().SerializeAsString()));
    AwaitMetric("cairn_spill_bytes 167772");
    etcdserverpb::RangeResponse response;
    ASSERT_TRUE(Get("k", &response).ok());
    EXPECT_TRUE(response.kvs(0).value() == std::string(16 << 20, 'v'));
    EXPECT_TRUE(Put("k", "v").ok());
  }
  AwaitMetric("cairn_spill_bytes 0");  // Its connection is closed: what it held is given back.
  AwaitMetric("cairn_response_bytes_in_flight 0");
}

TEST_F(Limits, WithoutDiskSpaceAReadWaitsForOtherResponses) {
  options_.max_response_bytes_in_flight = 8 << 20;
  options_.max_spill_bytes = 0;
  Start();
  store_.SetBigValue(6 << 20);
  std::thread reader;
  {
    RawClient slow(port_);
    slow.Send(Http2Call("/etcdserverpb.KV/Range", RangeOfAll().SerializeAsString()));
    AwaitMetric("cairn_response_bytes_in_flight 62914");
    reader = Reader(ReadsOfManyKeys().front());
    AwaitShortage();
  }
  reader.join();
}

TEST_F(Limits, AResponseThatFitsNowhereIsRejectedWithTheCause) {
  options_.max_response_bytes_in_flight = 8 << 20;
  options_.max_spill_bytes = 0;
  Start();
  store_.SetBigValue(16 << 20);
  grpc::ClientContext context;
  SetDeadline(context);
  const grpc::Status status = ReadsOfManyKeys().front()(context);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_NE(status.error_message().find("neither in memory nor on disk"), std::string::npos);
  AwaitMetric("cairn_response_bytes_in_flight 0");
}

TEST_F(Limits, AResponseCountsWhileItIsMade) {
  Start();
  std::vector<Read> reads = ReadsOfManyKeys();
  reads.pop_back();  // A streamed one is made chunk by chunk.
  store_.SetBigValue(16 << 20);
  for (const Read& read : reads) {
    store_.HoldReads(1'000'000);
    std::thread reader = Reader(read);
    store_.AwaitHeldReads(1);
    AwaitMetric("cairn_response_bytes_in_flight 167772");
    store_.ReleaseReads();
    reader.join();
    AwaitMetric("cairn_response_bytes_in_flight 0");
  }
}

TEST_F(Limits, WhileTheMemoryIsFullChunksGoToFiles) {
  options_.max_response_bytes_in_flight = 8 << 20;
  Start();
  store_.SetBigValue(16 << 20);
  {
    RawClient slow(port_);
    slow.Send(Http2Call("/etcdserverpb.KV/RangeStream", RangeOf("k")));
    AwaitMetric("cairn_response_bytes_in_flight 167772");
    RawClient second(port_);
    second.Send(Http2Call("/etcdserverpb.KV/RangeStream", RangeOf("k")));
    AwaitMetric("cairn_spill_bytes 167772");
    EXPECT_TRUE(Stream(RangeOfAll()).status.ok());
  }
  AwaitMetric("cairn_response_bytes_in_flight 0");
  AwaitMetric("cairn_spill_bytes 0");
}

// A job on the worker may end before its chunk is full.
TEST_F(Limits, WhatAStreamedRangeHasCollectedCountsAsAChunk) {
  options_.max_response_bytes_in_flight = 1 << 20;
  Start();
  store_.collected = 1;
  store_.HoldReads(1'000'000);
  std::thread reader = Reader(ReadsOfManyKeys().back());
  store_.AwaitHeldReads(1);
  AwaitMetric("cairn_response_bytes_in_flight 1048576");
  store_.ReleaseReads();
  reader.join();  // It proceeds although the budget is exhausted, because it holds that budget itself.
  AwaitMetric("cairn_response_bytes_in_flight 0");
}

// For a client that does not read, the server holds one chunk of the response and no thread.
TEST_F(Limits, AStreamedRangeIsReadNoFasterThanItIsTaken) {
  Start();
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(Put("k" + std::to_string(10 + i), std::string(500'000, 'v')).ok());
  {
    RawClient slow(port_);
    slow.Send(Http2Call("/etcdserverpb.KV/RangeStream", RangeOfAll().SerializeAsString()));
    AwaitMetric("cairn_response_bytes_in_flight 10000");
    const StreamedRange other = Stream(RangeOfAll());
    EXPECT_TRUE(other.status.ok()) << other.status.error_message();
    EXPECT_EQ(other.body.kvs_size(), 40);
    EXPECT_EQ(store_.pieces, 1 + other.chunks);
    AwaitMetric("cairn_response_bytes_in_flight 10000");
    store_.AwaitCursors(1);
  }
  AwaitMetric("cairn_response_bytes_in_flight 0");
  store_.AwaitCursors(0);
}

TEST_F(Limits, AStartedStreamedRangeWaitsForBudget) {
  options_.max_spill_bytes = 0;
  options_.max_response_bytes_in_flight = 8 << 20;
  Start();
  for (int i = 0; i < 80; ++i) ASSERT_TRUE(Put("k" + std::to_string(10 + i), std::string(400'000, 'v')).ok());
  grpc::ClientContext context;
  SetDeadline(context);
  const auto stream = kv_->RangeStream(&context, RangeOfAll());
  etcdserverpb::RangeStreamResponse response;
  ASSERT_TRUE(stream->Read(&response));
  int keys = response.range_response().kvs_size();
  store_.SetBigValue(16 << 20);
  std::thread reader;
  {
    RawClient slow(port_);
    slow.Send(Http2Call("/etcdserverpb.KV/Range", RangeOf("k")));
    AwaitMetric("cairn_response_bytes_in_flight 1");  // A chunk alone begins with an 8.
    reader = std::thread([&] {
      while (stream->Read(&response)) keys += response.range_response().kvs_size();
    });
    AwaitMetric("cairn_response_bytes_in_flight 16777");  // Its chunk is taken, and there is no other.
    EXPECT_LT(store_.pieces, 40);
  }
  reader.join();
  EXPECT_TRUE(stream->Finish().ok());
  EXPECT_EQ(keys, 80);
}

// A write's response size is known only after it is applied, when it can no longer be rejected.
TEST_F(Limits, WritesWithLargeResponsesWaitForBudget) {
  options_.max_response_bytes_in_flight = 8 << 20;
  options_.max_spill_bytes = 0;
  Start();
  store_.SetBigValue(16 << 20);
  etcdserverpb::PutRequest put;
  put.set_key("k");
  put.set_prev_kv(true);
  etcdserverpb::DeleteRangeRequest erase;
  erase.set_key("k");
  erase.set_prev_kv(true);
  etcdserverpb::TxnRequest txn;
  txn.add_success()->mutable_request_put()->set_key("k");
  txn.add_failure()->mutable_request_txn()->add_success()->mutable_request_range()->set_key("k");
  etcdserverpb::PutResponse put_response;
  etcdserverpb::DeleteRangeResponse erase_response;
  etcdserverpb::TxnResponse txn_response;
  std::vector<std::thread> writers;
  {
    RawClient slow(port_);
    slow.Send(Http2Call("/etcdserverpb.KV/Range", RangeOf("k")));
    AwaitMetric("cairn_response_bytes_in_flight 167772");
    writers.push_back(Reader([&](auto& context) { return kv_->Put(&context, put, &put_response); }));
    writers.push_back(
        Reader([&](auto& context) { return kv_->DeleteRange(&context, erase, &erase_response); }));
    writers.push_back(Reader([&](auto& context) { return kv_->Txn(&context, txn, &txn_response); }));
    AwaitMetric("cairn_requests_in_flight 3");
    EXPECT_TRUE(Put("k", "v").ok());
    EXPECT_EQ(group_.proposals(), 1U);
  }
  for (std::thread& writer : writers) writer.join();
  EXPECT_EQ(group_.proposals(), 4U);
}

TEST_F(Limits, AnUnreadResponseIsCancelledOnlyWhenAnotherNeedsItsSpace) {
  options_.large_response_deadline = std::chrono::milliseconds(200);
  options_.max_response_bytes_in_flight = 8 << 20;
  options_.max_spill_bytes = 0;
  Start();
  store_.SetBigValue(7 << 20);
  RawClient slow(port_);
  slow.Send(Http2Call("/etcdserverpb.KV/Range", RangeOf("k")));
  AwaitMetric("cairn_response_bytes_in_flight 73400");
  hub_.AwaitTicks(hub_.ticks() + 5);
  AwaitMetric("cairn_calls_gone_total 0");
  // The short deadline applies to this response too, so only its beginning is certain to arrive.
  RawClient second(port_);
  second.Send(Http2Call("/etcdserverpb.KV/Range", RangeOfAll().SerializeAsString()));
  EXPECT_NE(second.ReadUntil("vvvv").find("vvvv"), std::string::npos);
  const std::string reset("\0\0\x04\x03\0\0\0\0\x01", 9);  // RST_STREAM of stream 1.
  EXPECT_NE(slow.ReadUntil(reset).find(reset), std::string::npos);
}

TEST_F(Limits, AnUnreadChunkOfAStreamedRangeIsCancelled) {
  options_.large_response_deadline = std::chrono::milliseconds(200);
  Start();
  store_.SetBigValue(16 << 20);
  RawClient slow(port_);
  slow.Send(Http2Call("/etcdserverpb.KV/RangeStream", RangeOf("k")));
  AwaitMetric("cairn_calls_gone_total 1");
  store_.AwaitCursors(0);
  AwaitMetric("cairn_response_bytes_in_flight 0");
}

// Unread responses count against the memory budget, but not against the limit of requests in flight.
TEST_F(Limits, UnreadResponsesHoldNoSlot) {
  options_.max_requests_in_flight = 2;
  Start();
  store_.SetBigValue(16 << 20);
  RawClient one(port_);
  RawClient two(port_);
  one.Send(Http2Call("/etcdserverpb.KV/Range", RangeOf("k")));
  two.Send(Http2Call("/etcdserverpb.KV/Range", RangeOf("k")));
  AwaitMetric("cairn_response_bytes_in_flight 3355");
  EXPECT_TRUE(Put("k", "v").ok());
}

// A read of many keys takes long; the calls that share its poller take no longer for it.
TEST_F(Limits, LargeReadsDoNotBlockOtherCalls) {
  options_.pollers = 1;
  Start();
  ASSERT_TRUE(Put("k", "v").ok());
  const auto health = grpc::health::v1::Health::NewStub(channel_);
  for (const Read& read : ReadsOfManyKeys()) {
    store_.HoldReads(1'000'000);
    std::thread reader = Reader(read);
    store_.AwaitHeldReads(1);
    EXPECT_TRUE(Put("zz", "v").ok());
    EXPECT_TRUE(Get("k").ok());
    grpc::ClientContext context;
    SetDeadline(context);
    grpc::health::v1::HealthCheckResponse serving;
    EXPECT_TRUE(health->Check(&context, {}, &serving).ok());
    store_.ReleaseReads();
    reader.join();
  }
}

TEST_F(Limits, ADiskReadRunsOnAWorker) {
  Start();
  ASSERT_TRUE(Put("k", "v").ok());
  store_.SetCold(true);
  EXPECT_TRUE(Get("k").ok());
  EXPECT_EQ(store_.ranges, 2);  // On the poller, which was told to let it be, and on a worker.
}

// Otherwise a client that cancels and retries would fill the worker with abandoned reads.
TEST_F(Limits, CancelledQueuedReadsAreSkipped) {
  options_.readers = 1;
  Start();
  store_.HoldReads(1'000'000);
  std::vector<Read> reads = ReadsOfManyKeys();
  reads.pop_back();  // Streamed ranges have a queue of their own.
  std::thread staying = Reader(reads.front());
  store_.AwaitHeldReads(1);
  std::vector<std::unique_ptr<grpc::ClientContext>> contexts;
  std::vector<std::thread> leaving;
  for (const Read& read : reads) {
    grpc::ClientContext& context = *contexts.emplace_back(std::make_unique<grpc::ClientContext>());
    SetDeadline(context);
    leaving.emplace_back(
        [&read, &context] { EXPECT_EQ(read(context).error_code(), grpc::StatusCode::CANCELLED); });
  }
  AwaitMetric("cairn_requests_in_flight 4");
  for (const auto& context : contexts) context->TryCancel();
  for (std::thread& client : leaving) client.join();
  AwaitMetric("cairn_calls_gone_total 3");
  store_.ReleaseReads();
  staying.join();
  AwaitNoReads();
  EXPECT_EQ(store_.ranges, 4);  // Three tries on a poller, one read on the worker.
  EXPECT_EQ(store_.read_only_txns, 1);
}

TEST_F(Limits, CancelledQueuedStreamedRangesAreSkipped) {
  options_.readers = 1;  // So that the second stream is queued.
  Start();
  store_.HoldReads(1'000'000);
  const Read stream = ReadsOfManyKeys().back();
  std::thread staying = Reader(stream);
  store_.AwaitHeldReads(1);
  grpc::ClientContext context;
  SetDeadline(context);
  std::thread leaving([&] { EXPECT_EQ(stream(context).error_code(), grpc::StatusCode::CANCELLED); });
  AwaitMetric(
      "grpc_server_msg_received_total{grpc_type=\"server_stream\",grpc_service=\"etcdserverpb.KV\","
      "grpc_method=\"RangeStream\"} 2");
  context.TryCancel();
  leaving.join();
  AwaitMetric("cairn_calls_gone_total 1");
  store_.ReleaseReads();
  staying.join();
  AwaitNoReads();
  EXPECT_EQ(store_.ranges, 1);
}

TEST_F(Limits, AReadInFlightSeesItsCancellation) {
  Start();
  int gone = 0;
  for (const Read& read : ReadsOfManyKeys()) {
    store_.HoldReads(1'000'000);
    grpc::ClientContext context;
    SetDeadline(context);
    std::thread client([&] { EXPECT_EQ(read(context).error_code(), grpc::StatusCode::CANCELLED); });
    store_.AwaitHeldReads(1);
    context.TryCancel();
    client.join();
    AwaitMetric("cairn_calls_gone_total " + std::to_string(++gone));
    store_.ReleaseReads();
    AwaitNoReads();
    EXPECT_EQ(store_.abandoned_reads, gone);
  }
}

TEST_F(Limits, ManyReadsOfOneKindWaitAndDelayNoneOfAnother) {
  options_.readers = 1;
  Start();
  ASSERT_TRUE(Put("election/1", "v").ok());
  const Read range = ReadsOfManyKeys().front();
  const Read stream = ReadsOfManyKeys().back();
  const std::vector<std::tuple<Read, std::string, Read>> crowds = {
      {range, "cairn_requests_in_flight 300", stream}, {stream, "cairn_streams 300", range}};
  for (const auto& [crowd, all_there, other] : crowds) {
    store_.HoldReads(1'000'000);
    std::vector<std::thread> threads;
    for (int i = 0; i < 300; ++i) threads.push_back(Reader(crowd));
    AwaitMetric(all_there);
    threads.push_back(Reader(other));
    threads.push_back(Reader(Observation()));
    store_.AwaitHeldReads(3);
    store_.ReleaseReads();
    for (std::thread& thread : threads) thread.join();
    AwaitNoReads();
  }
}

TEST_F(Limits, ARangeWhoseClientHasGoneIsNotRead) {
  Start();
  group_.Hold();
  etcdserverpb::RangeRequest request;
  request.set_key("k");
  etcdserverpb::RangeResponse response;
  grpc::ClientContext context;
  std::thread client(
      [&] { EXPECT_EQ(kv_->Range(&context, request, &response).error_code(), grpc::StatusCode::CANCELLED); });
  group_.AwaitHeld(1);
  context.TryCancel();
  client.join();
  AwaitMetric("cairn_calls_gone_total 1");
  group_.Release();
  EXPECT_TRUE(Put("k", "v").ok());
  EXPECT_EQ(store_.ranges, 0);
}

}  // namespace
}  // namespace cairn::kv::api
