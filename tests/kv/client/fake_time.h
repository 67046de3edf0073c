#pragma once

#include <chrono>

#include "kv/client/retry.h"

namespace cairn::kv::client {

inline const SteadyTime kStart = SteadyTime() + std::chrono::hours(1);

inline SteadyTime After(int milliseconds) { return kStart + std::chrono::milliseconds(milliseconds); }

}  // namespace cairn::kv::client
