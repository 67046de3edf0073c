#pragma once

#include <rocksdb/env.h>

#include <functional>
#include <memory>
#include <string_view>

namespace cairn::kv {

// Returns a logger that replaces RocksDB's LOG file. Debian's build aborts if that file cannot grow, as on a
// full disk.
//
// `on_warning`, if set, receives each warning and error on any thread and must not block.
std::shared_ptr<rocksdb::Logger> MakeRocksLog(std::function<void(std::string_view warning)> on_warning);

}  // namespace cairn::kv
