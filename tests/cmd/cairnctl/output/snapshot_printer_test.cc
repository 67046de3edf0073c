#include <gtest/gtest.h>

#include "cairn/ctl.pb.h"
#include "cmd/cairnctl/output/printer.h"
#include "tests/cmd/cairnctl/output/printing.h"

// Golden strings: what etcdctl 3.4.23 printed for a file of its own.
namespace cairn::ctl {
namespace {

TEST(SnapshotPrinter, StatusInEveryFormat) {
  const SnapshotStatus status{.hash = 0xbb322e8f, .revision = 2, .keys = 5, .bytes = 20480};
  EXPECT_EQ(PrinterFor("simple")->Snapshot(status), "bb322e8f, 2, 5, 20 kB\n");
  EXPECT_EQ(PrinterFor("fields")->Snapshot(status),
            "\"Hash\" : 3140628111\n\"Revision\" : 2\n\"Keys\" : 5\n\"Size\" : 20480\n");
  EXPECT_EQ(PrinterFor("json")->Snapshot(status),
            "{\"hash\":3140628111,\"revision\":2,\"totalKey\":5,\"totalSize\":20480}\n");
  EXPECT_EQ(PrinterFor("table")->Snapshot(status),
            "+----------+----------+------------+------------+\n"
            "|   HASH   | REVISION | TOTAL KEYS | TOTAL SIZE |\n"
            "+----------+----------+------------+------------+\n"
            "| bb322e8f |        2 |          5 |      20 kB |\n"
            "+----------+----------+------------+------------+\n");
  v1::BackupStatus message;
  ASSERT_TRUE(message.ParseFromString(PrinterFor("protobuf")->Snapshot(status)));
  EXPECT_EQ(message.hash(), 0xbb322e8f);
  EXPECT_EQ(message.keys(), 5);
}

}  // namespace
}  // namespace cairn::ctl
