#pragma once

#include <rocksdb/env.h>

#include <functional>
#include <memory>
#include <string_view>

namespace cairn::kv {

// Where RocksDB's own remarks go. Without one it keeps a file of them beside the data, and Debian's build
// ends the process in an assertion when that file cannot grow, as on a full disk.
//
// `on_remark` gets each warning and error, from any thread; it must not block. Empty: they are dropped.
std::shared_ptr<rocksdb::Logger> MakeRocksLog(std::function<void(std::string_view remark)> on_remark);

}  // namespace cairn::kv
