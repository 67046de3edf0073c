#pragma once

#include "kv/config/flags.h"

namespace cairn::kv {

// Gives unset flags etcd's defaults, for a server that runs under the name etcd. etcd's quota and learner
// limit are left out: no working setup depends on reaching them.
void UseEtcdDefaults(FlagValues& flags);

}  // namespace cairn::kv
