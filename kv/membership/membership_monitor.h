#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "kv/apply/database.h"
#include "kv/datadir/data_directory.h"
#include "kv/datadir/seen_peers.h"
#include "kv/model/member.h"
#include "raft/base/types.h"
#include "raft/core/member_config.h"
#include "raft/replica/ports.h"
#include "raft/replica/runtime/runtime.h"

namespace cairn::kv {

// The error that stops a member after its removal from the cluster.
absl::Status RemovalError(const std::string& reason);
bool IsRemovalError(const absl::Status& status);
// Marks an error after which this member has lost its vote or entries, and can continue only under a new ID.
absl::Status MarkIdentityLost(absl::Status status);
bool IsIdentityLost(const absl::Status& status);

// Follows the applied membership: this member's promotion or removal, and changes of its peers.
// Thread-safe, except for Step(). REQUIRES, for every call: the store is open.
class MembershipMonitor {
 public:
  MembershipMonitor(const KvDatabase& database, const DataDirectory& directory, SeenPeers& seen_peers)
      : database_(database), directory_(directory), seen_peers_(seen_peers) {}

  absl::Status Step(raft::ReplicaRuntime& replica);  // An error is final.
  absl::Status CheckNotRemoved();                    // Fails with a RemovalError().
  void OnRemovalReported(std::string_view reason);
  [[nodiscard]] bool IsLearner() const;

 private:
  [[nodiscard]] bool IsLearnerIn(const Members& members) const;
  absl::Status RecordIncarnations();

  const KvDatabase& database_;
  const DataDirectory& directory_;
  SeenPeers& seen_peers_;
  std::shared_ptr<const Members> seen_members_;  // As last passed to the replica.
  bool lacks_space_ = false;                     // For recording those, which each step then tries again.
  std::atomic<bool> is_learner_{true};           // As last seen by Step().
  absl::Mutex removal_mu_;
  std::string removal_ ABSL_GUARDED_BY(removal_mu_);  // The reason that a peer reported, or empty.
};

// Returns the other members' URLs and incarnations for the transport. The membership entry takes precedence
// over the applied state; an incarnation missing from both comes from `seen`.
std::vector<raft::PeerPort::Peer> PeersOf(raft::NodeId self, const raft::Membership& membership,
                                          const Members& applied, const SeenPeers& seen);

}  // namespace cairn::kv
