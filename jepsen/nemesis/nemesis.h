#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "jepsen/cluster/cairnctl.h"
#include "jepsen/cluster/cluster.h"
#include "raft/base/rng.h"

namespace cairn::jepsen {

// cairnd takes a snapshot and releases its log at most every 5 s.
inline constexpr std::chrono::milliseconds kUntilLogIsReleased{6000};

// Ends a fault. It may refer to the cluster, but not to the Rng.
using Healer = std::function<absl::Status()>;

// The description of an injected fault, for faults.jsonl.
struct FaultRecord {
  std::optional<std::size_t> node;  // Unset unless exactly one member is affected.
  std::string detail;
  std::string outcome = {};                   // See Nemesis::outcome().
  std::vector<SavedSnapshot> snapshots = {};  // Taken during the fault; the run restores and checks them.
  Healer heal = {};                           // A FaultFunction's End(); may be empty.
  bool missed = false;                        // The cluster offered no occasion, so nothing was injected.
};

// Injects one fault: Begin() and End() are each called once, on the main thread. An error means that the
// cluster did not meet the fault's precondition, reacted wrongly, or did not recover.
class Nemesis {
 public:
  virtual ~Nemesis() = default;
  virtual absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) = 0;
  // Heals the fault. The cluster may still be recovering on return.
  virtual absl::Status End(TortureCluster& cluster) = 0;
  // After End(): how the cluster dealt with the fault, where there are several correct ways.
  virtual std::string outcome() const { return ""; }
  // After End(): if the cluster was restored or forced, a revision that is not below its first one.
  std::optional<std::int64_t> first_revision() const { return first_revision_; }

 protected:
  absl::Status SetFirstRevision(const absl::StatusOr<std::int64_t>& revision) {
    if (revision.ok()) first_revision_ = *revision;
    return revision.status();
  }

 private:
  std::optional<std::int64_t> first_revision_;
};

// The usual form of a nemesis: its Begin(), whose record has the outcome and the End(). A class is for a
// fault whose steps share much state, or whose End() decides the outcome.
using FaultFunction = absl::StatusOr<FaultRecord> (*)(TortureCluster& cluster, Rng& rng);
using NemesisFactory = std::unique_ptr<Nemesis> (*)();

// At most one fault per layer is active; faults of different layers may overlap.
enum class Layer : std::uint8_t {
  kProcess,
  kNetwork,
  kDisk,
  kClock,
  kDestination,
  kSnapshot,
  // The following layers exclude each other. They start in a healthy cluster, which must be healthy again
  // before the next round of faults.
  kMembers,
  kDamage,
  kExclusive,   // Checks the cluster's reaction, so it overlaps with nothing.
  kOldData,     // Like kExclusive, and the members may report lost entries.
  kNewCluster,  // Like kExclusive, and ends with a new cluster that has the data of the old one.
};

// A requirement of a fault, beyond local processes.
enum class Prerequisite : std::uint8_t {
  kNothing,
  kThreeNodes,
  kFiveNodes,
  kCairn,      // Features of cairnd, such as the test clock and checksums on all data.
  kSmallDisk,  // Permission to mount.
  kArchive,
  kNoArchive,  // The check of the archive follows one cluster.
  kCairnctl,
  kSecondServer,
  kSelfManaged,
  kMemberCommands,  // The harness adds and removes members, which a self-managed cluster does itself.
};

// An entry of the table in registry.cc.
struct NemesisKind {
  std::string_view name;
  std::string_view summary;
  Layer layer;
  std::vector<Prerequisite> needs;
  std::variant<FaultFunction, NemesisFactory> fault;
  bool in_all = true;  // If false, `all` includes it only with --self-managed.
  // If set, a longer run opens with this form of the fault, which hits the leader.
  FaultFunction at_leader = nullptr;
  std::string_view group = {};  // Its heading in --help.
};
const std::deque<NemesisKind>& NemesisKinds();
// For a program that brings faults of its own. REQUIRES: no other thread runs yet.
void AddNemesisGroup(std::string_view group, std::initializer_list<NemesisKind> kinds);
std::unique_ptr<Nemesis> MakeNemesis(FaultFunction inject);
std::unique_ptr<Nemesis> MakeNemesis(const NemesisKind& kind);

// Picks the running members that a fault targets: usually one, biased towards the leader; sometimes several
// or all.
std::vector<std::size_t> PickVictims(TortureCluster& cluster, Rng& rng);

// Picks one member, biased towards the leader.
std::size_t PickVictim(TortureCluster& cluster, Rng& rng);

// A random member other than `node`. REQUIRES: there is one.
std::size_t PickOther(const TortureCluster& cluster, std::size_t node, Rng& rng);

// "n1, n3".
std::string NamesOf(const std::vector<std::size_t>& nodes);

// Describes a fault such as "n1, n3 killed".
FaultRecord FaultAt(const std::vector<std::size_t>& nodes, std::string_view action, Healer heal = {});

// The same for a fault that could not be injected.
FaultRecord Missed(const std::vector<std::size_t>& nodes, std::string_view why, Healer heal = {});

// Healers that start the members, let their syncs pass, or restore all links.
Healer ThenStart(TortureCluster& cluster, const std::vector<std::size_t>& nodes);
Healer ThenOpenGates(TortureCluster& cluster, const std::vector<std::size_t>& nodes);
Healer ThenHealLinks(TortureCluster& cluster);

// Puts `bytes` at once, as 1 to 16 values, since the small values of the workloads fill no link. Waits a few
// seconds for the responses and describes the result. A put may fail, as other faults can be active.
std::string WriteBurst(TortureCluster& cluster, std::size_t bytes, Rng& rng);

}  // namespace cairn::jepsen
