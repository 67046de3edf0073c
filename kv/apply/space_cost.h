#pragma once

#include <cstdint>

#include "proto/etcd/rpc_fwd.h"

// etcd's estimate of the bytes that a request adds to the store, checked against the quota before proposing.
// A request of cost 0 is applied even without free space.
namespace cairn::kv {

inline constexpr std::uint64_t kLeaseCost = 64;

std::uint64_t CostOf(const etcdserverpb::PutRequest& put);
// The cost of the more expensive branch, since the branch is chosen at apply time. Unlike in etcd, nested
// transactions count, so their puts cannot bypass the quota.
std::uint64_t CostOf(const etcdserverpb::TxnRequest& txn);

}  // namespace cairn::kv
