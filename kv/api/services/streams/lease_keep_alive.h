#pragma once

#include <memory>

#include "kv/api/rpc/server_call.h"

// etcdserverpb.Lease/LeaseKeepAlive.
namespace cairn::kv::api {

std::unique_ptr<StreamDriver> MakeLeaseKeepAlive(ServerCall& call);

}  // namespace cairn::kv::api
