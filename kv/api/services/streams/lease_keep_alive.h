#pragma once

#include <memory>

#include "kv/api/rpc/generic_call.h"

// etcdserverpb.Lease/LeaseKeepAlive.
namespace cairn::kv::api {

std::unique_ptr<StreamDriver> MakeLeaseKeepAlive(GenericCall& call);

}  // namespace cairn::kv::api
