#pragma once

#include <absl/functional/function_ref.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cairn::kv::api {

// Limits the frames of one connection that cost work but carry no request. Each Allow method counts a frame.
// Not thread-safe.
class FrameLimits {
 public:
  using Clock = std::chrono::steady_clock;

  explicit FrameLimits(Clock::duration ping_interval) : ping_interval_(ping_interval) {}

  [[nodiscard]] bool AllowReset(Clock::time_point now) { return resets_.TryTake(now); }
  [[nodiscard]] bool AllowSettings(Clock::time_point now) { return settings_.TryTake(now); }
  [[nodiscard]] bool AllowEmptyFrame(Clock::time_point now) { return empty_frames_.TryTake(now); }
  // gRPC's rule: the third ping that comes too early is one too many. Without an interval, pings count as
  // empty frames.
  [[nodiscard]] bool AllowPing(Clock::time_point now);

  // Clients measure the bandwidth with a ping after data, and some add empty frames to each request.
  void OnResponseSent();

 private:
  struct TokenBucket {
    bool TryTake(Clock::time_point now);

    double burst;
    double per_second;
    double tokens = burst;
    Clock::time_point refilled = {};
  };

  const Clock::duration ping_interval_;
  std::optional<Clock::time_point> last_ping_;
  int early_pings_ = 0;
  TokenBucket resets_{.burst = 131072, .per_second = 20000};  // A client may cancel all its calls at once.
  TokenBucket settings_{.burst = 1000, .per_second = 100};
  TokenBucket empty_frames_{.burst = 10000, .per_second = 1000};
};

// Hides each RST_STREAM for a stream that the client has not opened. gRPC's C core sends one if a call is
// cancelled before its headers have left. RFC 9113 §6.4 makes that a connection error, and nghttp2 has no
// option against it, so one cancelled read would end all watches of its client. etcd ignores the frame.
//
// One for each connection. Not thread-safe.
class EarlyResetFilter {
 public:
  // Passes the connection's next bytes to `parse`, but holds an incomplete frame header back. A hidden frame
  // gets an unknown type, which every parser skips. Returns their number.
  std::size_t Pass(std::string_view bytes, absl::FunctionRef<void(std::string_view)> parse);

 private:
  bool BeginFrame(std::string_view header);  // Returns whether to hide it.

  std::size_t until_header_ = 24;  // At first the connection preface.
  std::string header_;             // As far as it has arrived.
  std::uint32_t highest_stream_ = 0;
};

}  // namespace cairn::kv::api
