#pragma once

#include <grpcpp/server_context.h>

#include <string_view>

#include "kv/api/backend/backend.h"
#include "kv/api/protocol/methods.h"
#include "kv/telemetry/trace/request.h"

namespace cairn::kv::api {

// Whether RecordCall() is due for a call of this duration.
bool WantsCall(const Backend& backend, trace::Clock::duration duration);

// Gives a finished call to the tracer. Fills in what follows from the method and the caller.
void RecordCall(Backend& backend, MethodIndex method, const grpc::ServerContext& context,
                const Caller& caller, trace::Request request);

// The beginning of the first key in an encoded KV request; empty for other methods.
std::string_view FirstKeyOf(const MethodInfo& method, std::string_view request);

}  // namespace cairn::kv::api
