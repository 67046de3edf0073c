#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "raft/base/unique_fd.h"

namespace cairn::ctl {

struct GuardMessage {
  enum class Kind : std::uint8_t {
    // From cairnctl.
    kVariable,  // `text` is NAME=value for the command's environment, or a NAME to remove.
    kStart,
    kHeartbeat,
    kSignal,       // cairnctl has received the signal `number`.
    kGroupSignal,  // Likewise, but it has gone to the whole process group.
    kTerminate,
    // From the guard.
    kCannotStart,  // `number` is errno.
    kUnattended,   // The guard ends the command, because the heartbeats have stopped.
    kEnded,        // The last message. `number` is the command's status from waitpid().
  };

  Kind kind = Kind::kHeartbeat;
  int number = 0;
  std::string text = {};
};

// One end of the connection between cairnctl and the guard of its command. Any thread may send.
class GuardChannel {
 public:
  static absl::StatusOr<std::pair<GuardChannel, GuardChannel>> OpenPair();

  // Drops the message if the other end is closed, which Receive() reports.
  void Send(const GuardMessage& message) const;
  // Blocks. Returns nullopt once the other end is closed.
  [[nodiscard]] std::optional<GuardMessage> Receive() const;

  [[nodiscard]] int fd() const { return socket_.get(); }  // For poll().
  void Close() { socket_.reset(); }

 private:
  explicit GuardChannel(UniqueFd socket) : socket_(std::move(socket)) {}

  UniqueFd socket_;
};

}  // namespace cairn::ctl
