#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/time/time.h>

#include <memory>
#include <thread>
#include <type_traits>
#include <utility>

#include "kv/backup/backup_directory.h"

namespace cairn::kv {

// Calls a BackupDirectory with a timeout. A system call on a hung mount cannot be interrupted, so each call
// has its own thread. One that times out keeps running, and later calls fail until it has returned.
// One thread at a time, except for Cancel().
class BackupDestination {
 public:
  BackupDestination(BackupDirectory::Options options, absl::Duration timeout);
  ~BackupDestination();  // Detaches a call that still runs; it owns all that it uses.

  // The arguments must own their data.
  template <typename Method, typename... Arguments>
  auto Call(Method method, Arguments... arguments) {
    using Result = std::invoke_result_t<Method, BackupDirectory&, Arguments...>;
    const auto result = std::make_shared<Result>();
    const absl::Status returned =
        Run([result, method, ... owned = std::move(arguments)](BackupDirectory& directory) {
          *result = (directory.*method)(owned...);
        });
    return returned.ok() ? std::move(*result) : Result(returned);
  }

  // Leaves one second for the present call and all later ones together.
  void Cancel();

 private:
  struct Shared;

  absl::Status Run(absl::AnyInvocable<void(BackupDirectory&)> call);

  const absl::Status timed_out_;
  const absl::Duration timeout_;
  const std::shared_ptr<Shared> shared_;  // Shared with the thread.
  std::thread thread_;
};

}  // namespace cairn::kv
