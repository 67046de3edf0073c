#pragma once

#include <string>

#include "kv/api/rpc/unary_call.h"
#include "kv/auth/password_queue.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {

// Runs a bcrypt job for the call. Stores its result in `output` unless that is null.
inline Awaitable RunPasswordJob(UnaryCall& call, auth::PasswordQueue::Job job, std::string* output) {
  job.check_cancelled = [&call] {
    if (call.backend().stopping.load()) return errors::Stopped();
    return call.cancelled() ? RequestCanceled() : absl::OkStatus();
  };
  job.done = [&call, output](absl::StatusOr<std::string> result) {
    if (!result.ok()) return call.waiter().Wake(result.status());
    if (output != nullptr) *output = *std::move(result);
    call.waiter().Wake(absl::OkStatus());
  };
  call.backend().password_queue.Submit(std::move(job));
  return call.waiter().Wait();
}

}  // namespace cairn::kv::api
