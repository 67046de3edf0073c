#include "kv/telemetry/trace/peer_notifier.h"

#include <algorithm>
#include <utility>

#include "cairn/traced_entries.pb.h"

namespace cairn::kv::trace {

void PeerNotifier::Step(std::span<const TracedEntry> entries) {
  const std::vector<Urls> members = member_.peer_urls();
  std::erase_if(peers_, [&](const auto& peer) { return std::ranges::count(members, peer.first) == 0; });
  for (const Urls& urls : members) {
    if (urls.empty()) continue;
    Peer& peer = peers_[urls];
    for (const TracedEntry& entry : entries) {
      if (peer.queued.size() < kMaxTracedEntries) peer.queued.push_back(entry);
    }
    // A new channel takes the next URL and the current certificates. Older members respond UNIMPLEMENTED.
    const std::optional<grpc::Status> status = peer.sender ? peer.sender->Poll() : std::nullopt;
    if (status && status->error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) peer.sender.reset();
    if (!peer.queued.empty()) Send(urls, peer);
  }
}

void PeerNotifier::Send(const Urls& urls, Peer& peer) const {
  if (!peer.sender) {
    auto channel = member_.dial(urls[peer.dials++ % urls.size()]);
    if (!channel.ok()) return;
    peer.sender.emplace(*std::move(channel), kTraceEntriesPath);
  }
  if (peer.sender->busy()) return;
  v1::TraceEntriesRequest request;
  request.set_cluster(member_.cluster.value());
  for (const TracedEntry& entry : std::exchange(peer.queued, {})) {
    auto& out = *request.add_entries();
    out.set_index(entry.index.value());
    out.set_trace_id_high(entry.request.trace_high);
    out.set_trace_id_low(entry.request.trace_low);
    out.set_parent_span_id(entry.request.span);
  }
  peer.sender->Send(request);
}

absl::StatusOr<std::vector<TracedEntry>> PeerNotifier::Decode(std::string_view message,
                                                              raft::ClusterId cluster) {
  constexpr std::size_t kMaxEntryBytes = 48;
  v1::TraceEntriesRequest request;
  if (message.size() > kMaxTracedEntries * kMaxEntryBytes ||
      !request.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return absl::InvalidArgumentError("the TraceEntriesRequest is malformed or too large");
  }
  if (request.cluster() != cluster.value())
    return absl::FailedPreconditionError("the entries are of another cluster");
  std::vector<TracedEntry> entries;
  for (const auto& entry : request.entries()) {
    const Context context{.trace_high = entry.trace_id_high(),
                          .trace_low = entry.trace_id_low(),
                          .span = entry.parent_span_id(),
                          .sampled = true};
    if (context.valid()) entries.push_back({.request = context, .index = raft::Index{entry.index()}});
  }
  return entries;
}

}  // namespace cairn::kv::trace
