#pragma once

#include "etcd/rpc.pb.h"
#include "kv/api/backend/backend.h"

// etcdserverpb.Maintenance and cairn.v1.Integrity.
namespace cairn::kv::api {

etcdserverpb::StatusResponse DescribeStatus(const Backend& backend);  // Local; never waits.

// The quota reported to clients. Without one, the size that the store could reach on this disk, so that quota
// alerts warn of a full disk.
std::int64_t ReportedQuota(const Backend& backend);

}  // namespace cairn::kv::api
