#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "kv/config/settings.h"
#include "kv/datadir/locked_directory.h"
#include "kv/model/member.h"
#include "raft/lineage/lineage.h"
#include "raft/transport/frame.h"

namespace cairn::kv {

// Stops a member that has founded a cluster alone, in the place of one that has lost its data.
//
// A cluster that grew from one member leaves that host with an --initial-cluster that lists nobody else, as
// kubeadm does. Without its data, such a member has no peer to ask. Only a call from the others shows that
// the cluster exists. Thread-safe.
class LoneFounder {
 public:
  // The other members call a missing one within a second of its end, and then twice a second. It is below the
  // time after which clients are told that there is no leader.
  static constexpr std::chrono::milliseconds kListenTime{1100};

  // `lineage` and `log` are those of the start. `settings` must outlive it.
  LoneFounder(const Settings& settings, const DirectoryOwner& identity, const raft::LineageTracker& lineage,
              const raft::RestoredState& log);

  // Whether the member should listen for kListenTime before it founds its cluster.
  [[nodiscard]] bool ShouldListen(const Members& members) const;
  // For Hello::receiver_tag, by which a founder in that member's place recognizes its cluster.
  [[nodiscard]] std::uint64_t TagOf(raft::NodeId id, const Members& members) const;
  void OnHello(const raft::Hello& hello, const Members& members);
  // Empty unless the member must stop for good.
  [[nodiscard]] std::string evidence() const;

 private:
  [[nodiscard]] bool IsAlone(const Members& members) const;
  [[nodiscard]] bool IsOfRecoveredCluster(const raft::Hello& hello) const;

  const Settings& settings_;
  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  const DirectoryOwner identity_;
  const bool is_empty_;
  const bool founded_alone_;
  mutable absl::Mutex mu_;
  std::string evidence_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv
