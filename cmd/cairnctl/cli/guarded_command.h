#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <csignal>
#include <memory>
#include <string>
#include <vector>

#include "cmd/cairnctl/cli/child_process.h"
#include "cmd/cairnctl/cli/group_witness.h"
#include "cmd/cairnctl/cli/guard_process.h"

namespace cairn::ctl {

// A command that runs only while cairnctl does, together with all processes that it starts.
//
// The command shares cairnctl's streams and process group, so the terminal and job control work as if it had
// been typed. Its parent is a guard process, which adopts its orphans, and ends them all if cairnctl is
// killed or paused. To end them is to send SIGTERM, and later SIGKILL.
//
// Processes that the command leaves behind when it exits by itself are let go, as a deploy script's daemon
// must be. If a signal has killed it or asked it to stop, or with `ends_leftovers`, they are ended instead.
class GuardedCommand {
 public:
  // Starts only the guard. REQUIRES: the process has no other thread yet, and has not changed its signal
  // mask.
  static absl::StatusOr<std::unique_ptr<GuardedCommand>> Prepare(GuardOptions options);
  ~GuardedCommand();  // Waits for the guard.

  GuardedCommand(const GuardedCommand&) = delete;
  GuardedCommand& operator=(const GuardedCommand&) = delete;

  struct Result {
    ChildExit exit;
    bool was_unattended = false;  // The guard ended it, because cairnctl was paused.
  };
  // Starts the command and waits as described above. `variables` and errors are as with RunChild().
  // REQUIRES: called at most once.
  absl::StatusOr<Result> Run(const std::vector<std::string>& variables);

  // Other threads may call these two, but only one of them Forward(). Before Run(), they keep the command
  // from starting.
  void Forward(const siginfo_t& signal);
  void Terminate() const;

 private:
  GuardedCommand(GuardOptions options, GuardChannel channel, pid_t guard)
      : options_(std::move(options)), channel_(std::move(channel)), guard_(guard) {}

  const GuardOptions options_;
  GuardChannel channel_;
  const pid_t guard_;
  GroupWitness witness_;
  std::atomic<bool> has_started_ = false;
};

}  // namespace cairn::ctl
