#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "health/health.grpc.pb.h"
#include "tests/kv/api/limits_test_base.h"

namespace cairn::kv::api {
namespace {

TEST_F(Limits, AnAnswerAboveTheBoundIsRefused) {
  options_.max_response_bytes = 1 << 20;
  Start();
  store_.SetBigValue(2 << 20);
  EXPECT_EQ(Get("k").error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
}

TEST_F(Limits, ALargeAnswerArrivesWhole) {
  Start();
  store_.SetBigValue(64 << 20);
  etcdserverpb::RangeResponse response;
  ASSERT_TRUE(Get("k", &response).ok());
  EXPECT_EQ(response.kvs(0).value().size(), std::size_t{64} << 20);
}

// A client that asks for much and reads nothing must not be able to ask again and again; who asks for little
// is served all the same.
TEST_F(Limits, LargeAnswersOnTheirWayAreBounded) {
  options_.max_response_bytes_in_flight = 8 << 20;
  Start();
  store_.SetBigValue(16 << 20);
  {
    RawClient slow(port_);
    slow.Send(Http2Call("/etcdserverpb.KV/Range", RangeOf("k")));
    AwaitMetric("cairn_response_bytes_in_flight 167772");
    ExpectStatus(Get("k"), grpc::StatusCode::UNKNOWN, "etcdserver: too many requests");
    ExpectStatus(Get("k", nullptr, true), grpc::StatusCode::UNKNOWN, "etcdserver: too many requests");
    store_.SetBigValue(1 << 10);
    EXPECT_TRUE(Get("k").ok());
    EXPECT_TRUE(Get("k", nullptr, true).ok());
    EXPECT_TRUE(Put("k", "v").ok());
  }
  AwaitMetric("cairn_response_bytes_in_flight 0");  // Its connection is closed: what it held is given back.
  store_.SetBigValue(16 << 20);
  EXPECT_TRUE(Get("k").ok());
}

TEST_F(Limits, AnAnswerCountsWhileItIsMade) {
  options_.max_response_bytes_in_flight = 8 << 20;
  Start();
  std::vector<Read> reads = ReadsOfManyKeys();
  reads.pop_back();  // A streamed one is made chunk by chunk.
  for (const Read& read : reads) {
    store_.SetBigValue(16 << 20);
    store_.HoldReads(1'000'000);
    std::thread reader = Reader(read);
    store_.AwaitHeldReads(1);
    ExpectStatus(Get("k"), grpc::StatusCode::UNKNOWN, "etcdserver: too many requests");
    store_.SetBigValue(1 << 10);
    EXPECT_TRUE(Get("k").ok());
    store_.ReleaseReads();
    reader.join();
    AwaitMetric("cairn_response_bytes_in_flight 0");
  }
}

TEST_F(Limits, AStreamedRangeCountsUntilItIsTaken) {
  options_.max_response_bytes_in_flight = 8 << 20;
  Start();
  store_.SetBigValue(16 << 20);
  {
    RawClient slow(port_);
    slow.Send(Http2Call("/etcdserverpb.KV/RangeStream", RangeOf("k")));
    AwaitMetric("cairn_response_bytes_in_flight 167772");
    ExpectStatus(Get("k"), grpc::StatusCode::UNKNOWN, "etcdserver: too many requests");
    ExpectStatus(Stream(RangeOfAll()).status, grpc::StatusCode::UNKNOWN, "etcdserver: too many requests");
  }
  AwaitMetric("cairn_response_bytes_in_flight 0");
  EXPECT_TRUE(Get("k").ok());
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
  reader.join();  // There is no room, and it goes on: the room is its own.
  AwaitMetric("cairn_response_bytes_in_flight 0");
}

// Of an answer of any size the server holds one chunk for a client that takes nothing, and no thread.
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

TEST_F(Limits, AStreamedRangeThatHasBegunWaitsForRoomAndIsNotRefused) {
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

// What a write gives back is known only when it has happened, and then it must be answered.
TEST_F(Limits, WritesThatMayReturnMuchWaitTheirTurn) {
  options_.max_response_bytes_in_flight = 8 << 20;
  Start();
  store_.SetBigValue(16 << 20);
  RawClient slow(port_);
  slow.Send(Http2Call("/etcdserverpb.KV/Range", RangeOf("k")));
  AwaitMetric("cairn_response_bytes_in_flight 167772");
  const auto refused = [](const grpc::Status& status) {
    ExpectStatus(status, grpc::StatusCode::UNKNOWN, "etcdserver: too many requests");
  };
  etcdserverpb::PutRequest put;
  put.set_key("k");
  put.set_prev_kv(true);
  etcdserverpb::DeleteRangeRequest erase;
  erase.set_key("k");
  erase.set_prev_kv(true);
  etcdserverpb::TxnRequest txn;
  txn.add_success()->mutable_request_put()->set_key("k");
  txn.add_failure()->mutable_request_txn()->add_success()->mutable_request_range()->set_key("k");
  {
    grpc::ClientContext context;
    etcdserverpb::PutResponse response;
    refused(kv_->Put(&context, put, &response));
  }
  {
    grpc::ClientContext context;
    etcdserverpb::DeleteRangeResponse response;
    refused(kv_->DeleteRange(&context, erase, &response));
  }
  {
    grpc::ClientContext context;
    etcdserverpb::TxnResponse response;
    refused(kv_->Txn(&context, txn, &response));
  }
  EXPECT_EQ(group_.proposals(), 0U);
  EXPECT_TRUE(Put("k", "v").ok());
}

TEST_F(Limits, ALargeAnswerThatNobodyTakesIsGivenUp) {
  options_.large_answer_deadline = std::chrono::milliseconds(200);
  Start();
  store_.SetBigValue(16 << 20);
  RawClient slow(port_);
  slow.Send(Http2Call("/etcdserverpb.KV/Range", RangeOf("k")));
  RawClient slow_stream(port_);
  slow_stream.Send(Http2Call("/etcdserverpb.KV/RangeStream", RangeOf("k")));
  AwaitMetric("cairn_calls_gone_total 2");  // Both stay: the server has let them go.
  store_.AwaitCursors(0);
  AwaitMetric("cairn_response_bytes_in_flight 0");
}

// Answered is answered: a client that does not take its answers holds memory, which is counted, but nobody
// else's place.
TEST_F(Limits, AnswersThatNobodyTakesHoldNoPlace) {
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
TEST_F(Limits, ReadsOfManyKeysHoldUpNobody) {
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

TEST_F(Limits, AReadThatNeedsTheDiskIsDoneElsewhere) {
  Start();
  ASSERT_TRUE(Put("k", "v").ok());
  store_.SetCold(true);
  EXPECT_TRUE(Get("k").ok());
  EXPECT_EQ(store_.ranges, 2);  // On the poller, which was told to let it be, and on a worker.
}

// Or a client that gives up and asks again would fill the worker with reads for nobody.
TEST_F(Limits, ReadsThatWaitAreNotDoneForClientsThatHaveGone) {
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

TEST_F(Limits, NorAreStreamedRangesThatWait) {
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

TEST_F(Limits, AReadUnderWayHearsThatItsClientHasGone) {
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

TEST_F(Limits, ReadsOfManyKeysThatWaitAreBounded) {
  Start();
  store_.HoldReads(1'000'000);
  constexpr int kReaders = 300;
  std::atomic<int> refused{0};
  std::vector<std::thread> readers;
  for (int i = 0; i < kReaders; ++i) {
    readers.emplace_back([&] {
      etcdserverpb::RangeRequest request;
      request.set_key("a");
      request.set_range_end("z");
      etcdserverpb::RangeResponse response;
      grpc::ClientContext context;
      SetDeadline(context);
      const grpc::Status status = kv_->Range(&context, request, &response);
      if (status.ok()) return;
      ExpectStatus(status, grpc::StatusCode::UNKNOWN, "etcdserver: too many requests");
      ++refused;
      refused.notify_all();
    });
  }
  refused.wait(0);
  store_.ReleaseReads();
  for (std::thread& reader : readers) reader.join();
  EXPECT_LE(refused, kReaders - 256);
}

TEST_F(Limits, ManyReadsOfOneKindRefuseNoneOfAnother) {
  Start();
  ASSERT_TRUE(Put("election/1", "v").ok());
  const Read range = ReadsOfManyKeys().front();
  const Read stream = ReadsOfManyKeys().back();
  const std::vector<std::pair<Read, std::vector<Read>>> crowds = {{range, {stream, Observation()}},
                                                                  {stream, {range, Observation()}}};
  for (const auto& [crowd, others] : crowds) {
    store_.HoldReads(1'000'000);
    std::atomic<int> refused{0};
    std::vector<std::thread> threads;
    for (int i = 0; i < 300; ++i) {
      threads.emplace_back([&read = crowd, &refused] {
        grpc::ClientContext context;
        SetDeadline(context);
        if (read(context).ok()) return;
        ++refused;
        refused.notify_all();
      });
    }
    refused.wait(0);
    for (const Read& other : others) threads.push_back(Reader(other));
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
