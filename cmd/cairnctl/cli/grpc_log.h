#pragma once

namespace cairn::ctl {

// gRPC reports the cause of a failed TLS handshake only in its log, and again for every attempt. After this
// call its messages go to standard error without immediate repetitions.
void DeduplicateGrpcLog();

}  // namespace cairn::ctl
