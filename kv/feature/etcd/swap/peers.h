#pragma once

#include <absl/synchronization/mutex.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cairn/repair.pb.h"
#include "kv/apply/database.h"
#include "kv/datadir/identity.h"
#include "kv/feature/etcd/swap/agreement.h"
#include "kv/feature/etcd/swap/inspect.h"
#include "kv/feature/repair/protocol/service.h"
#include "kv/model/progress.h"
#include "kv/node/ports.h"

namespace cairn::kv::etcd::swap {

inline constexpr std::size_t kMaxPeers = 256;

// What a conversion uses of its process.
struct SwapEnvironment {
  node::Ports& ports;
  DatabaseOptions database;
};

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
  std::unique_ptr<node::Ports::PeerService> service_;  // Last, so that it stops first.
};

// A converting member's calls to the others. They block. One thread; `environment` must outlive it.
class SwapPeers {
 public:
  // In random order, so that a source that fails is not the only one tried.
  struct Poll {
    std::vector<State> converting;
    std::vector<std::uint64_t> running;  // These members have the chosen store.
  };

  // Every failure is Unavailable. It must not outlive this object.
  using Connection = std::function<absl::StatusOr<v1::ComparisonResponse>(const v1::ComparisonRequest&)>;

  SwapPeers(const DirectoryOwner& self, const SwapEnvironment& environment)
      : self_(self), environment_(environment) {}

  // Sends `own` to every known peer. Fails if one is still etcd, or reports that this member was removed.
  absl::StatusOr<Poll> Exchange(const State& own, PeerServer& server);
  // Names the members that were missing from the last poll, with the causes.
  [[nodiscard]] std::string DescribeMissing() const;
  absl::Status CopyStore(std::uint64_t member, const std::string& directory, const Progress& progress) const;
  [[nodiscard]] absl::StatusOr<Connection> Connect(std::uint64_t member) const;

 private:
  struct Peer {
    std::uint64_t id = 0;
    std::string name;
    repair::Response response = absl::UnavailableError("not called yet");
  };

  [[nodiscard]] v1::RepairRequest NewRequest() const;
  [[nodiscard]] absl::StatusOr<std::string> UrlOf(std::uint64_t member) const;
  void Learn(const State& state);
  void CallAll(const State& own);

  const DirectoryOwner self_;
  const SwapEnvironment& environment_;
  std::map<std::string, Peer> peers_;  // By URL.
};

}  // namespace cairn::kv::etcd::swap
