#include <gtest/gtest.h>

#include "cmd/cairnctl/output/printer.h"
#include "tests/cmd/cairnctl/output/printing.h"

// Golden strings: what etcdctl 3.4.23 printed for the same responses; with -w fields it ends with a panic,
// since responses about alarms have no header.
namespace cairn::ctl {
namespace {

pb::AlarmResponse Two() {
  pb::AlarmResponse response;
  pb::AlarmMember& first = *response.add_alarms();
  first.set_memberid(17227010664766480024U);
  first.set_alarm(pb::NOSPACE);
  response.add_alarms()->set_alarm(pb::CORRUPT);
  return response;
}

TEST(AlarmPrinter, Alarms) {
  EXPECT_EQ(Of("simple")->Alarms(Two()), "memberID:17227010664766480024 alarm:NOSPACE \nalarm:CORRUPT \n");
  EXPECT_EQ(Of("json")->Alarms(Two()),
            "{\"alarms\":[{\"memberID\":17227010664766480024,\"alarm\":1},{\"alarm\":2}]}\n");
  EXPECT_EQ(Of("protobuf")->Alarms(Two()), Two().SerializeAsString());
  EXPECT_EQ(Of("fields")->Alarms(Two()),
            "\"MemberID\" : 17227010664766480024\n\"AlarmType\" : NOSPACE\n\n"
            "\"MemberID\" : 0\n\"AlarmType\" : CORRUPT\n\n");
}

TEST(AlarmPrinter, NoAlarm) {
  EXPECT_EQ(Of("simple")->Alarms({}), "");
  EXPECT_EQ(Of("fields")->Alarms({}), "");
  EXPECT_EQ(Of("json")->Alarms({}), "{}\n");
  EXPECT_EQ(Of("protobuf")->Alarms({}), "");
}

TEST(AlarmPrinter, AHeaderIfThereIsOne) {
  pb::AlarmResponse response;
  response.mutable_header()->set_member_id(7);
  EXPECT_EQ(Of("fields")->Alarms(response),
            "\"ClusterID\" : 0\n\"MemberID\" : 7\n\"Revision\" : 0\n\"RaftTerm\" : 0\n");
  EXPECT_EQ(Of("json")->Alarms(response), "{\"header\":{\"member_id\":7}}\n");
}

}  // namespace
}  // namespace cairn::ctl
