#pragma once

#include <cstddef>
#include <string>

#include "cairn/diagnosis.pb.h"

namespace cairn::ctl {

// Each lists up to `limit` users, clients, connections and prefixes, and the members that reported no load.
std::string TopText(const v1::DiagnoseResponse& cluster, int limit);
std::string TopJson(const v1::DiagnoseResponse& cluster, int limit);

}  // namespace cairn::ctl
