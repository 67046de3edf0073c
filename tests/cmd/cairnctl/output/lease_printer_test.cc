#include <gtest/gtest.h>

#include "cmd/cairnctl/output/printer.h"
#include "tests/cmd/cairnctl/output/printing.h"

// Golden strings: what etcdctl 3.4.23 printed for the same responses.
namespace cairn::ctl {
namespace {

template <typename Response>
Response MakeResponse() {
  Response response;
  response.mutable_header()->set_cluster_id(16128400632968936350U);
  response.mutable_header()->set_member_id(17010963214147749224U);
  response.mutable_header()->set_revision(3);
  response.mutable_header()->set_raft_term(2);
  return response;
}

constexpr char kFields[] =
    "\"ClusterID\" : 16128400632968936350\n\"MemberID\" : 17010963214147749224\n\"Revision\" : 3\n"
    "\"RaftTerm\" : 2\n";
constexpr char kJson[] =
    R"("cluster_id":16128400632968936350,"member_id":17010963214147749224,"revision":3,"raft_term":2)";

TEST(LeasePrinter, AGrant) {
  auto response = MakeResponse<pb::LeaseGrantResponse>();
  response.set_id(kLease);
  response.set_ttl(300);
  EXPECT_EQ(PrinterFor("simple")->LeaseGrant(response), "lease 0568a226ef1e0c10 granted with TTL(300s)\n");
  EXPECT_EQ(PrinterFor("fields")->LeaseGrant(response),
            Cat({kFields, "\"ID\" : 389739655871728656\n\"TTL\" : 300\n"}));
  EXPECT_EQ(PrinterFor("json")->LeaseGrant(response),
            Cat({"{", kJson, ",\"ID\":389739655871728656,\"TTL\":300,\"Error\":\"\"}\n"}));
  EXPECT_EQ(PrinterFor("protobuf")->LeaseGrant(response), response.SerializeAsString());
}

TEST(LeasePrinter, ARevocation) {
  const auto response = MakeResponse<pb::LeaseRevokeResponse>();
  EXPECT_EQ(PrinterFor("simple")->LeaseRevoke(kLease, response), "lease 0568a226ef1e0c10 revoked\n");
  EXPECT_EQ(PrinterFor("fields")->LeaseRevoke(kLease, response), kFields);
  EXPECT_EQ(PrinterFor("json")->LeaseRevoke(kLease, response), Cat({"{\"header\":{", kJson, "}}\n"}));
}

TEST(LeasePrinter, TimeToLiveWithAndWithoutKeys) {
  LeaseTime time{.left = MakeResponse<pb::LeaseTimeToLiveResponse>(), .keys_requested = false};
  time.left.set_id(kLease);
  time.left.set_ttl(299);
  time.left.set_grantedttl(300);
  EXPECT_EQ(PrinterFor("simple")->LeaseTimeToLive(time),
            "lease 0568a226ef1e0c10 granted with TTL(300s), remaining(299s)\n");
  time.keys_requested = true;
  EXPECT_EQ(PrinterFor("simple")->LeaseTimeToLive(time),
            "lease 0568a226ef1e0c10 granted with TTL(300s), remaining(299s), attached keys([])\n");
  EXPECT_EQ(PrinterFor("json")->LeaseTimeToLive(time),
            Cat({"{", kJson, ",\"id\":389739655871728656,\"ttl\":299,\"granted-ttl\":300,\"keys\":null}\n"}));
  time.left.add_keys("lz/a");
  time.left.add_keys("lz/b\x01\xc3\xa9");
  EXPECT_EQ(PrinterFor("simple")->LeaseTimeToLive(time),
            "lease 0568a226ef1e0c10 granted with TTL(300s), remaining(299s), attached keys([lz/a "
            "lz/b\x01\xc3\xa9])\n");
  EXPECT_EQ(PrinterFor("fields")->LeaseTimeToLive(time),
            Cat({kFields,
                 "\"ID\" : 389739655871728656\n\"TTL\" : 299\n\"GrantedTTL\" : 300\n"
                 "\"Key\" : \"lz/a\"\n\"Key\" : \"lz/b\\x01\xc3\xa9\"\n"}));
  EXPECT_EQ(PrinterFor("json")->LeaseTimeToLive(time),
            Cat({"{", kJson, ",\"id\":389739655871728656,\"ttl\":299,\"granted-ttl\":300,",
                 "\"keys\":[\"bHovYQ==\",\"bHovYgHDqQ==\"]}\n"}));
  EXPECT_EQ(PrinterFor("protobuf")->LeaseTimeToLive(time), time.left.SerializeAsString());
}

TEST(LeasePrinter, AMissingLease) {
  LeaseTime time{.left = MakeResponse<pb::LeaseTimeToLiveResponse>(), .keys_requested = false};
  time.left.set_id(0x7b);
  time.left.set_ttl(-1);
  EXPECT_EQ(PrinterFor("simple")->LeaseTimeToLive(time), "lease 000000000000007b already expired\n");
  EXPECT_EQ(PrinterFor("fields")->LeaseTimeToLive(time),
            Cat({kFields, "\"ID\" : 123\n\"TTL\" : -1\n\"GrantedTTL\" : 0\n"}));
  EXPECT_EQ(PrinterFor("json")->LeaseTimeToLive(time),
            Cat({"{", kJson, ",\"id\":123,\"ttl\":-1,\"granted-ttl\":0,\"keys\":null}\n"}));
  time.left.set_id(-0x7b);
  EXPECT_EQ(PrinterFor("simple")->LeaseTimeToLive(time), "lease -00000000000007b already expired\n");
}

TEST(LeasePrinter, AListThatMayBeEmpty) {
  auto response = MakeResponse<pb::LeaseLeasesResponse>();
  EXPECT_EQ(PrinterFor("simple")->LeaseList(response), "found 0 leases\n");
  EXPECT_EQ(PrinterFor("fields")->LeaseList(response), kFields);
  EXPECT_EQ(PrinterFor("json")->LeaseList(response), Cat({"{", kJson, ",\"leases\":[]}\n"}));
  response.add_leases()->set_id(0x0568a226ef1e0c06);
  response.add_leases()->set_id(0x7b);
  EXPECT_EQ(PrinterFor("simple")->LeaseList(response),
            "found 2 leases\n0568a226ef1e0c06\n000000000000007b\n");
  EXPECT_EQ(PrinterFor("fields")->LeaseList(response),
            Cat({kFields, "\"ID\" : 389739655871728646\n\"ID\" : 123\n"}));
  EXPECT_EQ(PrinterFor("json")->LeaseList(response),
            Cat({"{", kJson, ",\"leases\":[{\"id\":389739655871728646},{\"id\":123}]}\n"}));
  EXPECT_EQ(PrinterFor("protobuf")->LeaseList(response), response.SerializeAsString());
}

TEST(LeasePrinter, ARenewalAndItsEnd) {
  auto response = MakeResponse<pb::LeaseKeepAliveResponse>();
  response.set_id(kLease);
  response.set_ttl(300);
  EXPECT_EQ(PrinterFor("simple")->LeaseKeepAlive(response),
            "lease 0568a226ef1e0c10 keepalived with TTL(300)\n");
  EXPECT_EQ(PrinterFor("fields")->LeaseKeepAlive(response),
            Cat({kFields, "\"ID\" : 389739655871728656\n\"TTL\" : 300\n"}));
  EXPECT_EQ(PrinterFor("json")->LeaseKeepAlive(response),
            Cat({"{", kJson, ",\"ID\":389739655871728656,\"TTL\":300}\n"}));
  EXPECT_EQ(PrinterFor("protobuf")->LeaseKeepAlive(response), response.SerializeAsString());
  EXPECT_EQ(PrinterFor("simple")->LeaseGone(kLease), "lease 0568a226ef1e0c10 expired or revoked.\n");
  for (const char* format : {"fields", "json", "protobuf"})
    EXPECT_EQ(PrinterFor(format)->LeaseGone(kLease), "");
}

TEST(LeasePrinter, JsonOfAResponseWithoutAHeader) {
  EXPECT_EQ(PrinterFor("json")->LeaseKeepAlive(pb::LeaseKeepAliveResponse()), "{\"ID\":0,\"TTL\":0}\n");
}

}  // namespace
}  // namespace cairn::ctl
