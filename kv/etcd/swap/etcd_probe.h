#pragma once

#include <cstdint>
#include <string>

#include "kv/tls/source.h"

namespace cairn::kv::etcd::swap {

// Whether an etcd member of `cluster` responds at `peer_url`. May block for seconds. `tls` supplies the
// client certificate and may be null. The server is not verified: nothing secret is sent.
bool EtcdRespondsAt(const std::string& peer_url, std::uint64_t cluster, const tls::Source* tls);

}  // namespace cairn::kv::etcd::swap
