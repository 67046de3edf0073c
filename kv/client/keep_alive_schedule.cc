#include "kv/client/keep_alive_schedule.h"

#include <algorithm>

#include "raft/base/assert.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kMinInterval{500};
// Servers accept TTLs of centuries, which would overflow a time in nanoseconds.
constexpr std::chrono::seconds kMaxTtl = std::chrono::hours(24 * 365);

}  // namespace

KeepAliveSchedule::KeepAliveSchedule(SteadyTime now, milliseconds life, milliseconds response_timeout)
    : answer_timeout_(response_timeout), deadline_(now + std::min<milliseconds>(life, kMaxTtl)), next_(now) {
  SetInterval(life);
}

milliseconds KeepAliveSchedule::patience() const { return std::min(answer_timeout_, interval_); }

void KeepAliveSchedule::OnSent(SteadyTime now) {
  CAIRN_ASSERT(!asked(), "one request at a time");
  asked_at_ = now;
  last_asked_at_ = now;
}

void KeepAliveSchedule::OnAnswer(std::chrono::seconds ttl) {
  CAIRN_ASSERT(asked(), "a response without a request");
  CAIRN_ASSERT(ttl.count() > 0, "ttl={}", ttl.count());
  ttl = std::min(ttl, kMaxTtl);
  SetInterval(ttl);
  deadline_ = *asked_at_ + ttl;
  next_ = *asked_at_ + interval_;
  asked_at_.reset();
}

void KeepAliveSchedule::OnStreamEnd() {
  if (asked()) {
    next_ = *asked_at_;
  } else if (last_asked_at_.has_value()) {
    next_ = std::min(next_, *last_asked_at_ + kMinInterval);
  }
  asked_at_.reset();
}

void KeepAliveSchedule::SetInterval(milliseconds life) {
  interval_ = std::max(Bounded(life) / 3, kMinInterval);
}

}  // namespace cairn::kv::client
