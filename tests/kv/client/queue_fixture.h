#pragma once

#include <absl/functional/function_ref.h>
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <limits>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "kv/client/session.h"
#include "kv/client/wait.h"
#include "raft/base/status.h"
#include "tests/eventually.h"
#include "tests/kv/client/fake_cluster.h"

namespace cairn::kv::client::testing {

// A one-member cluster and a client, for lock and election tests.
struct QueueFixture : ::testing::Test {
  static constexpr CallOptions kShortCall = {.timeout = std::chrono::milliseconds(100)};
  static constexpr int kAll = std::numeric_limits<int>::max();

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

  // Returns once `call` has failed although the cluster has applied its write.
  void FailWithLostResponses(absl::FunctionRef<absl::Status()> call) {
    const std::int64_t before = cluster.revision();
    cluster.LoseTransactionResponses(kAll);
    EXPECT_TRUE(Eventually([&] { return !call().ok() && cluster.revision() > before; }));
    cluster.LoseTransactionResponses(0);
  }

  // Runs `call` while the cluster holds all requests until the session is lost.
  absl::Status RespondAfterTheLossOf(const Session& session,
                                     absl::FunctionRef<absl::Status(const WaitOptions&)> call) {
    cluster.Freeze(0);
    const std::stop_callback thaw(session.lost(), [this] { cluster.Thaw(0); });
    return call({.call = {.timeout = std::chrono::minutes(1)}});
  }

  FakeCluster cluster{1};
  Client client{cluster.endpoints()};
};

}  // namespace cairn::kv::client::testing
