#pragma once

#include <absl/status/statusor.h>

#include <cstddef>

#include "kv/store/options.h"

// FOR TESTS ONLY: sizes with which a megabyte of data makes hundreds of files on several levels, few of them
// open or cached.
namespace cairn::kv {

// `table_kib`: the size of a table file, 1 to 63. The other sizes follow from it.
StoreOptions WithTinySizes(StoreOptions options, std::size_t table_kib);

// Takes `table_kib` from CAIRN_TEST_TABLE_KIB. Changes nothing if that is not set.
absl::StatusOr<StoreOptions> WithSizesFromEnvironment(const StoreOptions& options);

// RocksDB raises a smaller memtable to 64 KiB; then `memtable_bytes` is the size of a table file.
inline bool HasTinySizes(const StoreOptions& options) { return options.memtable_bytes < (64 << 10); }

}  // namespace cairn::kv
