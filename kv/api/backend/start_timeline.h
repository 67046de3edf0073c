#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

namespace cairn::kv::api {

// Tells an ordinary start from one in which the member must catch up while others serve. Only then is a
// client better off elsewhere. Reads no clock; not thread-safe.
class StartTimeline {
 public:
  using Clock = std::chrono::steady_clock;

  // Handshakes are held in the last two modes.
  enum class Mode : std::uint8_t {
    kAlone,      // No other member is known to serve.
    kUndecided,  // The first moments of a start.
    kCatchesUp,
  };

  // A running cluster reaches a member within this time, also if it dials late. With kConfirmTime it stays
  // below etcdctl's dial timeout of 2 s.
  static constexpr std::chrono::milliseconds kContactTime{1250};
  // With a leader, an ordinary start ends within this time.
  static constexpr std::chrono::milliseconds kConfirmTime{500};
  static constexpr std::chrono::seconds kMaxConfirmTime{7};

  // After `leaderless_limit` without a leader, the member takes the cluster to have no quorum.
  StartTimeline(Clock::time_point started, Clock::duration leaderless_limit)
      : started_(started), leaderless_limit_(leaderless_limit) {}

  // Call periodically while the member does not serve. `follows`: another member is its leader.
  Mode Step(Clock::time_point now, bool follows);

 private:
  const Clock::time_point started_;
  const Clock::duration leaderless_limit_;
  std::optional<Clock::time_point> follows_since_;
  Clock::time_point last_followed_;
};

}  // namespace cairn::kv::api
