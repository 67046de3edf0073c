#include "kv/config/feature_gates.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "kv/config/flag_syntax.h"
#include "kv/config/urls.h"

namespace cairn::kv {
namespace {

struct FeatureGate {
  std::string_view name;
  std::string_view behaviour;            // What cairn does, whatever the gate's value.
  std::optional<bool> unsupported = {};  // The value that cairn cannot honour.
};

// The gates of etcd 3.6 and 3.7.
constexpr auto kFeatureGates = std::to_array<FeatureGate>({
    {"AllAlpha", "SetMemberLocalAddr is not implemented, and the other gates are not needed", true},
    {"AllBeta", "these gates tune etcd's internals"},
    {"CompactHashCheck", "members always compare their state digests every second"},
    {"FastLeaseKeepAlive", "it tunes etcd's internals"},
    {"InitialCorruptCheck", "members compare their state digests every second while they serve, not before"},
    {"LeaseCheckpoint", "leases always keep their remaining time across leader changes", false},
    {"LeaseCheckpointPersist", "leases always keep their remaining time across restarts", false},
    {"PriorityRequest", "lease renewals and expiry always have priority", false},
    {"SetMemberLocalAddr",
     "the routing table selects the source address for peers, so firewalls and peer certificates must allow "
     "that one",
     true},
    {"StopGRPCServiceOnDefrag", "defragmentation does not block requests"},
    {"TxnModeWriteWithSharedBuffer", "it tunes etcd's internals"},
});

}  // namespace

void ExplainFeatureGates(std::string_view list, std::vector<std::string>& notices,
                         std::vector<std::string>& warnings) {
  for (const std::string& entry : SplitAtCommas(list)) {
    std::pair<std::string, std::string> parts = absl::StrSplit(entry, absl::MaxSplits('=', 1));
    absl::StripAsciiWhitespace(&parts.first);
    absl::StripAsciiWhitespace(&parts.second);
    const auto gate = std::ranges::find(kFeatureGates, std::string_view(parts.first), &FeatureGate::name);
    const std::optional<bool> value = ParseSwitch(parts.second);
    if (!value) {
      warnings.push_back(
          fmt::format("--feature-gates: ignoring '{}', which is not NAME=true or NAME=false", entry));
    } else if (gate == kFeatureGates.end()) {
      warnings.push_back(
          fmt::format("--feature-gates: cairn cannot honour {}: it is not a gate of etcd 3.6 or 3.7", entry));
    } else if (value == gate->unsupported) {
      warnings.push_back(fmt::format("--feature-gates: cairn cannot honour {}: {}", entry, gate->behaviour));
    } else {
      notices.push_back(
          fmt::format("--feature-gates: {} has no effect in cairn: {}", entry, gate->behaviour));
    }
  }
}

}  // namespace cairn::kv
