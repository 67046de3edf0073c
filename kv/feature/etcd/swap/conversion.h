#pragma once

#include <functional>
#include <string>

#include "kv/feature/etcd/swap/peers.h"

namespace cairn::kv::etcd::swap {

// Called only if there is something to convert, once etcd has stopped and before any file is written. It must
// fail if the member could not start afterwards, and includes Layout::CheckNoRemains().
using BeforeConversion = std::function<absl::Status()>;

// Converts the data directory if it is etcd's, and checks it if it once was. Returns the directory of the
// Raft log. May wait indefinitely for a majority. The process may be killed at any point. REQUIRES: no Node
// exists.
absl::StatusOr<std::string> PrepareDirectory(const Settings& settings, const SwapEnvironment& environment,
                                             const BeforeConversion& before);

}  // namespace cairn::kv::etcd::swap
