#pragma once

#include <atomic>
#include <stop_token>

#include "kv/apply/database.h"
#include "kv/datadir/identity.h"
#include "kv/datadir/repair_files.h"
#include "kv/feature/repair/protocol/procedure.h"
#include "kv/membership/peer_caller.h"
#include "raft/lineage/lineage.h"
#include "raft/thread/thread.h"
#include "raft/transport/peer_url.h"

namespace cairn::kv::repair {

// Makes the procedure's calls to peer ports until it ends. `stop` is checked between calls. Blocks; any
// thread.
absl::Status RunOnPeers(Procedure& procedure, const DirectoryOwner& self, const raft::TlsCredentialsFor& tls,
                        const raft::Lineage& lineage = {}, const std::stop_token& stop = {});

// Polls, on its own thread, until the other members form a healthy majority and the back-off has passed. A
// quarantined member keeps voting until then. The arguments must outlive this object.
class MajorityMonitor {
 public:
  MajorityMonitor(const KvDatabase& database, const DirectoryOwner& identity, const RepairHistory& history,
                  const raft::TlsCredentialsFor& tls, const raft::LineageTracker& lineage);

  [[nodiscard]] bool can_repair() const { return can_repair_; }

 private:
  std::atomic<bool> can_repair_{false};
  Thread thread_;
};

}  // namespace cairn::kv::repair
