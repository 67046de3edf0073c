#include "kv/node/resources/memory_budgets.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <bit>
#include <cstdlib>

#include "kv/telemetry/log/log.h"
#include "raft/log/segmented_log.h"

namespace cairn::kv::node {
namespace {

// When puts stop, a tenth of a small volume and the reserve file are left (kv/space/disk_monitor.h). All that
// the member may still write has to fit in there: its memtables and key tables, and the log up to its next
// release.
void LimitToPartOf(std::uint64_t volume_bytes, std::uint64_t divisor, std::uint64_t& bytes) {
  bytes = std::min(bytes, std::max<std::uint64_t>(volume_bytes / divisor, 1 << 20));
}

}  // namespace

void MemoryBudgets::Lower(std::size_t& bytes, std::size_t smallest_mib, std::size_t requests) const {
  bytes = std::clamp(requests * request_bytes_, resources_.Scale(smallest_mib << 20, bytes), bytes);
}

void MemoryBudgets::Fit(ApiOptions& options) const {
  Lower(options.max_request_bytes_in_flight, 8, /*requests=*/3);
  Lower(options.max_response_bytes_in_flight, 40, /*requests=*/4);
  Lower(options.http2_memory_bytes, 64, /*requests=*/8);
  Lower(options.http_buffer_bytes, 8);
  options.max_requests_in_flight = resources_.Scale(2048, options.max_requests_in_flight);
  options.max_waiting_requests = resources_.Scale(4096, options.max_waiting_requests);
  options.max_streams = resources_.Scale(8192, options.max_streams);
}

void MemoryBudgets::Fit(DatabaseOptions& options) const {
  Lower(options.store.block_cache_bytes, 8);
  Lower(options.store.memtable_bytes, 12);  // Above max_log_bytes: RocksDB's own flushes delay ours.
  Lower(options.store.key_index_bytes, 6);
  Lower(options.store.record_cache_bytes, 6);
  Lower(options.store.count_cache_bytes, 2);
  Lower(options.store.count_log_bytes, 1);
  Lower(options.store.sort_bytes, 32);  // One sorted stream takes 16.
  Lower(options.feed_bytes, 4);         // As HubOptions::ring_bytes.
  resources_.EnlargeCaches(options.store);
  LimitToPartOf(resources_.store_volume_bytes, 64, options.store.memtable_bytes);
  LimitToPartOf(resources_.store_volume_bytes, 64, options.store.key_index_bytes);
  LimitToPartOf(resources_.store_volume_bytes, 128, options.batch_bytes);
  LimitToPartOf(resources_.store_volume_bytes, 32, options.store.merge_bytes);
  LimitToPartOf(resources_.store_volume_bytes, 5, options.store.scratch_reserve_bytes);
  // Every few ingested files cost a merge of the index's first level, which so few rows are not worth.
  options.store.ingest_bytes = options.store.memtable_bytes / 32;
}

void MemoryBudgets::Fit(HubOptions& options) const {
  Lower(options.ring_bytes, 4);
  Lower(options.previous_bytes, 2);
  Lower(options.response_memory_bytes, 4);
  Lower(options.large_responses_bytes, 40, /*requests=*/4);
  Lower(options.watch_bytes, 64, /*requests=*/3);
  options.hits = resources_.Scale(256 << 10, options.hits);
}

// An entry that exceeds one of these queues is still accepted when the queue is empty.
void MemoryBudgets::Fit(raft::ReplicaOptions& options) const {
  Lower(options.max_pending_bytes, 16);
  Lower(options.core.max_uncommitted_bytes, 16);
  Lower(options.max_unapplied_bytes, 8, /*requests=*/2);
  Lower(options.max_unpersisted_bytes, 12, /*requests=*/2);
  Lower(options.max_inbox_peer_bytes, 24, /*requests=*/3);
  // The retained log is in memory as well as on disk.
  Lower(options.max_log_bytes, 8, /*requests=*/2);
  Lower(options.margin_bytes, 4);
  Lower(options.max_lag_bytes, 12, /*requests=*/2);
  Lower(options.max_pinned_bytes, 64, /*requests=*/4);
  // A snapshot transfer has to finish before throttled writes use up max_pinned_bytes.
  Lower(options.throttled_bytes_per_second, 4);
  LimitToPartOf(resources_.log_volume_bytes, 32, options.max_log_bytes);
  LimitToPartOf(resources_.log_volume_bytes, 64, options.margin_bytes);
  LimitToPartOf(resources_.log_volume_bytes, 64, options.max_unapplied_bytes);
  LimitToPartOf(resources_.log_volume_bytes, 64, options.max_sent_bytes);
  LimitToPartOf(resources_.log_volume_bytes, 8, options.max_lag_bytes);
  LimitToPartOf(resources_.log_volume_bytes, 4, options.max_pinned_bytes);
}

void MemoryBudgets::Fit(raft::TransportOptions& options) const {
  Lower(options.max_queue_bytes, 16, /*requests=*/3);
}

std::uint64_t LogSegmentBytesOf(const Resources& resources) {
  // For fault injection, where a short run has to rotate and release segments.
  const char* const test_kib = std::getenv("CAIRN_TEST_SEGMENT_KIB");  // NOLINT(concurrency-mt-unsafe)
  if (std::uint32_t kib = 0; test_kib != nullptr && absl::SimpleAtoi(test_kib, &kib) && kib >= 8) {
    LogWarning("CAIRN_TEST_SEGMENT_KIB is set: log segments are tiny; never do this in production");
    return std::uint64_t{kib} << 10;
  }
  std::uint64_t bytes = resources.Scale(16 << 20, raft::LogOptions().segment_bytes);
  LimitToPartOf(resources.log_volume_bytes, 64, bytes);
  return std::bit_floor(bytes);
}

}  // namespace cairn::kv::node
