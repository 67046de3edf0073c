#pragma once

#include <gmock/gmock.h>

#include <cstdlib>

#include "kv/client/recipes/transaction.h"
#include "kv/client/wait.h"
#include "raft/base/status.h"
#include "tests/eventually.h"
#include "tests/kv/client/recipes/must.h"

namespace cairn::kv::client::recipes {

using namespace std::chrono_literals;

// A client of the server that tests/integration/client/recipes_test.py starts.
class LiveFixture : public testing::Test {
 protected:
  // Together these exceed the server's response limit of 32 MiB.
  static constexpr int kLargeValues = 34;
  static std::string LargeValue(int number) { return std::to_string(number) + std::string(1 << 20, 'v'); }

  static std::string EndpointList(const char* variable = "RECIPES_ENDPOINTS") {
    const char* const list = secure_getenv(variable);
    CAIRN_ASSERT(list != nullptr, "run this through tests/integration/client/recipes_test.py");
    return list;
  }
  mvccpb::KeyValue Get(const std::string& key) {
    return Must(ReadSet::Read(client, {GetOp(key)}, {})).At(key);
  }
  void Write(const pb::RequestOp& op) { Must(TryWrite(client, {.ops = {op}}, {})); }
  // A caller's transaction, whose commits Effects() counts.
  pb::TxnRequest Effect() const {
    pb::TxnRequest txn;
    *txn.add_success() = PutOp(name, "effect");
    return txn;
  }
  pb::TxnRequest FailingEffect() const {
    pb::TxnRequest txn = Effect();
    *txn.add_compare() = ModifiedAt(name, 1);
    return txn;
  }
  std::int64_t Effects() { return Get(name).version(); }

  Client client{Must(ParseEndpoints(EndpointList()))};
  const std::string name = testing::UnitTest::GetInstance()->current_test_info()->name();
  const WaitOptions no_wait{.timeout = 0ms};
  const WaitOptions long_wait{.timeout = 20s};
};

}  // namespace cairn::kv::client::recipes
