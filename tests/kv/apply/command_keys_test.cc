#include "kv/apply/command_keys.h"

#include <gtest/gtest.h>

#include <string>

#include "etcd/rpc.pb.h"
#include "kv/model/command.h"

namespace cairn::kv {
namespace {

TEST(CommandKeys, CountsTheLongerBranchInsideEnvelopes) {
  etcdserverpb::TxnRequest txn;
  txn.add_compare()->set_key("k");
  txn.add_success()->mutable_request_put()->set_key("k");
  txn.add_failure()->mutable_request_put()->set_value("v");
  txn.add_failure()->mutable_request_range()->set_key("k");
  txn.add_failure()->mutable_request_txn()->add_success()->mutable_request_delete_range()->set_range_end("z");
  const Payload inner =
      EncodeInSession({.session = SessionId{1}, .sequence = 1}, CommandKind::kTxn, txn.SerializeAsString());
  const Payload command = EncodeAsUser({.user = "u"}, inner.bytes());
  EXPECT_EQ(KeysOfCommand(command.bytes()), 18U);
  for (std::size_t size = 0; size < command.size(); ++size)
    EXPECT_GE(KeysOfCommand(command.bytes().substr(0, size)), 1U);
}

std::string KeyOfRequest(CommandKind kind, const google::protobuf::Message& request) {
  return std::string(KeyOfCommand(EncodeCommand(kind, request.SerializeAsString()).bytes()));
}

etcdserverpb::PutRequest PutOfKey(const std::string& key) {
  etcdserverpb::PutRequest put;
  put.set_key(key);
  put.set_value("value");
  return put;
}

TEST(CommandKey, IsTheKeyOfAPut) { EXPECT_EQ(KeyOfRequest(CommandKind::kPut, PutOfKey("put")), "put"); }

TEST(CommandKey, IsTheFirstPutOfATxnAndNotItsCompare) {
  etcdserverpb::TxnRequest txn;
  txn.add_compare()->set_key("lock");
  EXPECT_EQ(KeyOfRequest(CommandKind::kTxn, txn), "");
  *txn.add_success()->mutable_request_put() = PutOfKey("first");
  *txn.add_success()->mutable_request_put() = PutOfKey("second");
  EXPECT_EQ(KeyOfRequest(CommandKind::kTxn, txn), "first");
}

TEST(CommandKey, IsFoundInAnEnvelopeUnlessTruncated) {
  const Payload command = EncodeInSession({.session = SessionId{7}, .sequence = 1}, CommandKind::kPut,
                                          PutOfKey("put").SerializeAsString());
  const std::size_t end_of_key = command.bytes().find("put") + 3;
  for (std::size_t size = 0; size <= command.size(); ++size) {
    EXPECT_EQ(KeyOfCommand(command.bytes().substr(0, size)), size < end_of_key ? "" : "put") << size;
  }
}

TEST(CommandKey, OtherKindsHaveNone) { EXPECT_EQ(KeyOfRequest(CommandKind::kCompact, PutOfKey("put")), ""); }

}  // namespace
}  // namespace cairn::kv
