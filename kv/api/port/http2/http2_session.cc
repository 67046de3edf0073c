#include "kv/api/port/http2/http2_session.h"

#include <algorithm>
#include <array>
#include <utility>

#include "kv/api/port/http2/request_head.h"
#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

// The connection's window, in stream windows. It bounds what arrives before a smaller one takes effect.
constexpr std::size_t kWindowsPerConnection = 16;

constexpr int kTicksUntilStalled = 10;
constexpr int kUnlimitedTicks = 600;

const nghttp2_option* SessionOptions() {
  static const nghttp2_option* const options = [] {
    nghttp2_option* made = nullptr;
    const int result = nghttp2_option_new(&made);
    CAIRN_ASSERT(result == 0, "{}", nghttp2_strerror(result));
    nghttp2_option_set_no_auto_window_update(made, 1);
    // nghttp2 would reject the :authority of some etcd clients, such as "#initially=[a;b]" or a socket's
    // path.
    nghttp2_option_set_no_http_messaging(made, 1);
#ifdef CAIRN_NGHTTP2_LIMITS_RESETS
    // Its default disconnects a client that cancels 1,000 watches. FrameLimits applies ours.
    nghttp2_option_set_stream_reset_rate_limit(made, 1 << 30, 1 << 30);
#endif
#ifdef CAIRN_NGHTTP2_LIMITS_GLITCHES
    // Its default of 1,000 is below our limits, and also counts frames for streams that we have rejected.
    nghttp2_option_set_glitch_rate_limit(made, 1'000'000, 100'000);
#endif
    return made;
  }();
  return options;
}

}  // namespace

Http2Session::Http2Session(Http2Port& port, GrantQueue& grants, const nghttp2_session_callbacks& callbacks,
                           void* user_data, absl::AnyInvocable<void()> wake)
    : port_(port), share_(grants), wake_(std::move(wake)) {
  nghttp2_session* made = nullptr;
  const int result = nghttp2_session_server_new2(&made, &callbacks, user_data, SessionOptions());
  CAIRN_ASSERT(result == 0, "{}", nghttp2_strerror(result));
  session_.reset(made);
  const auto settings = std::to_array<nghttp2_settings_entry>({
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, port.max_streams},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, static_cast<std::uint32_t>(stream_window_)},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, RequestHead::kMaxBytes},
      {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
  });
  nghttp2_submit_settings(made, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(made, NGHTTP2_FLAG_NONE, 0,
                                        static_cast<std::int32_t>(kWindowsPerConnection * stream_window_));
}

Http2Session::~Http2Session() {
  CAIRN_ASSERT(memory_ == 0 && published_memory_ == 0, "{} bytes are still counted", memory_);
}

// A thousand streams can fill their windows at once.
std::size_t Http2Session::FullWindow() const {
  return std::clamp<std::size_t>(port_.memory_bytes / 1024, 64 << 10, 1 << 20);
}

void Http2Session::ShrinkWindowIfCongested() {
  if (share_.congested() && !grants_everything()) SetStreamWindow(kSmallWindow);
}

void Http2Session::RestoreWindowIfRelaxed() {
  // Only after the client's acknowledgement, which bounds the settings that nghttp2 remembers.
  if (stream_window_ == kSmallWindow && share_.relaxed() &&
      nghttp2_session_get_local_settings(get(), NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE) == kSmallWindow)
    SetStreamWindow(FullWindow());
}

void Http2Session::SetStreamWindow(std::size_t bytes) {
  if (std::exchange(stream_window_, bytes) == bytes) return;
  const nghttp2_settings_entry setting{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
                                       static_cast<std::uint32_t>(bytes)};
  nghttp2_submit_settings(get(), NGHTTP2_FLAG_NONE, &setting, 1);
  Wake();
}

bool Http2Session::DetectStall() {
  stalled_ticks_ = share_.has_waiting() && share_.has_granted() ? stalled_ticks_ + 1 : 0;
  if (stalled_ticks_ >= kTicksUntilStalled) unlimited_ticks_ = kUnlimitedTicks;
  if (grants_everything() && !share_.has_granted()) --unlimited_ticks_;
  return grants_everything() && share_.has_waiting();
}

bool Http2Session::IsOverBudget() const {
  // Buffers that grow as bytes arrive are up to half unused.
  const std::size_t budget = port_.memory_bytes * (grants_everything() ? 2 : 1);
  return memory_ * port_.connections.load(std::memory_order_relaxed) > budget &&
         port_.memory_used.load(std::memory_order_relaxed) + memory_ - published_memory_ > budget;
}

void Http2Session::PublishMemory() {
  if (memory_ == published_memory_) return;
  port_.memory_used.fetch_add(memory_ - published_memory_, std::memory_order_relaxed);  // May wrap around.
  published_memory_ = memory_;
}

}  // namespace cairn::kv::api
