#pragma once

#include "cairn/usage.pb.h"
#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

using PrefixQuotaList = google::protobuf::RepeatedPtrField<cairn::v1::QuotaUsage>;

// This member's figures for all quotas.
PrefixQuotaList DescribeQuotas(const Backend& backend);
// Leaves the quotas whose whole prefix `client` may read.
void WithholdOthersQuotas(const Backend& backend, const Principal& client, PrefixQuotaList& quotas);

Task ServeSetQuota(UnaryCall& call);
Task ServeRemoveQuota(UnaryCall& call);
Task ServeListQuotas(UnaryCall& call);

// Sets `near_miss` of each quota that looks mistyped: its prefix has no key and no role, but a similar one
// without a quota has. That may name another user's keys, so it is only for root. Reads the store.
void FindNearMisses(const Backend& backend, PrefixQuotaList& quotas);

}  // namespace cairn::kv::api
