#pragma once

namespace cairn::ctl {

// Sends gRPC's log to standard error without immediate repetitions, which every connection attempt causes.
void DeduplicateGrpcLog();

}  // namespace cairn::ctl
