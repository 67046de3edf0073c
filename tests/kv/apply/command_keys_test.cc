#include "kv/apply/command_keys.h"

#include <gtest/gtest.h>

#include "etcd/rpc.pb.h"
#include "kv/model/session_command.h"
#include "kv/model/user_command.h"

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

}  // namespace
}  // namespace cairn::kv
