#pragma once

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>

#include "cmd/cairn-bench/load/measure.h"
#include "tests/eventually.h"
#include "tests/kv/client/fake_cluster.h"

namespace cairn::bench::testing {

// Runs a load, without warm-up, against an in-process fake member that can delay or reject requests.
class SingleMemberTest : public ::testing::Test {
 protected:
  SingleMemberTest() {
    options_.clients = 1;
    options_.threads = 1;
    options_.endpoints = node_.endpoints();
  }

  void Begin(std::int64_t total = 0) {
    phase_.BeginMeasuring(total);
    const auto channel = kv::client::MakeChannel(options_.endpoints[0], {.own_connection = true});
    loop_ = MakeLoop({.options = options_,
                      .phase = phase_,
                      .sequence = sequence_,
                      .channels = {channel},
                      .clients = options_.clients,
                      .thread = 0});
  }

  // Runs until `calls` requests have reached the member.
  void RunUntil(int calls) {
    Begin();
    std::thread thread([this] { loop_->Run(); });
    WaitForCalls(calls);
    phase_.Stop();
    thread.join();
  }

  void WaitForCalls(int calls) {
    EXPECT_TRUE(Eventually([&] { return node_.calls(0) >= calls; })) << node_.calls(0) << " of " << calls;
  }

  IntervalStats total() const { return loop_->stats().Total(); }
  const std::map<std::string, std::int64_t>& error_texts() const { return loop_->stats().error_texts(); }

  kv::client::testing::FakeCluster node_{1};
  LoadOptions options_;
  Phase phase_;
  std::atomic<std::int64_t> sequence_ = 0;
  std::unique_ptr<LoadLoop> loop_;  // After Begin().
};

}  // namespace cairn::bench::testing
