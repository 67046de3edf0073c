#pragma once

#include <memory>

#include "kv/api/rpc/server_call.h"

namespace cairn::kv::api {

// etcdserverpb.Lease/LeaseKeepAlive.
std::unique_ptr<StreamDriver> MakeLeaseKeepAlive(ServerCall& call);

// etcdserverpb.KV/RangeStream: a Range of any size in chunks, in the order asked for.
std::unique_ptr<StreamDriver> MakeRangeStream(ServerCall& call);

// cairn.v1.Session/Pipeline: batches of commands, with responses in the same order.
std::unique_ptr<StreamDriver> MakeSessionPipeline(ServerCall& call);

// etcdserverpb.Maintenance/Snapshot: a backup in cairn's or etcd's format (docs/operating/backups.md).
std::unique_ptr<StreamDriver> MakeSnapshotStream(ServerCall& call);

// etcdserverpb.Watch: the transport of a kv::WatchStream.
std::unique_ptr<StreamDriver> MakeWatchStream(ServerCall& call);

}  // namespace cairn::kv::api
