#pragma once

#include <rocksdb/file_system.h>

#include <memory>

#include "tests/kv/store/stress/faulty_disk.h"

namespace cairn::kv::stress {

// The real file system, except that it asks `disk` before each operation and only records syncs.
std::shared_ptr<rocksdb::FileSystem> MakeFaultyFileSystem(FaultyDisk& disk);

}  // namespace cairn::kv::stress
