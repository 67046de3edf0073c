#pragma once

#include <atomic>
#include <chrono>
#include <optional>
#include <set>

#include "raft/transport/transport.h"

namespace cairn::kv::node {

// Logs etcd's lines for the events that start scripts and container wait rules look for.
class EtcdLogLines {
 public:
  struct Status {
    bool ready = false;
    bool split_history = false;
  };

  void OnRejectedByOtherCluster() { rejected_by_other_cluster_ = true; }  // Thread-safe.
  void Step(Status status, const raft::TransportStats& transport, std::chrono::steady_clock::time_point now);

 private:
  std::atomic<bool> rejected_by_other_cluster_ = false;
  std::optional<std::chrono::steady_clock::time_point> report_mismatch_at_;
  std::set<raft::NodeId> connected_;  // At any time since the start.
  bool ready_ = false;
};

}  // namespace cairn::kv::node
