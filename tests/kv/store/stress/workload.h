#pragma once

#include <cstdint>

#include "etcd/rpc.pb.h"
#include "kv/model/command.h"
#include "raft/base/rng.h"

// Random requests over enough keys to fill many files.
namespace cairn::kv::stress {

// Changes keys, leases or sessions. Its result does not depend on the compact revision.
Payload RandomCommand(Rng& rng, std::uint64_t index);

// Gives the store format 6.
Payload RaiseToPackedRows();

etcdserverpb::RangeRequest RandomRange(Rng& rng);

}  // namespace cairn::kv::stress
