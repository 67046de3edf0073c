// Maintenance.Alarm and every place that tells of an alarm, on the real state machine.

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "etcd/rpc.grpc.pb.h"
#include "tests/kv/api/api_on_database.h"
#include "tests/kv/api/raw_client.h"

namespace cairn::kv::api {
namespace {

using etcdserverpb::AlarmRequest;

class AlarmCalls : public ApiOnDatabase {
 protected:
  etcdserverpb::AlarmResponse Alarm(AlarmRequest::AlarmAction action, std::uint64_t member,
                                    etcdserverpb::AlarmType type) {
    AlarmRequest request;
    request.set_action(action);
    request.set_memberid(member);
    request.set_alarm(type);
    etcdserverpb::AlarmResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    const grpc::Status status = maintenance_->Alarm(&context, request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    EXPECT_EQ(response.header().member_id(), 1U);
    return response;
  }
  std::string Get(const std::string& path) { return HttpGet(server_->ports().at(0), path); }

  std::unique_ptr<etcdserverpb::Maintenance::Stub> maintenance_ =
      etcdserverpb::Maintenance::NewStub(channel_);
};

TEST_F(AlarmCalls, ListRaiseAndDisarm) {
  EXPECT_EQ(Alarm(AlarmRequest::GET, 0, etcdserverpb::NONE).alarms_size(), 0);
  const auto raised = Alarm(AlarmRequest::ACTIVATE, 7, etcdserverpb::NOSPACE);
  ASSERT_EQ(raised.alarms_size(), 1);
  EXPECT_EQ(raised.alarms(0).memberid(), 7U);
  EXPECT_EQ(raised.alarms(0).alarm(), etcdserverpb::NOSPACE);
  Alarm(AlarmRequest::ACTIVATE, 8, etcdserverpb::CORRUPT);
  EXPECT_EQ(Alarm(AlarmRequest::GET, 0, etcdserverpb::NONE).alarms_size(), 2) << "NONE means all types";
  const auto corrupt = Alarm(AlarmRequest::GET, 7, etcdserverpb::CORRUPT);
  ASSERT_EQ(corrupt.alarms_size(), 1) << "the member of the request does not count";
  EXPECT_EQ(corrupt.alarms(0).memberid(), 8U);
  EXPECT_EQ(Alarm(AlarmRequest::DEACTIVATE, 8, etcdserverpb::CORRUPT).alarms_size(), 1);
  EXPECT_EQ(Alarm(AlarmRequest::DEACTIVATE, 8, etcdserverpb::CORRUPT).alarms_size(), 0);
  EXPECT_EQ(Alarm(AlarmRequest::GET, 0, etcdserverpb::NONE).alarms_size(), 1);
}

TEST_F(AlarmCalls, ListingIsLinearizable) {
  const std::size_t barriers = group_->barriers();
  Alarm(AlarmRequest::GET, 0, etcdserverpb::NONE);
  EXPECT_EQ(group_->barriers(), barriers + 1);
}

TEST_F(AlarmCalls, NoSpaceStopsPutsUntilItIsDisarmed) {
  ASSERT_TRUE(Put("k", "1").ok());
  Alarm(AlarmRequest::ACTIVATE, 7, etcdserverpb::NOSPACE);
  ExpectStatus(Put("k", "2"), grpc::StatusCode::RESOURCE_EXHAUSTED,
               "etcdserver: mvcc: database space exceeded");
  EXPECT_EQ(Range("k", "").kvs(0).value(), "1");
  Delete("k");
  Alarm(AlarmRequest::DEACTIVATE, 7, etcdserverpb::NOSPACE);
  EXPECT_TRUE(Put("k", "3").ok());
}

TEST_F(AlarmCalls, ShowInStatusHealthAndMetrics) {
  Alarm(AlarmRequest::ACTIVATE, 0xabc, etcdserverpb::NOSPACE);
  etcdserverpb::StatusResponse status;
  grpc::ClientContext context;
  SetDeadline(context);
  ASSERT_TRUE(maintenance_->Status(&context, {}, &status).ok());
  ASSERT_EQ(status.errors_size(), 1);
  EXPECT_EQ(status.errors(0), "memberID:2748 alarm:NOSPACE ");

  EXPECT_EQ(StatusOf(Get("/health")), 503);
  EXPECT_EQ(BodyOf(Get("/health")), "{\"health\":\"false\",\"reason\":\"ALARM NOSPACE\"}\n");
  EXPECT_EQ(StatusOf(Get("/health?serializable=true")), 503);
  EXPECT_EQ(StatusOf(Get("/health?exclude=NOSPACE")), 200);
  EXPECT_EQ(StatusOf(Get("/readyz")), 200) << "it can be read from and deleted from";
  EXPECT_NE(
      Get("/metrics").find("etcd_debugging_server_alarms{server_id=\"abc\",alarm_type=\"NOSPACE\"} 1\n"),
      std::string::npos);

  Alarm(AlarmRequest::ACTIVATE, 0xabc, etcdserverpb::CORRUPT);
  EXPECT_EQ(BodyOf(Get("/health?exclude=NOSPACE")), "{\"health\":\"false\",\"reason\":\"ALARM CORRUPT\"}\n");
  EXPECT_EQ(StatusOf(Get("/health?exclude=NOSPACE&exclude=CORRUPT")), 200);
  EXPECT_EQ(StatusOf(Get("/readyz")), 503);
  EXPECT_EQ(BodyOf(Get("/readyz/data_corruption")), "[-]data_corruption failed: alarm activated: CORRUPT\n");
}

}  // namespace
}  // namespace cairn::kv::api
