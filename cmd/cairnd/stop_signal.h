#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <memory>

#include "raft/base/unique_fd.h"

namespace cairn::kv::node {

// Handles SIGTERM and SIGINT. At most one instance per process.
// - Before CatchNext(), a signal exits with status 0: no work can be left unfinished yet.
// - After CatchNext(), a signal wakes Wait() for a graceful shutdown.
// - After ExitOnSecond(), the process's second signal aborts the shutdown and exits with status 1.
class StopSignal {
 public:
  static absl::StatusOr<std::unique_ptr<StopSignal>> Create();
  ~StopSignal();
  StopSignal(const StopSignal&) = delete;
  StopSignal& operator=(const StopSignal&) = delete;

  // For a thread that calls exec(), which resets the handlers: signals wait for the new program's Create().
  static void BlockUntilCreate();

  void CatchNext();

  // True when a caught signal came or Raise() was called; false after `timeout`.
  bool Wait(std::chrono::milliseconds timeout);

  // Whether SIGHUP, which never ends the process, came since the last call.
  bool TakeHangup();

  // Wakes Wait() as a signal would. Thread-safe; does not block.
  void Raise();

  void ExitOnSecond();

  // Back to the state before CatchNext(). False if a signal has come.
  [[nodiscard]] bool Reset();

 private:
  explicit StopSignal(int raised) : raised_(raised) {}

  const UniqueFd raised_;  // An eventfd.
};

}  // namespace cairn::kv::node
