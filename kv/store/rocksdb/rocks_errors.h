#pragma once

#include <absl/status/status.h>
#include <rocksdb/listener.h>
#include <rocksdb/status.h>

#include <functional>
#include <memory>
#include <string_view>

namespace cairn::kv {

// REQUIRES: !status.ok().
absl::Status ToError(const rocksdb::Status& status, std::string_view operation);

// Converts a RocksDB status. `operation` is a phrase such as "reading a key". Returns DataLoss if and only if
// a file is corrupt or missing.
inline absl::Status ToStatus(const rocksdb::Status& status, std::string_view operation) {
  return status.ok() ? absl::OkStatus() : ToError(status, operation);
}

// Decides what a failed flush or compaction means. A compaction that ran out of space is retried.
// Any other error fails all writes and flushes until the store is reopened. RocksDB's own
// recovery never runs: version 7.8 can wait forever in it, and so does closing the store then.
//
// `on_damage`, which may be empty, gets the errors that are data loss.
std::shared_ptr<rocksdb::EventListener> MakeBackgroundErrorHandler(
    std::function<void(const absl::Status&)> on_damage);

}  // namespace cairn::kv
