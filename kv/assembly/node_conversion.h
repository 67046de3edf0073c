#pragma once

#include <absl/status/status.h>

#include <functional>

#include "kv/config/settings.h"
#include "kv/node/resources/resources.h"

namespace cairn::kv::assembly {

// Runs before Node::Start(). If the data directory is etcd's, calls `on_conversion` and converts it
// (kv/feature/etcd/swap). In a converted directory, points `settings` to the Raft log, which cannot share
// etcd's
// --wal-dir.
absl::Status ConvertEtcdDirectory(Settings& settings, const node::Resources& resources,
                                  const std::function<void()>& on_conversion);

}  // namespace cairn::kv::assembly
