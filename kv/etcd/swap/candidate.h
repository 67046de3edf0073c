#pragma once

#include "kv/etcd/swap/converted_store.h"
#include "kv/etcd/swap/peers.h"

namespace cairn::kv::etcd::swap {

// Builds `store` from this member's database and the log of `proposer`, which may be this member. Stores
// built for one log are equal unless etcd's members differ. There is a store only if the summary is COMPLETE.
// Unavailable: the proposer did not respond.
absl::StatusOr<v1::DataSummary> BuildCandidate(const ConvertedStore& store, EtcdFiles& etcd,
                                               const State& proposer, const Peers& peers,
                                               const Settings& settings, const Progress& progress);

}  // namespace cairn::kv::etcd::swap
