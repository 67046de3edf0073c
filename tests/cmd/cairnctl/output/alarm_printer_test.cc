#include <gtest/gtest.h>

#include "cmd/cairnctl/output/printer.h"
#include "tests/cmd/cairnctl/output/printing.h"

// Golden strings: what etcdctl 3.4.23 printed for the same responses; with -w fields it ends with a panic,
// since responses about alarms have no header.
namespace cairn::ctl {
namespace {

pb::AlarmResponse TwoAlarms() {
  pb::AlarmResponse response;
  pb::AlarmMember& first = *response.add_alarms();
  first.set_memberid(17227010664766480024U);
  first.set_alarm(pb::NOSPACE);
  response.add_alarms()->set_alarm(pb::CORRUPT);
  return response;
}

TEST(AlarmPrinter, Alarms) {
  EXPECT_EQ(PrinterFor("simple")->Alarms(TwoAlarms()),
            "memberID:17227010664766480024 alarm:NOSPACE \nalarm:CORRUPT \n");
  EXPECT_EQ(PrinterFor("json")->Alarms(TwoAlarms()),
            "{\"alarms\":[{\"memberID\":17227010664766480024,\"alarm\":1},{\"alarm\":2}]}\n");
  EXPECT_EQ(PrinterFor("protobuf")->Alarms(TwoAlarms()), TwoAlarms().SerializeAsString());
  EXPECT_EQ(PrinterFor("fields")->Alarms(TwoAlarms()),
            "\"MemberID\" : 17227010664766480024\n\"AlarmType\" : NOSPACE\n\n"
            "\"MemberID\" : 0\n\"AlarmType\" : CORRUPT\n\n");
}

TEST(AlarmPrinter, NoAlarm) {
  EXPECT_EQ(PrinterFor("simple")->Alarms({}), "");
  EXPECT_EQ(PrinterFor("fields")->Alarms({}), "");
  EXPECT_EQ(PrinterFor("json")->Alarms({}), "{}\n");
  EXPECT_EQ(PrinterFor("protobuf")->Alarms({}), "");
}

TEST(AlarmPrinter, AHeaderIfThereIsOne) {
  pb::AlarmResponse response;
  response.mutable_header()->set_member_id(7);
  EXPECT_EQ(PrinterFor("fields")->Alarms(response),
            "\"ClusterID\" : 0\n\"MemberID\" : 7\n\"Revision\" : 0\n\"RaftTerm\" : 0\n");
  EXPECT_EQ(PrinterFor("json")->Alarms(response), "{\"header\":{\"member_id\":7}}\n");
}

}  // namespace
}  // namespace cairn::ctl
