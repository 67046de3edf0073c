#pragma once

#include "kv/api/services/sizes/prefix_quotas.h"

namespace cairn::kv::api {

// Sets `near_miss` of each quota that looks mistyped: its prefix has no key and no role, but a similar one
// without a quota has. That may name another user's keys, so it is only for root. Reads the store.
void FindNearMisses(const Backend& backend, PrefixQuotaList& quotas);

}  // namespace cairn::kv::api
