#pragma once

#include <absl/synchronization/mutex.h>

#include <map>
#include <memory>
#include <optional>

#include "cairn/repair.pb.h"
#include "kv/api/peer/offline_server.h"
#include "kv/datadir/identity.h"
#include "kv/etcd/swap/agreement.h"
#include "kv/etcd/swap/environment.h"
#include "kv/etcd/swap/inspect.h"
#include "kv/integrity/repair/open_snapshots.h"

namespace cairn::kv::etcd::swap {

inline constexpr std::size_t kMaxPeers = 256;

// The peer port of a converting member: exchanges states, and serves etcd's log and the offered store.
// Thread-safe. It serves calls until it is destroyed. `etcd` must outlive it.
class PeerServer {
 public:
  PeerServer(const DirectoryOwner& self, const EtcdFiles& etcd) : self_(self), etcd_(etcd) {}

  absl::Status Start(const SwapEnvironment& environment);
  void Publish(const State& state);
  // Closes the previous store, which fails the copies in flight. `store` may be null.
  void Offer(std::unique_ptr<KvDatabase> store);
  // The states that peers have sent since the last call, by member.
  std::map<std::uint64_t, State> TakeReceived();
  absl::StatusOr<v1::ComparisonResponse> ListOfferedItems(const std::string& after);

 private:
  repair::Response Serve(const v1::RepairRequest& request);
  repair::Response ServeComparison(const v1::RepairRequest& request);

  const DirectoryOwner self_;
  const EtcdFiles& etcd_;
  absl::Mutex mu_;
  State state_ ABSL_GUARDED_BY(mu_);
  std::map<std::uint64_t, State> received_ ABSL_GUARDED_BY(mu_);
  absl::Mutex store_mu_;  // Held during disk reads.
  std::unique_ptr<KvDatabase> store_ ABSL_GUARDED_BY(store_mu_);
  std::optional<repair::OpenSnapshots> snapshots_ ABSL_GUARDED_BY(store_mu_);
  api::OfflinePeerServer server_;  // Last, so that it stops first.
};

}  // namespace cairn::kv::etcd::swap
