#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <atomic>

#include "kv/api/backend/backend.h"
#include "kv/apply/kv_result.h"

// Waiting for space when neither the memory nor the disk can take a response. These block, and are for
// Backend::space_worker. They end early when `gone` is set or the member stops.
namespace cairn::kv::api {

// Calls `read` until its result has an OK status, and waits in between for other responses to leave. That
// status is the error if there are none, or if they stay.
absl::StatusOr<KvResult> ReadWhenThereIsSpace(Backend& backend, const std::atomic<bool>& gone,
                                              absl::FunctionRef<absl::StatusOr<KvResult>()> read);

// Until a large response can be begun; "too many requests" if that takes too long.
absl::Status AwaitResponseSpace(Backend& backend, const std::atomic<bool>& gone);

}  // namespace cairn::kv::api
