#pragma once

#include <memory>

#include "kv/api/rpc/server_call.h"

// etcdserverpb.Maintenance/Snapshot: a backup in cairn's or etcd's format (docs/operating/backups.md).
namespace cairn::kv::api {

std::unique_ptr<StreamDriver> MakeSnapshotStream(ServerCall& call);

}  // namespace cairn::kv::api
