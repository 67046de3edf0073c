#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <atomic>

#include "kv/api/backend/backend.h"
#include "kv/apply/kv_result.h"

// Waits for space when neither memory nor disk can hold a response. These functions block, so they run on
// workers. They return early when `cancelled` is set or the member stops.
namespace cairn::kv::api {

// Retries `read`, as other responses free space, until its result has an OK status. Returns that status if
// there are no other responses or they do not drain.
absl::StatusOr<KvResult> ReadWhenThereIsSpace(Backend& backend, const std::atomic<bool>& cancelled,
                                              absl::FunctionRef<absl::StatusOr<KvResult>()> read);

// Waits until a large response can be started; "too many requests" on timeout.
absl::Status AwaitResponseSpace(Backend& backend, const std::atomic<bool>& cancelled);

}  // namespace cairn::kv::api
