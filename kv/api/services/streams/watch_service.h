#pragma once

#include <memory>

#include "kv/api/rpc/server_call.h"

// etcdserverpb.Watch: the transport of a kv::WatchStream.
namespace cairn::kv::api {

std::unique_ptr<StreamDriver> MakeWatchStream(ServerCall& call);

}  // namespace cairn::kv::api
