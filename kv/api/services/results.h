#pragma once

#include <absl/status/status.h>
#include <google/protobuf/message_lite.h>

#include "kv/api/rpc/unary_call.h"
#include "kv/apply/kv_result.h"
#include "kv/store/reader.h"

// Converts the results of reads, on a poller or a worker, into responses.
namespace cairn::kv::api {

KvResult ResultOf(EncodedResponse response);
// `headless` is a response without its header.
KvResult ResultOf(const google::protobuf::MessageLite& headless, Revision revision);

// Whether a read exceeded its limits and must be repeated on a worker.
bool ExceedsReadLimits(const absl::Status& status);

// Blocks until `ready`, for a response that lacks memory or spill files. Meanwhile the responses that clients
// do not read are cancelled, within ApiOptions::large_response_deadline.
absl::Status AwaitResponseSpace(Backend& backend, const std::atomic<bool>& cancelled,
                                absl::FunctionRef<bool()> ready, const absl::Status& on_timeout);

// Runs `job` on `worker` and responds with its result.
Task RespondFromWorker(UnaryCall& call, BlockingPool& worker,
                       std::function<absl::StatusOr<KvResult>(Backend&)> job);

}  // namespace cairn::kv::api
