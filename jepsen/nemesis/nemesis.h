#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/cluster/cluster.h"
#include "raft/base/rng.h"

namespace cairn::jepsen {

// What a fault has done, for people.
struct Strike {
  std::optional<std::size_t> node;  // None: several.
  std::string detail;
  std::string outcome = {};  // See Nemesis::outcome().
};

// One fault: made, begun once, ended once. Main thread only. An error means that the cluster is not as the
// fault needs it, or did not come back from it.
class Nemesis {
 public:
  virtual ~Nemesis() = default;
  virtual absl::StatusOr<Strike> Begin(Cluster& cluster, Rng& rng) = 0;
  // Takes it back. The cluster may need some time yet, and nobody waits for it here.
  virtual absl::Status End(Cluster& cluster) = 0;
  // After End(): how the cluster dealt with the fault, where there are several correct ways.
  virtual std::string outcome() const { return ""; }
};

// Faults of different layers can be on at the same time; of one layer, one.
enum class Layer : std::uint8_t {
  kProcess,
  kNetwork,
  kDisk,
  kClock,
  // These begin in a healthy cluster, and it is healthy again before the next faults. Only one is on at a
  // time.
  kMembers,
  kDamage,
  kAlone,  // Checks the cluster's reaction, so no other fault is on.
};

// What a fault needs beyond processes on this machine.
enum class Need : std::uint8_t {
  kNothing,
  kThreeNodes,
  kFiveNodes,
  kCairn,      // What only cairnd has: a clock that can be set, checksums on all that it reads.
  kSmallDisk,  // The right to mount.
  kProxies,    // Links that can be bad, and not only cut.
};

// A line of the table in registry.cc.
struct NemesisKind {
  std::string_view name;
  std::string_view summary;
  Layer layer;
  std::vector<Need> needs;
  std::unique_ptr<Nemesis> (*make)();
};
const std::vector<NemesisKind>& NemesisKinds();

}  // namespace cairn::jepsen
