#pragma once

#include <string_view>

namespace cairn::raft {

using GrpcLogHandler = void (*)(std::string_view message);

// Sends gRPC's log to `handler` instead of standard error. It holds errors only, unless GRPC_VERBOSITY asks
// for more. Call it once, before using gRPC. The handler runs on any thread, even during exit.
void RedirectGrpcLog(GrpcLogHandler handler);

}  // namespace cairn::raft
