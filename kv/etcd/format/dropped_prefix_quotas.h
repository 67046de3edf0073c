#pragma once

#include <string>

#include "kv/etcd/format/bolt_reader.h"

// etcd keeps the bucket of the prefix quotas but ignores it, and ImportStore() takes it only from a snapshot
// that a member served. These return a printable warning that names the quotas, or "" if there are none or
// they are unreadable.
namespace cairn::kv::etcd {

// For a database that etcd has run on.
std::string WarningOfDroppedQuotas(bolt::BucketReader& file);
// For any backup, snapshot or data directory of etcd. Reads only a few pages.
std::string WarningOfDroppedQuotas(const std::string& path);

}  // namespace cairn::kv::etcd
