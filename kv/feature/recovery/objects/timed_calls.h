#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/time/time.h>

#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

namespace cairn::kv::recovery {

// Runs file operations with a timeout. A system call on a hung mount cannot be interrupted, so each call has
// its own thread. One that times out is detached, and later calls fail until it has returned. Thread-safe.
class TimedCalls {
 public:
  TimedCalls(const std::string& path, absl::Duration timeout);

  // The function returns a Status or StatusOr. It and the arguments must own their data.
  template <typename Function, typename... Arguments>
  auto Call(Function function, Arguments... arguments) {
    using Result = std::invoke_result_t<Function, Arguments...>;
    const auto result = std::make_shared<Result>();
    const absl::Status returned = Run(
        [result, function, ... owned = std::move(arguments)] { *result = std::invoke(function, owned...); });
    return returned.ok() ? std::move(*result) : Result(returned);
  }

  // Leaves one second for the present calls and all later ones together.
  void Cancel();

 private:
  struct Shared;

  absl::Status Run(absl::AnyInvocable<void()> call);

  const absl::Status timed_out_;
  const absl::Duration timeout_;
  const std::shared_ptr<Shared> shared_;  // Shared with the threads.
};

}  // namespace cairn::kv::recovery
