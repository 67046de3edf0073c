#include "kv/lease/promises.h"

#include <algorithm>
#include <utility>

#include "kv/lease/expiry.h"
#include "raft/replica/group.h"

namespace cairn::kv {
namespace {

using std::chrono::seconds;

// Covers two commits on a disk whose sync takes 2 s.
constexpr seconds kPromiseTimeout{10};

// See LeasePromises::IsUsable().
constexpr seconds kWaitForFullTtl{1};
constexpr std::int64_t kMinSecondsToWait = 5;
constexpr seconds kSlownessLasts{30};

}  // namespace

LeasePromise LeasePromise::From(Time start, std::int64_t ttl_seconds) {
  return {.ttl_seconds = ttl_seconds, .start = start, .duration = seconds(ttl_seconds) + kLeaseGrace};
}

std::int64_t LeasePromise::SecondsAt(Time now) const {
  const auto left = duration - std::chrono::ceil<std::chrono::milliseconds>(now - start);
  return std::clamp<std::int64_t>(left / seconds(1), 0, ttl_seconds);
}

void LeasePromises::Renew(LeaseId id, Done done) {
  Send({.id = id, .done = std::move(done), .began = now_()});
}

void LeasePromises::Send(Request request) {
  const LeaseId id = request.id;
  renew_in_log_(
      id, [this, sent = now_(), request = std::move(request)](absl::StatusOr<std::int64_t> ttl) mutable {
        if (!ttl.ok()) return request.done(std::move(ttl).status());
        OnPromise(std::move(request), LeasePromise::From(sent, *ttl));
      });
}

void LeasePromises::OnPromise(Request request, const LeasePromise& promise) {
  if (IsUsable(request, promise)) return request.done(promise);
  Repeat(std::move(request));
}

// etcd always responds with the granted TTL, and one slow commit is no reason to differ. So a renewal whose
// lease can afford it is repeated for a second before its promise is shortened. Once that has happened, the
// slowness counts as lasting, and no renewal waits.
bool LeasePromises::IsUsable(const Request& request, const LeasePromise& promise) {
  const Time now = now_();
  const std::int64_t left = promise.SecondsAt(now);
  if (left == promise.ttl_seconds) return true;
  if (left == 0) return false;
  const absl::MutexLock lock(&mu_);
  const bool lasts = shortened_at_ && now - *shortened_at_ < kSlownessLasts;
  if (!lasts && left >= kMinSecondsToWait && now - request.began < kWaitForFullTtl) return false;
  shortened_at_ = now;
  return true;
}

void LeasePromises::Repeat(Request request) {
  if (now_() - request.began >= kPromiseTimeout)
    return request.done(raft::MakeRaftError(raft::RaftError::kTimeout, "no time could be promised"));
  absl::ReleasableMutexLock lock(&mu_);
  if (!stopped_) return repeated_.push_back(std::move(request));
  lock.Release();
  request.done(raft::MakeRaftError(raft::RaftError::kStopped, "this member is shutting down"));
}

void LeasePromises::Tick() {
  absl::ReleasableMutexLock lock(&mu_);
  std::vector<Request> requests = std::exchange(repeated_, {});
  const bool stopped = stopped_;
  lock.Release();
  for (Request& request : requests) stopped ? Repeat(std::move(request)) : Send(std::move(request));
}

void LeasePromises::Stop() {
  {
    const absl::MutexLock lock(&mu_);
    stopped_ = true;
  }
  Tick();
}

}  // namespace cairn::kv
