#include "kv/api/port/http2/http2_session.h"

#include <algorithm>
#include <array>
#include <utility>

#include "kv/api/port/http2/request_head.h"
#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

// Several times what a member keeps in flight in Raft, so that one connection reaches the full throughput.
constexpr std::size_t kMaxDeliveredBytes = 32 << 20;
// A quarter is what the member's request queue holds in memory, and one connection should not make it spill.
constexpr std::size_t kDeliveredDivisor = 5;

const nghttp2_option* SessionOptions() {
  static const nghttp2_option* const options = [] {
    nghttp2_option* made = nullptr;
    const int result = nghttp2_option_new(&made);
    CAIRN_ASSERT(result == 0, "{}", nghttp2_strerror(result));
    nghttp2_option_set_no_auto_window_update(made, 1);
    // nghttp2 would reject the :authority of some etcd clients, such as "#initially=[a;b]" or a socket's
    // path. RequestHead checks requests instead.
    nghttp2_option_set_no_http_messaging(made, 1);
#ifdef CAIRN_NGHTTP2_LIMITS_RESETS
    // nghttp2's default disconnects a client that cancels 1,000 watches. FrameLimits applies ours.
    nghttp2_option_set_stream_reset_rate_limit(made, 1 << 30, 1 << 30);
#endif
#ifdef CAIRN_NGHTTP2_LIMITS_GLITCHES
    // nghttp2's default of 1,000 is below our limits, and also counts frames for streams that we have
    // rejected.
    nghttp2_option_set_glitch_rate_limit(made, 1'000'000, 100'000);
#endif
    return made;
  }();
  return options;
}

}  // namespace

Http2Session::Http2Session(Http2Port& port, BufferPool& buffers, const ClientConnection& client,
                           const nghttp2_session_callbacks& callbacks, void* user_data,
                           absl::AnyInvocable<void()> wake)
    : port_(port),
      buffers_(buffers),
      client_(client),
      deliveries_(std::min(port.memory_bytes / kDeliveredDivisor, kMaxDeliveredBytes)),
      wake_(std::move(wake)) {
  nghttp2_session* made = nullptr;
  const int result = nghttp2_session_server_new2(&made, &callbacks, user_data, SessionOptions());
  CAIRN_ASSERT(result == 0, "{}", nghttp2_strerror(result));
  session_.reset(made);
  const auto settings = std::to_array<nghttp2_settings_entry>({
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, port.max_streams},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, static_cast<std::uint32_t>(stream_window())},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, RequestHead::kMaxBytes},
      {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
  });
  nghttp2_submit_settings(made, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
}

Http2Session::~Http2Session() {
  CAIRN_ASSERT(memory_ == 0 && published_memory_ == 0, "{} bytes are still counted", memory_);
}

bool Http2Session::MaybeBeginRound() {
  // Without a window, nghttp2 does not tell whether streams of this round are left.
  if (nghttp2_session_want_write(get()) != 0 || nghttp2_session_get_remote_window_size(get()) <= 0)
    return false;
  const std::vector<StreamId> waiting = rounds_.Next();
  for (const StreamId id : waiting) nghttp2_session_resume_data(get(), id);
  return !waiting.empty();
}

// A thousand streams can fill their windows at once.
std::size_t Http2Session::stream_window() const {
  return std::clamp<std::size_t>(port_.memory_bytes / 1024, 64 << 10, 1 << 20);
}

void Http2Session::CountRejection() const {
  port_.rejections.Add(client_.HolderOf(client_.last_user), memory_);
}

bool Http2Session::IsOverBudget(raft::Priority priority) const {
  const std::size_t budget = raft::BoundFor(priority, port_.memory_bytes);
  return memory_ * port_.connections.load(std::memory_order_relaxed) > budget &&
         port_.memory_used.load(std::memory_order_relaxed) + memory_ - published_memory_ > budget;
}

void Http2Session::PublishMemory() {
  if (memory_ == published_memory_) return;
  port_.memory_used.fetch_add(memory_ - published_memory_, std::memory_order_relaxed);  // May wrap around.
  published_memory_ = memory_;
}

}  // namespace cairn::kv::api
