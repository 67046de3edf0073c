#pragma once

#include <absl/status/status.h>
#include <google/protobuf/message_lite.h>

#include "kv/api/rpc/unary_call.h"
#include "kv/apply/kv_result.h"
#include "kv/store/reader.h"

// What is read, on a poller or on a worker, on its way to an answer.
namespace cairn::kv::api {

KvResult ResultOf(ReadAnswer answer);
// Of a response without its header.
KvResult ResultOf(const google::protobuf::MessageLite& headless, Revision revision);

// Of a read with bounds, in keys or in bytes: it is to be done elsewhere.
bool IsTooMuch(const absl::Status& status);

// Runs `job` on `worker` and responds with its result.
Task RespondFromWorker(UnaryCall& call, Worker& worker,
                       std::function<absl::StatusOr<KvResult>(Backend&)> job);

}  // namespace cairn::kv::api
