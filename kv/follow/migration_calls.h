#pragma once

#include <string_view>

#include "kv/follow/forwarder.h"

namespace cairn::kv::follow {

// Serves a method of cairn.v1.Migration until cairn has taken over. `trouble` is this member's latest error
// as the leader; it may be empty.
Forwarded ServeMigrationCall(Forwarder& forwarder, std::string_view method, const std::string& trouble);

}  // namespace cairn::kv::follow
