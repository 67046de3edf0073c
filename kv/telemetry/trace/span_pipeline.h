#pragma once

#include <mutex>
#include <span>
#include <vector>

#include "kv/telemetry/trace/otlp_exporter.h"
#include "kv/telemetry/trace/peer_notifier.h"
#include "raft/thread/thread.h"

namespace cairn::kv::trace {

// The thread that completes traces with the spans of their log entries, and exports them. All its queues are
// bounded. Thread-safe.
class SpanPipeline {
 public:
  // The arguments must outlive it.
  SpanPipeline(const TraceOptions& options, const TracedMember& member, SpanCounts& counts);
  ~SpanPipeline();  // Waits briefly for queued spans to be exported.

  void AddRequest(std::span<const Span> spans);  // From RequestSpans().
  void AddFromPeer(std::span<const TracedEntry> entries);

 private:
  struct Inbox {
    std::vector<Span> spans;
    std::vector<TracedEntry> own_entries;
    std::vector<TracedEntry> peer_entries;
  };
  struct PendingEntry {
    TracedEntry entry;
    Time deadline;
  };

  void Loop(const std::stop_token& stop);
  void Await(std::span<const TracedEntry> entries);
  void ExportFinishedEntries();

  const TracedMember& member_;
  SpanCounts& counts_;

  // Used only by `thread_`.
  OtlpExporter exporter_;
  PeerNotifier peers_;
  std::vector<PendingEntry> pending_;  // Not yet both synced and applied here.

  std::mutex mutex_;  // Guards `inbox_`.
  Inbox inbox_;

  Thread thread_;
};

}  // namespace cairn::kv::trace
