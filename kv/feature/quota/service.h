#pragma once

#include "cairn/usage.pb.h"
#include "kv/api/backend/backend.h"

namespace cairn::kv::quota {

using PrefixQuotaList = google::protobuf::RepeatedPtrField<cairn::v1::QuotaUsage>;

// This member's figures for all quotas.
PrefixQuotaList DescribeQuotas(const api::Backend& backend);
// Leaves the quotas whose whole prefix `client` may read.
void WithholdOthersQuotas(const api::Backend& backend, const Principal& client, PrefixQuotaList& quotas);

void AddQuotaMethods(api::MethodTable& methods);

// Sets `near_miss` of each quota that looks mistyped: its prefix has no key and no role, but a similar one
// without a quota has. That may name another user's keys, so it is only for root. Reads the store.
void FindNearMisses(const api::Backend& backend, PrefixQuotaList& quotas);

}  // namespace cairn::kv::quota
