#include "tests/sim/holder.h"

#include "etcd/rpc.pb.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"
#include "tests/sim/cluster.h"

namespace cairn::sim {
namespace {

constexpr SimClock::Micros kSendInterval = 500 * kMillisecond;
constexpr SimClock::Micros kGrantTimeout = 15 * kSecond;

}  // namespace

void Holder::Start() {
  lease_.reset();
  send_at_ = 0;
  cluster_.triggers().After(cluster_.rng().Below(kSendInterval), [this] { Step(); });
}

void Holder::Step() {
  if (!alive_) return;
  cluster_.triggers().After(kSendInterval, [this] { Step(); });
  const SimClock::Micros now = cluster_.clock().now();
  if (lease_ && now >= believes_until_) {
    ++leases_lost_;
    lease_.reset();
    member_.reset();
    --last_id_;
  }
  if (!member_ || !cluster_.member(*member_).up())
    member_ = fixed_member_ ? *fixed_member_ : cluster_.AnyMachine();
  if (now < send_at_ || !cluster_.member(*member_).up()) return;
  lease_ ? Renew(*lease_) : Grant();
}

// As the API does, this renews a lease whose grant was late.
void Holder::Grant() {
  send_at_ = cluster_.clock().now() + kGrantTimeout;
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(--last_id_);
  grant.set_ttl(ttl_);
  SimMember& member = cluster_.member(*member_);
  const kv::LeasePromise promise = kv::LeasePromise::From(member.local_time(), ttl_);
  Payload command = kv::EncodeCommand(kv::CommandKind::kLeaseGrant, grant.SerializeAsString());
  if (cluster_.oracle().store().auth().has_version())
    command = kv::EncodeAsUser({.user = "root"}, command.bytes());
  member.process().Propose(std::move(command), [this, id = last_id_, promise, &member](const auto& result) {
    if (!result.ok()) return OnPromise(id, member.id().value(), result.status());
    const absl::Status& granted = static_cast<const kv::KvResult&>(**result).status;
    if (!granted.ok()) return OnPromise(id, member.id().value(), granted);
    if (promise.SecondsAt(member.local_time()) == ttl_) return OnPromise(id, member.id().value(), promise);
    Renew(id);
  });
}

void Holder::Renew(std::int64_t id) {
  if (!member_ || !cluster_.member(*member_).up()) return;
  cluster_.process(*member_).lease_promises().Renew(
      kv::LeaseId{id},
      [this, id, member = *member_](const auto& promise) { OnPromise(id, member, promise); });
}

void Holder::OnPromise(std::int64_t id, std::uint64_t member,
                       const absl::StatusOr<kv::LeasePromise>& promise) {
  const SimClock::Micros now = cluster_.clock().now();
  const std::int64_t ttl = promise.ok() ? promise->SecondsAt(cluster_.member(member).local_time()) : 0;
  if (ttl > 0) cluster_.oracle().OnLeaseExtended(id, ttl, now);
  if (promise.ok() && ttl == 0) {
    CAIRN_ASSERT(cluster_.oracle().HasExpired(id), "member {} reports that lease {} is gone", member, id);
  }
  if (id != last_id_ || !alive_) return;
  if (ttl == 0) {
    send_at_ = now;
    member_.reset();
    if (promise.ok()) believes_until_ = now;
    return;
  }
  lease_ = id;
  shortened_ += ttl < ttl_ ? 1 : 0;
  responded_at_ = now;
  believes_until_ = now + static_cast<SimClock::Micros>(ttl) * kSecond;
  send_at_ = now + static_cast<SimClock::Micros>(ttl) * kSecond / 3;
}

}  // namespace cairn::sim
