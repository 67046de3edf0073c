#pragma once

#include "kv/model/revision.h"

// The unary methods of etcdserverpb.Lease.
namespace cairn::kv::api {

// A random positive ID, for a grant that names none. Thread-safe.
LeaseId RandomLeaseId();

}  // namespace cairn::kv::api
