#pragma once

#include "kv/api/rpc/poller.h"

namespace cairn::kv::api {

// Starts a call with the handler of its method.
CallStream::Handler& DispatchCall(Poller& poller, CallStream& stream, CallContext&& context);

}  // namespace cairn::kv::api
