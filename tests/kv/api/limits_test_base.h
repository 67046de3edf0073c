#pragma once

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "etcd/v3election.grpc.pb.h"
#include "tests/eventually.h"
#include "tests/kv/api/api_test_base.h"

namespace cairn::kv::api {

// Fixture for the limits on requests (limits_test.cc) and on reads and responses (read_limits_test.cc).
class Limits : public ApiTest {
 protected:
  // Polls /metrics until a line starts with `line`; fails on timeout.
  void AwaitMetric(const std::string& line) {
    const auto shown = [&] { return HttpGet(port_, "/metrics").find("\n" + line) != std::string::npos; };
    EXPECT_TRUE(Eventually(shown)) << line;
  }

  void AwaitShortage() {
    ASSERT_TRUE(Eventually([this] {
      return HttpGet(port_, "/metrics").find("\ncairn_spill_shortages_total 0\n") == std::string::npos;
    }));
  }

  static std::string RangeOf(const std::string& key) {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    return request.SerializeAsString();
  }

  static etcdserverpb::RangeRequest RangeOfAll() {
    etcdserverpb::RangeRequest request;
    request.set_key("a");
    request.set_range_end("z");
    return request;
  }

  struct StreamedRange {
    etcdserverpb::RangeResponse body;
    int chunks = 0;
    grpc::Status status;
  };
  StreamedRange Stream(const etcdserverpb::RangeRequest& request) {
    StreamedRange streamed;
    grpc::ClientContext context;
    SetDeadline(context);
    const auto stream = kv_->RangeStream(&context, request);
    etcdserverpb::RangeStreamResponse response;
    for (; stream->Read(&response); ++streamed.chunks) streamed.body.MergeFrom(response.range_response());
    streamed.status = stream->Finish();
    return streamed;
  }

  // A read that FakeStore::HoldReads() affects and that needs no Raft.
  using Read = std::function<grpc::Status(grpc::ClientContext& context)>;
  std::vector<Read> ReadsOfManyKeys() {
    etcdserverpb::RangeRequest all;
    all.set_key("a");
    all.set_range_end("z");
    all.set_serializable(true);
    etcdserverpb::RangeRequest first = all;
    first.set_limit(1);
    const auto range = [this](const etcdserverpb::RangeRequest& request) {
      return [this, request](grpc::ClientContext& context) {
        etcdserverpb::RangeResponse response;
        return kv_->Range(&context, request, &response);
      };
    };
    const auto txn = [this, all](grpc::ClientContext& context) {
      etcdserverpb::TxnRequest request;
      *request.add_success()->mutable_request_range() = all;
      etcdserverpb::TxnResponse response;
      return kv_->Txn(&context, request, &response);
    };
    const auto stream = [this, all](grpc::ClientContext& context) {
      const auto reader = kv_->RangeStream(&context, all);
      etcdserverpb::RangeStreamResponse response;
      while (reader->Read(&response)) {
      }
      return reader->Finish();
    };
    return {range(all), range(first), txn, stream};
  }
  // Reads the first response of Observe.
  Read Observation() {
    return [this](grpc::ClientContext& context) {
      const auto election = v3electionpb::Election::NewStub(channel_);
      v3electionpb::LeaderRequest request;
      request.set_name("election");
      const auto reader = election->Observe(&context, request);
      v3electionpb::LeaderResponse leader;
      if (!reader->Read(&leader)) return reader->Finish();
      context.TryCancel();
      return grpc::Status::OK;
    };
  }
  // Runs a read that must eventually succeed.
  static std::thread Reader(const Read& read) {
    return std::thread([read] {
      grpc::ClientContext context;
      SetDeadline(context);
      const grpc::Status status = read(context);
      EXPECT_TRUE(status.ok()) << status.error_message();
    });
  }
  // Waits until the server has no reads in flight.
  void AwaitNoReads() {
    AwaitMetric("cairn_requests_in_flight 0");
    AwaitMetric("cairn_streams 0");
  }

  // Puts with the caller's metadata and deadline.
  grpc::Status PutWith(grpc::ClientContext& context) {
    etcdserverpb::PutRequest request;
    request.set_key("k");
    etcdserverpb::PutResponse response;
    return kv_->Put(&context, request, &response);
  }
};

}  // namespace cairn::kv::api
