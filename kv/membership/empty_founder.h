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

// Stops a member that has founded a cluster on an empty disk, beside the one whose data it has lost.
//
// Such a member cannot tell that from a first start. Either it had no peer to ask, as on the first host of a
// cluster that kubeadm has grown, or the peers that responded had lost their disks too. Only a call from a
// member with the data shows that the cluster exists. Thread-safe.
class EmptyFounder {
 public:
  // The other members call a missing one within a second of its end, and then twice a second. It is below the
  // time after which clients are told that there is no leader.
  static constexpr std::chrono::milliseconds kListenTime{1100};

  // `log` is that of the start. `settings` and `lineage` must outlive it.
  EmptyFounder(const Settings& settings, const DirectoryOwner& identity, const raft::LineageTracker& lineage,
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
  [[nodiscard]] bool HasJustFounded() const;
  [[nodiscard]] bool IsOfRecoveredCluster(const raft::Hello& hello) const;
  [[nodiscard]] bool IsOfGrownCluster(const raft::Hello& hello, const Members& members) const;
  [[nodiscard]] bool IsReturningFounder(const raft::Hello& hello, const Members& members) const;

  const Settings& settings_;
  const raft::LineageTracker& lineage_;
  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  const DirectoryOwner identity_;
  const bool is_empty_;
  const bool founded_alone_;
  mutable absl::Mutex mu_;
  std::string evidence_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv
