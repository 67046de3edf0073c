#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <cstdint>

#include "kv/api/backend/backend.h"
#include "kv/api/backend/write.h"
#include "kv/space/space_account.h"

// Claims the disk space of a request in the SpaceAccount, for unary calls and pipelines
// (docs/internals/space.md).
namespace cairn::kv::api {

// Whether the applier would reject the request's puts, but only after they have used space in every log. A
// slightly stale view is harmless, since this condition is set and cleared automatically.
[[nodiscard]] bool DisksAreTooLow(const Backend& backend, const Write& write);

// Never blocks. After false, the request needs AwaitDiskSpace().
[[nodiscard]] bool TryClaimDiskSpace(Backend& backend, const Write& write, SpaceAccount::Claim& claim);
// Blocks while other requests hold the space. Fails with ResourceExhausted if DisksAreTooLow(), or if the
// deletions alone do not fit; that error names a command that does.
absl::Status AwaitDiskSpace(Backend& backend, const CallerIdentity& caller, const Write& write,
                            const std::atomic<bool>& cancelled, SpaceAccount::Claim& claim);

}  // namespace cairn::kv::api
