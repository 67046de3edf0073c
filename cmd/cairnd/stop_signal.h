#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <memory>

#include "raft/base/unique_fd.h"

namespace cairn::node {

// SIGTERM and SIGINT: before CatchNext() they end the process with status 0, for nothing has begun that could
// be left unfinished; then the first asks for an orderly stop; after ExitOnNext() the next one cuts that
// short, with status 1. One at a time in a process.
class StopSignal {
 public:
  static absl::StatusOr<std::unique_ptr<StopSignal>> Create();
  ~StopSignal();
  StopSignal(const StopSignal&) = delete;
  StopSignal& operator=(const StopSignal&) = delete;

  // From now on a signal is something to wait for.
  void CatchNext();

  // True when a caught signal came or Raise() was called; false after `timeout`.
  bool Wait(std::chrono::milliseconds timeout);

  // Whether SIGHUP, which never ends the process, came since the last call.
  bool TakeHangup();

  // As if a signal had come; any thread, does not block.
  void Raise();

  // From now on a signal ends the process again.
  void ExitOnNext();

  // Back to the state before CatchNext(). False if a signal has come.
  [[nodiscard]] bool Reset();

 private:
  explicit StopSignal(int raised) : raised_(raised) {}

  const UniqueFd raised_;  // An eventfd.
};

}  // namespace cairn::node
