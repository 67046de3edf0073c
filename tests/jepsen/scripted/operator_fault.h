#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/cluster/cluster.h"
#include "jepsen/cluster/node.h"
#include "tests/jepsen/scripted/membership_observer.h"
#include "tests/jepsen/scripted/outsider.h"

namespace cairn::jepsen {

// Restarts members after they exit, as a service manager does. Main thread only.
class ServiceManager {
 public:
  explicit ServiceManager(TortureCluster& cluster) : cluster_(cluster) {}  // `cluster` must outlive it.
  ~ServiceManager() { ReleaseAll(); }
  ServiceManager(const ServiceManager&) = delete;
  ServiceManager& operator=(const ServiceManager&) = delete;

  // From now on the member may exit, and Poll() starts it if it is down.
  void Supervise(std::size_t node);
  void ReleaseAll();

  // Call every few milliseconds. Fails if a member has died of a signal that the harness did not send.
  absl::Status Poll();

 private:
  TortureCluster& cluster_;
  std::map<std::size_t, std::chrono::steady_clock::time_point> next_start_;  // By supervised node.
};

// An operator's act, and its correction, all within Begin().
//
// Besides the checks of MembershipObserver, every wait checks that the healthy members accept writes, and
// that no member responds for another cluster. At the end, all nodes must be voters that serve from their
// own data directories, have no outsider's data, and keep no record of a removed peer.
class OperatorFault : public Nemesis {
 public:
  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) final;
  absl::Status End(TortureCluster& /*cluster*/) final { return absl::OkStatus(); }
  std::string outcome() const final { return crashes_ ? crashes_->description() : ""; }

 protected:
  static constexpr std::string_view kRejectionWarning = "the other members do not admit this process";

  // These are valid during Inject().
  MembershipObserver& observer() { return observer_.value(); }
  ServiceManager& supervisor() { return supervisor_.value(); }

  // All members but `victims` must accept writes. Until the first call, none has to.
  void ExpectServiceWithout(const std::vector<std::size_t>& victims);
  void ExpectNoService() { healthy_.clear(); }
  // Takes the cluster ID of `node` as the one that all must have.
  absl::Status AdoptClusterId(std::size_t node);

  // Kills the member and deletes its data. Its flags then keep it from founding a cluster.
  absl::Status LoseVolume(std::size_t node);
  // Without --self-managed, sets --initial-cluster-state=existing, as the installation guide says.
  void ForbidFounding(std::size_t node);
  // Returns the kills at the steps of a change, which the final wait uses too.
  StepCrashes* CrashAtSteps(std::size_t joiner, Rng& rng);

  // Waits until the member responds with the ID that its data directory has.
  absl::Status AwaitOwnDirectory(std::size_t node);
  // Waits for the exit of a member that may exit, or of an outsider.
  absl::StatusOr<ExitStatus> AwaitExit(ServerNode& node);
  // The exit code must be 1, and `log` must have a new line with `words`.
  absl::Status AwaitFailure(ServerNode& node, ServerLog& log, std::string_view words);
  // Tries to put a key that no member may ever have.
  static absl::Status PutOutsiderKey(const Outsider& outsider);
  // Starts the outsiders, and waits until each has logged kRejectionWarning. None may exit or serve.
  absl::Status StartRejected(std::span<const Outsider> outsiders);
  // Observes them for longer than an admission takes. None may exit or serve.
  absl::Status CheckStayRejected(std::span<const Outsider> outsiders);
  // Whether `cairnctl doctor`, with `node` as its endpoint, has the finding `copy`.
  absl::StatusOr<bool> DoctorFindsCopy(std::size_t node);

 private:
  // Begins in a healthy cluster. On return, the cluster must be able to converge without a command.
  virtual absl::StatusOr<FaultRecord> Inject(TortureCluster& cluster, Rng& rng) = 0;

  absl::Status Poll();
  absl::Status AwaitWhileRejected(std::span<const Outsider> outsiders, const std::string& what,
                                  absl::FunctionRef<bool()> condition);
  absl::Status CheckClusterId(std::size_t node, std::uint64_t id) const;
  absl::Status CheckServesOwnCluster(std::size_t node);
  absl::Status CheckPeerRecords(std::size_t node);

  TortureCluster* cluster_ = nullptr;
  std::optional<MembershipObserver> observer_;
  std::optional<ServiceManager> supervisor_;
  std::optional<StepCrashes> crashes_;
  std::vector<std::size_t> healthy_;
  std::uint64_t cluster_id_ = 0;
  std::chrono::steady_clock::time_point next_probe_;
};

// These read cairnd's data directory (docs/formats/data-directory.md). A missing file counts as empty.

// The member ID in `identity`.
std::optional<std::uint64_t> StoredMemberId(const ServerNode& node);
// The member IDs in `peers`.
std::set<std::uint64_t> StoredPeerIds(const ServerNode& node);

}  // namespace cairn::jepsen
