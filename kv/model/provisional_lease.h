#pragma once

#include <cstdint>

namespace cairn::kv {

// The TTL of a followed etcd's lease until its own is copied, so that no key in a backup lacks its lease.
// Leases with this unusual TTL are read again at every poll.
inline constexpr std::int64_t kProvisionalLeaseSeconds = 307;

}  // namespace cairn::kv
