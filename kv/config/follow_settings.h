#pragma once

#include "kv/config/flags.h"
#include "kv/config/settings.h"

namespace cairn::kv {

// Sets `follow` from the --follow-etcd flags. Opens no file. REQUIRES: the client URLs are set.
absl::Status ApplyFollowFlags(const FlagValues& flags, Settings& settings);

}  // namespace cairn::kv
