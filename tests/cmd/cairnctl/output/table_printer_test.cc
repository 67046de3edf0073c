#include <gtest/gtest.h>

#include "cmd/cairnctl/output/printer.h"
#include "tests/cmd/cairnctl/output/printing.h"

// etcdctl prints no tables for these responses, so the golden strings come from cairnctl.
namespace cairn::ctl {
namespace {

mvccpb::KeyValue TableKv(const std::string& key, const std::string& value, std::int64_t lease = 0) {
  mvccpb::KeyValue kv;
  kv.set_key(key);
  kv.set_value(value);
  kv.set_create_revision(2);
  kv.set_mod_revision(11);
  kv.set_version(6);
  kv.set_lease(lease);
  return kv;
}

constexpr std::string_view kTwoKeys =
    R"(+-----+--------+-----------------+--------------+---------+------------------+
| KEY | VALUE  | CREATE REVISION | MOD REVISION | VERSION |      LEASE       |
+-----+--------+-----------------+--------------+---------+------------------+
|   a |      4 |               2 |           11 |       6 |                  |
|   b | "x\ty" |               2 |           11 |       6 | 0568a226ef1e0c10 |
+-----+--------+-----------------+--------------+---------+------------------+
)";

pb::RangeResponse TwoRows() {
  pb::RangeResponse response;
  *response.add_kvs() = TableKv("a", "4");
  *response.add_kvs() = TableKv("b", "x\ty", kLease);
  return response;
}

TEST(TablePrinter, KeysWithTheirMetadata) { EXPECT_EQ(MakeTablePrinter()->Get(TwoRows()), kTwoKeys); }

TEST(TablePrinter, APutWithThePreviousValue) {
  pb::PutResponse response;
  response.mutable_header()->set_revision(12);
  constexpr std::string_view kPut = R"(+----------+
| REVISION |
+----------+
|       12 |
+----------+
)";
  EXPECT_EQ(MakeTablePrinter()->Put(response), kPut);
  *response.mutable_prev_kv() = TableKv("a", "4");
  std::string expected(kPut);
  expected += R"(+-----+-------+-----------------+--------------+---------+-------+
| KEY | VALUE | CREATE REVISION | MOD REVISION | VERSION | LEASE |
+-----+-------+-----------------+--------------+---------+-------+
|   a |     4 |               2 |           11 |       6 |       |
+-----+-------+-----------------+--------------+---------+-------+
)";
  EXPECT_EQ(MakeTablePrinter()->Put(response), expected);
}

TEST(TablePrinter, ATransactionAndItsResponsesInTheirOrder) {
  pb::TxnResponse response;
  response.mutable_header()->set_revision(12);
  response.set_succeeded(true);
  *response.add_responses()->mutable_response_range() = TwoRows();
  pb::DeleteRangeResponse& deleted = *response.add_responses()->mutable_response_delete_range();
  deleted.mutable_header()->set_revision(12);
  deleted.set_deleted(3);
  std::string expected = R"(+-----------+----------+
| SUCCEEDED | REVISION |
+-----------+----------+
|      true |       12 |
+-----------+----------+
)";
  expected += kTwoKeys;
  expected += R"(+---------+----------+
| DELETED | REVISION |
+---------+----------+
|       3 |       12 |
+---------+----------+
)";
  EXPECT_EQ(MakeTablePrinter()->Txn(response), expected);
}

TEST(TablePrinter, EventsWithTheValueBefore) {
  pb::WatchResponse response;
  mvccpb::Event& put = *response.add_events();
  *put.mutable_kv() = TableKv("a", "5");
  *put.mutable_prev_kv() = TableKv("a", "4");
  mvccpb::Event& deletion = *response.add_events();
  deletion.set_type(mvccpb::Event::DELETE);
  deletion.mutable_kv()->set_key("a");
  deletion.mutable_kv()->set_mod_revision(12);
  EXPECT_EQ(MakeTablePrinter()->Watch(response),
            R"(+--------+-----+-------+-----------------+--------------+---------+-------+----------------+
|  TYPE  | KEY | VALUE | CREATE REVISION | MOD REVISION | VERSION | LEASE | PREVIOUS VALUE |
+--------+-----+-------+-----------------+--------------+---------+-------+----------------+
|    PUT |   a |     5 |               2 |           11 |       6 |       |              4 |
| DELETE |   a |       |               0 |           12 |       0 |       |                |
+--------+-----+-------+-----------------+--------------+---------+-------+----------------+
)");
}

TEST(TablePrinter, ALeaseWithItsKeys) {
  LeaseTime time{.left = {}, .keys_requested = true};
  time.left.set_id(kLease);
  time.left.set_grantedttl(300);
  time.left.set_ttl(299);
  time.left.add_keys("a");
  time.left.add_keys("b");
  EXPECT_EQ(MakeTablePrinter()->LeaseTimeToLive(time), R"(+------------------+-------------+-----+------+
|      LEASE       | GRANTED TTL | TTL | KEYS |
+------------------+-------------+-----+------+
| 0568a226ef1e0c10 |         300 | 299 |  a b |
+------------------+-------------+-----+------+
)");
}

}  // namespace
}  // namespace cairn::ctl
