#pragma once

#include <string>

#include "kv/api/rpc/unary_call.h"
#include "kv/auth/password_queue.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {

// Runs `job.run` for the call, stores its result in `output` if that is not null, and goes on with `next`.
inline void AfterPasswordJob(UnaryCall& call, auth::PasswordQueue::Job job, std::string* output,
                             UnaryCall::Step next) {
  job.wanted = [&call] {
    if (call.backend().stopping.load()) return errors::Stopped();
    return call.gone() ? RequestCanceled() : absl::OkStatus();
  };
  job.done = [&call, output](absl::StatusOr<std::string> result) {
    if (!result.ok()) return call.Wake(result.status());
    if (output != nullptr) *output = *std::move(result);
    call.Wake(absl::OkStatus());
  };
  call.Wait(next);
  call.backend().password_queue.Submit(std::move(job));
}

}  // namespace cairn::kv::api
