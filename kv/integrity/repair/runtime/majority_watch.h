#pragma once

#include <atomic>
#include <thread>

#include "kv/apply/database.h"
#include "kv/datadir/identity.h"
#include "kv/datadir/repair_files.h"
#include "raft/transport/peer_url.h"

namespace cairn::node {

// For a quarantined member, which keeps voting until the others can do without it: finds out, on a thread of
// its own, when they can and the back-off has passed. The arguments outlive it.
class MajorityWatch {
 public:
  MajorityWatch(const kv::KvDatabase& database, const Identity& identity, const RepairHistory& history,
                const raft::TlsCredentialsFor& tls);

  [[nodiscard]] bool can_repair() const { return can_repair_; }

 private:
  std::atomic<bool> can_repair_{false};
  std::jthread thread_;
};

}  // namespace cairn::node
