#pragma once

#include <chrono>
#include <cstddef>
#include <utility>
#include <variant>

#include "raft/transport/frame.h"

namespace cairn::raft {

// Decides when a dialled stream's next read waits for the acknowledgement of an append, which then carries
// gRPC's window update (ADR 40). Frames that arrive meanwhile are delayed, so the stream must be quiet and
// the disk fast. Reads no clock; not thread-safe.
class ReadDeferral {
 public:
  using Time = std::chrono::steady_clock::time_point;

  static constexpr std::chrono::milliseconds kTimeout{1};
  static constexpr std::chrono::milliseconds kQuietTime{2};
  static constexpr std::chrono::milliseconds kBackoff{1000};
  static constexpr int kTimeoutsUntilBackoff = 3;
  static constexpr std::size_t kMaxFrameBytes = 8 << 10;  // For a larger one, gRPC sends the update at once.

  // Call for every frame.
  [[nodiscard]] bool ShouldDefer(const Frame& frame, std::size_t bytes, Time now) {
    const bool quiet = now - std::exchange(last_frame_, now) >= kQuietTime;
    if (!quiet || now < resume_at_ || bytes > kMaxFrameBytes || frame.messages.size() != 1) return false;
    const auto* message = std::get_if<RaftMessage>(&frame.messages.front());
    const auto* append = message == nullptr ? nullptr : std::get_if<AppendRequest>(&message->body);
    return append != nullptr && !append->entries.empty();
  }

  // One of these ends each deferral.
  void OnWrittenInTime() { timeouts_ = 0; }
  void OnTimeout(Time now) {
    if (timeouts_ < kTimeoutsUntilBackoff) ++timeouts_;
    if (timeouts_ == kTimeoutsUntilBackoff) resume_at_ = now + kBackoff;
  }

 private:
  Time last_frame_;
  Time resume_at_;
  int timeouts_ = 0;  // In a row.
};

}  // namespace cairn::raft
