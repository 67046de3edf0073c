#include "kv/lease/promises.h"

#include <algorithm>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/lease/expiry.h"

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

LeasePromise LeasePromise::From(Time start, std::int64_t ttl_seconds, std::chrono::milliseconds grace) {
  return {.ttl_seconds = ttl_seconds, .start = start, .duration = seconds(ttl_seconds) + grace};
}

std::int64_t LeasePromise::SecondsAt(Time now) const {
  const auto left = duration - std::chrono::ceil<std::chrono::milliseconds>(now - start);
  return std::clamp<std::int64_t>(left / seconds(1), 0, ttl_seconds);
}

void LeasePromises::Renew(LeaseId id, Done done) {
  Send({.id = id, .renews = true, .done = std::move(done), .began = now_()});
}

void LeasePromises::RenewAtOnce(LeaseId id, Done done) {
  Send({.id = id, .renews = true, .at_once = true, .done = std::move(done), .began = now_()});
}

void LeasePromises::Inspect(LeaseId id, Done done) {
  Send({.id = id, .renews = false, .done = std::move(done), .began = now_()});
}

void LeasePromises::Send(Request request) {
  v1::LeaseCall call;
  call.set_id(request.id.value());
  call.set_renew(request.renews);
  call.set_at_once(request.at_once);
  group_.CallLeader(call.SerializeAsString(), [this, sent = now_(), request = std::move(request)](
                                                  const absl::StatusOr<std::string>& body) mutable {
    OnResponse(std::move(request), sent, body);
  });
}

void LeasePromises::OnResponse(Request request, Time sent, const absl::StatusOr<std::string>& body) {
  if (absl::IsUnimplemented(body.status())) return SendThroughLog(std::move(request));
  if (raft::RaftErrorOf(body.status()) == raft::RaftError::kLost && now_() - request.began < kPromiseTimeout)
    return Send(std::move(request));
  if (!body.ok()) return request.done(body.status());
  v1::LeaseCallResponse response;
  if (!response.ParseFromString(*body))
    return request.done(absl::InternalError("the leader's response about a lease cannot be decoded"));
  if (response.result() == v1::LeaseCallResponse::USE_LOG) return SendThroughLog(std::move(request));
  grace_ = kLeaseGrace;
  if (response.result() == v1::LeaseCallResponse::MISSING) return request.done(LeasePromise());
  if (response.result() != v1::LeaseCallResponse::EXISTS) return Repeat(std::move(request));

  LeasePromise promise{.ttl_seconds = response.ttl(),
                       .start = sent,
                       .duration = std::chrono::milliseconds(response.certain_ms())};
  if (!request.renews) {
    promise.duration -= std::chrono::milliseconds(1);  // As in etcd, even a new lease has less than its TTL.
    return request.done(promise);
  }
  promise.duration += kLeaseGrace;
  if (!IsUsable(request, promise)) return Repeat(std::move(request));
  ++renewed_by_calls_;
  request.done(promise);
}

void LeasePromises::SendThroughLog(Request request) {
  grace_ = LeasePromise::kEarlierGrace;
  if (!request.renews) return request.done(absl::UnimplementedError("the leader does not keep the leases"));
  const LeaseId id = request.id;
  renew_in_log_(id, [this, sent = now_(),
                     request = std::move(request)](absl::StatusOr<AppliedRenewal> renewal) mutable {
    if (!renewal.ok()) return request.done(std::move(renewal).status());
    const LeasePromise promise =
        LeasePromise::From(renewal->age ? now_() - *renewal->age : sent, renewal->ttl_seconds);
    IsUsable(request, promise) ? request.done(promise) : Repeat(std::move(request));
  });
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
