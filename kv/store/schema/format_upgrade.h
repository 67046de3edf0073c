#pragma once

#include <absl/status/status.h>

namespace cairn::kv {

class OrderedKv;

// Upgrades the store to schema::kFormat, resuming after a crash. Older binaries reject the store from the
// first write on. Returns FailedPrecondition for an unknown format. Call before any other access.
// docs/formats/store.md lists the formats.
absl::Status UpgradeFormat(OrderedKv& kv);

}  // namespace cairn::kv
