#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/telemetry/trace/batch_sender.h"
#include "kv/telemetry/trace/member.h"
#include "kv/telemetry/trace/span.h"

namespace cairn::kv::trace {

inline constexpr char kTraceEntriesPath[] = "/cairn.kv.v1.Tracing/TraceEntries";
inline constexpr std::size_t kMaxTracedEntries = 8192;  // In a message, and in each queue.

// Tells the other members which entries are traced. Best effort. Not thread-safe.
class PeerNotifier {
 public:
  explicit PeerNotifier(const TracedMember& member) : member_(member) {}

  void Step(std::span<const TracedEntry> entries);

  // Decodes a TraceEntriesRequest from a peer.
  static absl::StatusOr<std::vector<TracedEntry>> Decode(std::string_view message, raft::ClusterId cluster);

 private:
  using Urls = std::vector<std::string>;
  struct Peer {
    std::optional<BatchSender> sender;
    std::size_t dials = 0;
    std::vector<TracedEntry> queued;
  };

  void Send(const Urls& urls, Peer& peer) const;

  const TracedMember& member_;
  std::map<Urls, Peer> peers_;
};

}  // namespace cairn::kv::trace
