#pragma once

#include <absl/status/status.h>
#include <rocksdb/listener.h>

#include <functional>
#include <memory>

#include "kv/store/rocksdb/compaction_backlog.h"

namespace cairn::kv {

// Decides what a failed flush or compaction means. A compaction that ran out of space is retried until
// `backlog` is high. Any other error fails all writes and flushes until the store is reopened. RocksDB's own
// recovery never runs: version 7.8 can wait forever in it, and so does closing the store then.
//
// `on_damage`, which may be empty, gets the errors that are data loss.
std::shared_ptr<rocksdb::EventListener> MakeBackgroundErrorHandler(
    std::shared_ptr<const CompactionBacklog> backlog, std::function<void(const absl::Status&)> on_damage);

}  // namespace cairn::kv
