#include "kv/store/tiny_sizes.h"

#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <cstdlib>

namespace cairn::kv {

StoreOptions WithTinySizes(StoreOptions options, std::size_t table_kib) {
  const std::size_t table_bytes = table_kib << 10;
  options.memtable_bytes = table_bytes;
  options.block_cache_bytes = 32 * table_bytes;
  options.record_cache_bytes = 4 * table_bytes;
  options.key_index_tail_bytes = 16 * table_bytes;
  options.ingest_bytes = table_bytes;
  options.response_journal_bytes = table_bytes;
  options.count_span_keys = 8;
  options.compaction_step = 128;
  options.reclaim_bytes = table_bytes;
  options.always_scanned_bytes = table_bytes;
  return options;
}

absl::StatusOr<StoreOptions> WithSizesFromEnvironment(const StoreOptions& options) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the environment is never modified.
  const char* const text = std::getenv("CAIRN_TEST_TABLE_KIB");
  if (text == nullptr) return options;
  std::size_t kib = 0;
  if (!absl::SimpleAtoi(text, &kib) || kib < 1 || kib > 63) {
    return absl::InvalidArgumentError(
        fmt::format("CAIRN_TEST_TABLE_KIB is \"{}\"; expected a number from 1 to 63", text));
  }
  return WithTinySizes(options, kib);
}

}  // namespace cairn::kv
