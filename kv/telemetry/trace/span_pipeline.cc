#include "kv/telemetry/trace/span_pipeline.h"

#include <utility>

namespace cairn::kv::trace {
namespace {

constexpr std::chrono::milliseconds kStepInterval{100};
// A call costs far more than a span, so a small batch waits. An entry must stay in the peers' timelines
// meanwhile.
constexpr std::uint64_t kStepsPerNotification = 5;
constexpr std::uint64_t kStepsPerExport = 10;
constexpr std::size_t kFullBatch = 512;
// After this, an entry is exported without the stages that have not ended.
constexpr std::chrono::seconds kEntryTimeout{10};

}  // namespace

SpanPipeline::SpanPipeline(const TraceOptions& options, const TracedMember& member, SpanCounts& counts)
    : member_(member),
      counts_(counts),
      exporter_(options, member, counts),
      peers_(member),
      thread_("cairn-trace", [this](const std::stop_token& stop) { Loop(stop); }) {}

SpanPipeline::~SpanPipeline() { thread_.Stop(); }

void SpanPipeline::AddRequest(std::span<const Span> spans) {
  const std::lock_guard lock(mutex_);
  if (inbox_.spans.size() >= OtlpExporter::kMaxQueued) {
    counts_.dropped += spans.size();
    return;
  }
  inbox_.spans.insert(inbox_.spans.end(), spans.begin(), spans.end());
  const Span& rpc = spans.front();
  if (rpc.index) inbox_.own_entries.push_back({.request = rpc.context, .index = *rpc.index});
}

void SpanPipeline::AddFromPeer(std::span<const TracedEntry> entries) {
  const std::lock_guard lock(mutex_);
  if (inbox_.peer_entries.size() >= kMaxTracedEntries) {
    counts_.dropped += entries.size();
    return;
  }
  inbox_.peer_entries.insert(inbox_.peer_entries.end(), entries.begin(), entries.end());
}

void SpanPipeline::Loop(const std::stop_token& stop) {
  std::vector<TracedEntry> unannounced;
  std::uint64_t step = 1;
  for (bool last = false; !last; ++step) {
    last = !SleepUnlessStopped(stop, kStepInterval);
    std::unique_lock lock(mutex_);
    const Inbox inbox = std::exchange(inbox_, {});
    lock.unlock();
    unannounced.insert(unannounced.end(), inbox.own_entries.begin(), inbox.own_entries.end());
    if (last || step % kStepsPerNotification == 0 || unannounced.size() >= kFullBatch)
      peers_.Step(std::exchange(unannounced, {}));
    for (const Span& span : inbox.spans) exporter_.Add(span);
    Await(inbox.own_entries);
    Await(inbox.peer_entries);
    ExportFinishedEntries();
    if (last || step % kStepsPerExport == 0 || exporter_.queued() >= kFullBatch) exporter_.Step();
  }
  // One batch may be in flight, and another queued.
  exporter_.Step(2 * kStepInterval);
  exporter_.Step(2 * kStepInterval);
}

void SpanPipeline::Await(std::span<const TracedEntry> entries) {
  const Time deadline = Clock::now() + kEntryTimeout;
  for (const TracedEntry& entry : entries) {
    if (pending_.size() < kMaxTracedEntries) {
      pending_.push_back({.entry = entry, .deadline = deadline});
    } else {
      ++counts_.dropped;
    }
  }
}

void SpanPipeline::ExportFinishedEntries() {
  const raft::EntryTimeline& timeline = member_.replica.timeline;
  const Time now = Clock::now();
  for (const PendingEntry& pending : std::exchange(pending_, {})) {
    const bool finished = timeline.Find(raft::EntryTimeline::kApplied, pending.entry.index) &&
                          timeline.Find(raft::EntryTimeline::kSynced, pending.entry.index);
    if (!finished && now < pending.deadline) {
      pending_.push_back(pending);
      continue;
    }
    const std::vector<Span> spans = EntrySpans(pending.entry, timeline, member_.is_leader());
    if (spans.empty()) ++counts_.dropped;
    for (const Span& span : spans) exporter_.Add(span);
  }
}

}  // namespace cairn::kv::trace
