#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <cstdint>
#include <fstream>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/cluster/process.h"
#include "jepsen/workload/workload.h"
#include "raft/base/unique_fd.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {

// The program of `cairn-torture run -- COMMAND`. Copies each line of its output to standard error, and with
// its time to output.jsonl (docs/formats/history.md). Main thread only.
//
// The program writes to a terminal of its own, because most languages buffer output to a pipe, which would
// falsify the times. If cairn-torture is killed, that terminal's hangup also ends the program's children.
class UserCommand {
 public:
  // `recorder` must outlive the command.
  static absl::StatusOr<std::unique_ptr<UserCommand>> Start(const std::vector<std::string>& command,
                                                            std::vector<std::string> variables,
                                                            const Recorder& recorder,
                                                            const std::string& path);
  UserCommand(ProcessOptions options, UniqueFd terminal, const Recorder& recorder, const std::string& path);

  [[nodiscard]] bool has_ended() const { return ended_at_ >= 0; }

  // Sends SIGTERM unless the command has ended, and kills what is left of its session. Returns "it ...", how
  // it has ended, as an error if it has failed. To die of that SIGTERM is no failure.
  absl::StatusOr<std::string> Finish();

  [[nodiscard]] Nanoseconds ended_at() const { return ended_at_; }  // REQUIRES: after Finish().
  [[nodiscard]] std::int64_t lines() const { return lines_; }       // Likewise.

 private:
  void CopyOutput(pid_t pid, const std::stop_token& stop);
  void WriteLine(std::string_view text);

  const Recorder& recorder_;
  const UniqueFd terminal_;
  std::ofstream file_;
  std::int64_t lines_ = 0;
  std::atomic<Nanoseconds> ended_at_ = -1;
  Process process_;
  Thread thread_;  // Last: it uses the other fields.
};

}  // namespace cairn::jepsen
