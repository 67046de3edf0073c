#pragma once

#include <rocksdb/db.h>

#include <vector>

namespace cairn::kv {

// Makes all earlier writes durable, as of one point in all `families`. Writers may continue.
rocksdb::Status FlushAtomically(rocksdb::DB& db, const std::vector<rocksdb::ColumnFamilyHandle*>& families);

}  // namespace cairn::kv
