#pragma once

#include "kv/tls/credentials.h"
#include "kv/tls/policy.h"

namespace cairn::kv::tls {

// Returns `next`, with those revocation lists of `before` added that it has lost: their CA is still trusted,
// and `next` has neither a list of that CA nor all of their entries. That happens when a new CA's list
// replaces the old one's during a rotation. A CA can still take a revocation back, with a list of its own.
FileContents WithKeptRevocations(const Policy& policy, const FileContents& before, FileContents next);

}  // namespace cairn::kv::tls
