#include "kv/lease/promises.h"

#include <algorithm>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/lease/slack.h"

namespace cairn::kv {
namespace {

using std::chrono::seconds;

// Covers two commits on a disk whose sync takes 2 s.
constexpr seconds kPromiseTimeout{10};

}  // namespace

LeasePromise LeasePromise::From(Time start, std::int64_t ttl_seconds) {
  return {.ttl_seconds = ttl_seconds, .start = start, .duration = seconds(ttl_seconds) + kAllowance};
}

std::int64_t LeasePromise::SecondsAt(Time now) const {
  const auto left = duration - std::chrono::ceil<std::chrono::milliseconds>(now - start);
  return std::clamp<std::int64_t>(left / seconds(1), 0, ttl_seconds);
}

void LeasePromises::Renew(LeaseId id, Done done) {
  Send({.id = id, .renews = true, .done = std::move(done), .began = now_()});
}

void LeasePromises::Inspect(LeaseId id, Done done) {
  Send({.id = id, .renews = false, .done = std::move(done), .began = now_()});
}

void LeasePromises::Send(Request request) {
  v1::LeaseCall call;
  call.set_id(request.id.value());
  call.set_renew(request.renews);
  group_.CallLeader(call.SerializeAsString(), [this, sent = now_(), request = std::move(request)](
                                                  const absl::StatusOr<std::string>& body) mutable {
    OnResponse(std::move(request), sent, body);
  });
}

// Turns the leader's response into a promise. This member cannot tell when the leader responded, so it counts
// the certain time from `sent`. A renewal also gets the grace period, by which every lease expires late. If
// 10 s are certain, the client is told 10 s after a round trip of up to 0.7 s, and 6 s after one of 4 s. With
// less than a second left the renewal is repeated, because a client reads a TTL of 0 as an expired lease.
void LeasePromises::OnResponse(Request request, Time sent, const absl::StatusOr<std::string>& body) {
  if (absl::IsUnimplemented(body.status())) return SendThroughLog(std::move(request));
  if (raft::RaftErrorOf(body.status()) == raft::RaftError::kLost) return Repeat(std::move(request));
  if (!body.ok()) return request.done(body.status());
  v1::LeaseCallResponse response;
  if (!response.ParseFromString(*body))
    return request.done(absl::InternalError("the leader's response about a lease cannot be decoded"));
  if (response.result() == v1::LeaseCallResponse::USE_LOG) return SendThroughLog(std::move(request));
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
  if (promise.SecondsAt(now_()) == 0) return Repeat(std::move(request));
  ++renewed_by_calls_;
  request.done(promise);
}

void LeasePromises::SendThroughLog(Request request) {
  if (!request.renews) return request.done(absl::UnimplementedError("the leader does not keep the leases"));
  const LeaseId id = request.id;
  renew_in_log_(id, [this, sent = now_(),
                     request = std::move(request)](absl::StatusOr<AppliedRenewal> renewal) mutable {
    if (!renewal.ok()) return request.done(std::move(renewal).status());
    const LeasePromise promise =
        LeasePromise::From(renewal->age ? now_() - *renewal->age : sent, renewal->ttl_seconds);
    promise.ttl_seconds == 0 || promise.SecondsAt(now_()) > 0 ? request.done(promise)
                                                              : Repeat(std::move(request));
  });
}

// A repetition needs no pause, because the leader delays its response while it has no result.
void LeasePromises::Repeat(Request request) {
  if (stopped_)
    return request.done(raft::MakeRaftError(raft::RaftError::kStopped, "this member is shutting down"));
  if (now_() - request.began >= kPromiseTimeout)
    return request.done(raft::MakeRaftError(raft::RaftError::kTimeout, "no time could be promised"));
  Send(std::move(request));
}

}  // namespace cairn::kv
