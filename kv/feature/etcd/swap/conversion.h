#pragma once

#include <functional>
#include <string>

#include "kv/feature/etcd/swap/environment.h"

namespace cairn::kv::etcd::swap {

// Called only if there is something to convert, once etcd has stopped and before any file is written. It must
// fail if the member could not start afterwards, and includes Layout::CheckNoRemains().
using OpenEnvironment = std::function<absl::StatusOr<SwapEnvironment>()>;

// Converts the data directory if it is etcd's, and checks it if it once was. Returns the directory of the
// Raft log. May wait indefinitely for a majority. The process may be killed at any point. Its servers have
// stopped when it returns. REQUIRES: the member has not opened its directory or ports.
absl::StatusOr<std::string> PrepareDirectory(const Settings& settings,
                                             const OpenEnvironment& open_environment);

}  // namespace cairn::kv::etcd::swap
