#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "kv/client/session.h"
#include "raft/base/status.h"
#include "tests/kv/client/fake_cluster.h"

namespace cairn::kv::client::testing {

// A one-member cluster and a client, for lock and election tests.
struct QueueFixture : ::testing::Test {
  std::unique_ptr<Session> Open(std::chrono::seconds ttl = std::chrono::seconds(60)) {
    auto session = Session::Open(client, {.ttl = ttl});
    EXPECT_TRUE(session.ok()) << MessageOf(session.status());
    return std::move(session).value_or(nullptr);
  }

  static std::string KeyOf(const std::string& name, const Session& session) {
    return fmt::format("{}/{:x}", name, session.lease());
  }

  // Whether the comparison succeeds.
  bool Holds(const pb::Compare& compare) {
    pb::TxnRequest txn;
    *txn.add_compare() = compare;
    return cluster.Txn(txn).succeeded();
  }

  FakeCluster cluster{1};
  Client client{cluster.endpoints()};
};

}  // namespace cairn::kv::client::testing
