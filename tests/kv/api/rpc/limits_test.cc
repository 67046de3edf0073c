#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "health/health.grpc.pb.h"
#include "tests/kv/api/limits_test_base.h"

namespace cairn::kv::api {
namespace {

// "Encoded proposal": our two bytes and the request.
TEST_F(Limits, AProposalAboveTheLimitIsTooLargeAndAtTheLimitIsNot) {
  Start();
  etcdserverpb::PutRequest request;
  request.set_key("k");
  request.set_value(std::string(options_.max_request_bytes - 16, 'v'));
  const std::size_t overhead = request.ByteSizeLong() + 2 - request.value().size();
  ExpectStatus(Put("k", std::string(options_.max_request_bytes - overhead + 1, 'v')),
               grpc::StatusCode::INVALID_ARGUMENT, "etcdserver: request is too large");
  EXPECT_EQ(group_.proposals(), 0U);
  EXPECT_TRUE(Put("k", std::string(options_.max_request_bytes - overhead, 'v')).ok());
}

TEST_F(Limits, AMessageAboveTheReceiveLimitIsExhausted) {
  Start();
  etcdserverpb::PutRequest request;
  request.set_key("k");
  request.set_value(std::string(options_.receive_limit(), 'v'));
  etcdserverpb::PutResponse response;
  grpc::ClientContext context;
  ExpectStatus(
      kv_->Put(&context, request, &response), grpc::StatusCode::RESOURCE_EXHAUSTED,
      "grpc: received message larger than max (" + std::to_string(request.ByteSizeLong()) + " vs. 2097152)");
}

TEST_F(Limits, AMessageFarAboveIsRejectedWhileItArrives) {
  Start();
  EXPECT_EQ(Put("k", std::string(8 << 20, 'v')).error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
  etcdserverpb::HashKVResponse response;
  EXPECT_TRUE(Put("k", "the connection still serves").ok());
}

TEST_F(Limits, AProbeIsAdmittedUnderOverload) {
  options_.max_waiting_requests = 0;
  options_.max_requests_in_flight = 4;
  Start();
  group_.Hold();
  std::vector<std::thread> clients;
  for (int i = 0; i < 4; ++i) {
    clients.emplace_back([this] { EXPECT_TRUE(Put("k", "v").ok()); });
  }
  group_.AwaitHeld(4);
  grpc::ClientContext context;
  SetDeadline(context);
  grpc::health::v1::HealthCheckResponse health;
  EXPECT_TRUE(grpc::health::v1::Health::NewStub(channel_)->Check(&context, {}, &health).ok());
  ExpectStatus(Put("k", "v"), grpc::StatusCode::UNKNOWN, "etcdserver: too many requests");
  group_.Release();
  for (std::thread& client : clients) client.join();
  EXPECT_TRUE(Put("k", "v").ok());
}

TEST_F(Limits, TheHealthReadIsAdmittedUnderOverload) {
  options_.max_waiting_requests = 0;
  options_.max_requests_in_flight = 4;
  Start();
  const auto read = [this](const std::string& key) {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    etcdserverpb::RangeResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    return kv_->Range(&context, request, &response);
  };
  group_.Hold();
  std::vector<std::thread> clients;
  for (int i = 0; i < 4; ++i) clients.emplace_back([this] { EXPECT_TRUE(Put("k", "v").ok()); });
  group_.AwaitHeld(4);
  ExpectStatus(read("wealth"), grpc::StatusCode::UNKNOWN, "etcdserver: too many requests");
  clients.emplace_back([&] { EXPECT_TRUE(read("health").ok()); });
  group_.AwaitHeld(5);
  group_.Release();
  for (std::thread& client : clients) client.join();
}

TEST_F(Limits, TheReceiveLimitAppliesAfterDecompression) {
  Start();
  for (const grpc_compression_algorithm algorithm : {GRPC_COMPRESS_GZIP, GRPC_COMPRESS_DEFLATE}) {
    etcdserverpb::PutRequest request;
    request.set_key("k");
    request.set_value(std::string(64 << 20, '\0'));
    etcdserverpb::PutResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    context.set_compression_algorithm(algorithm);
    EXPECT_EQ(kv_->Put(&context, request, &response).error_code(), algorithm == GRPC_COMPRESS_GZIP
                                                                       ? grpc::StatusCode::RESOURCE_EXHAUSTED
                                                                       : grpc::StatusCode::UNIMPLEMENTED);
  }
  EXPECT_TRUE(Put("k", "v").ok());
}

TEST_F(Limits, LargeRequestsWaitInMemoryOrInAFileAndSmallOnesPassThem) {
  options_.pollers = 1;
  options_.max_request_bytes_in_flight = 3 << 20;
  ApiDependencies dependencies = Dependencies();
  dependencies.maintenance.disk_free = [] { return 1 << 30; };  // The fixture's disk has no space for them.
  server_ = CoreServer::Start(options_, std::move(dependencies)).value();
  port_ = server_->ports().at(0);
  kv_ = etcdserverpb::KV::NewStub(NewChannel());
  group_.Hold();
  const auto value_of = [](int i) { return std::string(1400 << 10, static_cast<char>('a' + i)); };
  std::vector<std::thread> clients;
  for (int i = 0; i < 5; ++i) {
    clients.emplace_back([&, i] { EXPECT_TRUE(Put(std::to_string(i), value_of(i)).ok()); });
  }
  AwaitMetric("cairn_requests_waiting 3");
  AwaitMetric("cairn_spill_bytes 14336");
  clients.emplace_back([this] { EXPECT_TRUE(Put("small", "v").ok()); });
  group_.AwaitHeld(3);
  group_.Release();
  for (std::thread& client : clients) client.join();
  for (int i = 0; i < 5; ++i) {
    etcdserverpb::RangeResponse response;
    ASSERT_TRUE(Get(std::to_string(i), &response).ok());
    EXPECT_TRUE(response.kvs(0).value() == value_of(i)) << i;
  }
  AwaitMetric("cairn_spill_bytes 0");
  AwaitMetric("cairn_request_bytes_in_flight 0");
}

TEST_F(Limits, WaitingRequestsAreBoundedAndLeaveWithTheirClients) {
  options_.max_requests_in_flight = 1;
  options_.max_waiting_requests = 1;
  Start();
  group_.Hold();
  std::thread first([this] { EXPECT_TRUE(Put("k", "v").ok()); });
  group_.AwaitHeld(1);
  grpc::ClientContext context;
  std::thread leaving([&] { EXPECT_EQ(PutWith(context).error_code(), grpc::StatusCode::CANCELLED); });
  AwaitMetric("cairn_requests_waiting 1");
  ExpectStatus(Put("k", "v"), grpc::StatusCode::UNKNOWN, "etcdserver: too many requests");
  context.TryCancel();
  leaving.join();
  AwaitMetric("cairn_requests_waiting 0");
  std::thread last([this] { EXPECT_TRUE(Put("k", "v").ok()); });
  AwaitMetric("cairn_requests_waiting 1");
  group_.Release();
  first.join();
  last.join();
  EXPECT_EQ(group_.proposals(), 2U);
}

TEST_F(Limits, AnotherConnectionDisplacesAndPassesWaitingRequests) {
  options_.max_requests_in_flight = 1;
  options_.max_waiting_requests = 4;
  options_.pollers = 1;
  Start();
  group_.Hold();
  std::atomic<int> rejected = 0;
  std::vector<std::thread> clients;
  for (int i = 0; i < 5; ++i)
    clients.emplace_back([&] { rejected += Put("k", std::string(15 << 10, 'v')).ok() ? 0 : 1; });
  AwaitMetric("cairn_requests_waiting 4");
  etcdserverpb::PutRequest request;
  request.set_key("quiet");
  RawClient quiet(port_);
  quiet.Send(Http2Preface() + Http2Headers(1, "/etcdserverpb.KV/Put") +
             Http2Message(1, request.SerializeAsString()));
  EXPECT_TRUE(Eventually([&] { return rejected == 1; }));
  AwaitMetric("cairn_requests_waiting 4");
  group_.Release();
  for (std::thread& client : clients) client.join();
  etcdserverpb::RangeResponse response;
  ASSERT_TRUE(Get("quiet", &response).ok());
  ASSERT_EQ(response.kvs_size(), 1);
  EXPECT_EQ(response.kvs(0).mod_revision(), 4) << "after the one in flight and one turn of the other flow";
}

TEST_F(Limits, AWriteWaitsForAnOverloadedLeader) {
  options_.leader_timeout = std::chrono::minutes(1);
  Start();
  group_.FailWith(raft::MakeRaftError(raft::RaftError::kOverloaded, "too far behind"));
  grpc::ClientContext context;
  SetDeadline(context);
  context.AddMetadata("hasleader", "true");
  std::thread client([&] { EXPECT_TRUE(PutWith(context).ok()); });
  EXPECT_TRUE(Eventually([this] { return group_.proposals() >= 3; }));
  group_.FailWith(absl::OkStatus());
  client.join();
  EXPECT_EQ(store_.current_revision(), Revision{2});
}

TEST_F(Limits, BytesOfAStreamedRangesRequestCountUntilItsEnd) {
  options_.max_request_bytes_in_flight = 2 << 20;
  Start();
  etcdserverpb::RangeRequest request = RangeOfAll();
  request.set_key(std::string(1400 << 10, 'a'));
  store_.HoldReads(1'000'000);
  std::thread first([&] { EXPECT_TRUE(Stream(request).status.ok()); });
  store_.AwaitHeldReads(1);
  ExpectStatus(Stream(request).status, grpc::StatusCode::UNKNOWN, "etcdserver: too many requests");
  store_.ReleaseReads();
  first.join();
  AwaitNoReads();
  EXPECT_TRUE(Stream(request).status.ok());
}

TEST_F(Limits, StreamsAreBounded) {
  options_.max_streams = 2;
  Start();
  const auto open = [&](grpc::ClientContext& context) {
    SetDeadline(context);
    auto stream = watch_->Watch(&context);
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key("k");
    stream->Write(request);
    return stream;
  };
  {
    grpc::ClientContext first_context;
    grpc::ClientContext second_context;
    grpc::ClientContext third_context;
    const auto first = open(first_context);
    const auto second = open(second_context);
    etcdserverpb::WatchResponse response;
    ASSERT_TRUE(first->Read(&response));
    ASSERT_TRUE(second->Read(&response));
    const auto third = open(third_context);
    EXPECT_FALSE(third->Read(&response));
    ExpectStatus(third->Finish(), grpc::StatusCode::UNKNOWN, "etcdserver: too many requests");
    EXPECT_TRUE(Put("k", "v").ok());
    first_context.TryCancel();
    second_context.TryCancel();
  }
  hub_.AwaitStreams(0);
  grpc::ClientContext context;
  const auto stream = open(context);
  etcdserverpb::WatchResponse response;
  EXPECT_TRUE(stream->Read(&response));
  context.TryCancel();
}

// Calls that never send their message cost memory long before we hear of them.
TEST_F(Limits, CallsOfOneConnectionAreBounded) {
  options_.max_calls_per_connection = 8;
  Start();
  RawClient greedy(port_);
  greedy.Send(Http2Preface());
  greedy.ReadUntil(std::string("\0\0\0\x04\x01", 5));  // It knows our settings by then,
  greedy.Send(Http2SettingsAck());                     // and says so.
  for (int stream = 1; stream < 100; stream += 2) greedy.Send(Http2Headers(stream, "/etcdserverpb.KV/Put"));
  EXPECT_TRUE(greedy.AwaitClose());
  EXPECT_TRUE(Put("k", "v").ok());
}

TEST_F(Limits, TheClientsDeadlineIsHonoured) {
  Start();
  group_.Hold();
  grpc::ClientContext context;
  SetDeadline(context, std::chrono::milliseconds(50));
  EXPECT_EQ(PutWith(context).error_code(), grpc::StatusCode::DEADLINE_EXCEEDED);
  group_.Release();
  EXPECT_TRUE(Put("k", "the call object was freed").ok());
}

// The farthest that the protocol can say is farther than nanoseconds can count.
TEST_F(Limits, ADeadlineInTheFarFutureIsNotOver) {
  Start();
  etcdserverpb::PutRequest request;
  request.set_key("k");
  RawClient client(port_);
  client.Send(Http2Preface() + Http2Headers(1, "/etcdserverpb.KV/Put", {{"grpc-timeout", "99999999H"}}) +
              Http2Message(1, request.SerializeAsString()));
  AwaitMetric(R"(etcd_server_request_duration_seconds_count{success="true",type="Put"} 1)");
}

TEST_F(Limits, UnknownMetadataHarmsNothing) {
  Start();
  grpc::ClientContext context;
  context.AddMetadata("client-api-version", "3.4");
  context.AddMetadata("token", "anything");
  context.AddMetadata("x-unknown-bin", std::string("\0\xff", 2));
  EXPECT_TRUE(PutWith(context).ok());
}

}  // namespace
}  // namespace cairn::kv::api
