#pragma once

#include "cmd/cairn-bench/operation/kinds.h"

namespace cairn::bench {

// Exit codes.
inline constexpr int kOk = 0;
inline constexpr int kFailed = 1;  // Requests failed, or nothing could be measured.
inline constexpr int kUsage = 2;

// The entry point of every subcommand. argv[0] is the subcommand's name.
int RunLoad(const OperationKind& kind, int argc, char** argv);

}  // namespace cairn::bench
