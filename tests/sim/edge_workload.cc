#include "tests/sim/edge_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/model/command.h"
#include "tests/sim/cluster.h"

namespace cairn::sim {

void EdgeWorkload::Start() {
  cluster_.triggers().After(cluster_.rng().Below(kSecond), [this] {
    Step();
    Start();
  });
}

void EdgeWorkload::Step() {
  const std::uint64_t dice = cluster_.rng().Below(100);
  if (dice < 5) return Compact();
  if (dice < 35) return RejectableTxn();
  if (dice < 42) return ChangeAlarm();
  if (dice < 47) return Pipeline();
  if (dice < 53) return RenewLate();
  const std::uint64_t id = cluster_.AnyMachine();  // First: compilers order arguments differently.
  cluster_.Read(id, HistoricalRange());
}

void EdgeWorkload::Compact() {
  etcdserverpb::CompactionRequest request;
  const auto behind = static_cast<std::int64_t>(cluster_.rng().Below(20));
  request.set_revision(std::max<std::int64_t>(1, cluster_.oracle().store().revision() + 1 - behind));
  SendAfter(0, kv::EncodeCommand(kv::CommandKind::kCompact, request.SerializeAsString()));
}

// If the second operation is rejected, the first must leave no trace.
void EdgeWorkload::RejectableTxn() {
  etcdserverpb::TxnRequest txn;
  *txn.add_success()->mutable_request_put() = NewPut("k02");
  etcdserverpb::RequestOp& second = *txn.add_success();
  if (cluster_.rng().Chance(1, 4)) {
    *second.mutable_request_put() = NewPut("k03");
    second.mutable_request_put()->set_lease(last_id_);
  } else {
    *second.mutable_request_range() = HistoricalRange();
  }
  SendAfter(0, kv::EncodeCommand(kv::CommandKind::kTxn, txn.SerializeAsString()));
}

// NOSPACE blocks puts, so it is disarmed soon. An alarm of an unknown type is stored but has no effect, so it
// can stay on across restarts and snapshots.
void EdgeWorkload::ChangeAlarm() {
  using etcdserverpb::AlarmRequest;
  Rng& rng = cluster_.rng();
  if (cluster_.oracle().store().no_space()) return SendAfter(0, AlarmCommand(AlarmRequest::DEACTIVATE));
  if (rng.Chance(3, 4)) {
    return SendAfter(0, AlarmCommand(rng.Chance(2, 3) ? AlarmRequest::ACTIVATE : AlarmRequest::DEACTIVATE,
                                     static_cast<etcdserverpb::AlarmType>(100)));
  }
  SendAfter(0, AlarmCommand(AlarmRequest::ACTIVATE));
  for (const SimClock::Micros delay : {kSecond / 4, kSecond, 2 * kSecond}) {
    SendAfter(delay, AlarmCommand(AlarmRequest::DEACTIVATE));
  }
}

// Two requests in flight at a time, each sent twice: some arrive early, some after the session forgot them.
void EdgeWorkload::Pipeline() {
  kv::v1::OpenSession open;
  open.set_id(++last_id_);
  open.set_ttl(5);
  SendAfter(0, kv::EncodeCommand(kv::CommandKind::kSessionOpen, open.SerializeAsString()));
  for (std::uint64_t sent = 0; sent < 4; ++sent) {
    const Payload command = kv::EncodeInSession({.session = kv::SessionId{last_id_},
                                                 .sequence = sent + 1,
                                                 .acknowledged = sent / 2 * 2,
                                                 .in_order = true},
                                                kv::CommandKind::kPut, NewPut("k04").SerializeAsString());
    const SimClock::Micros due = (sent / 2 + 1) * 20 * kMillisecond;
    SendAfter(due, command);
    SendAfter(due + cluster_.rng().Below(50 * kMillisecond), command);
  }
}

// The renewals race with the leader's proposal to expire the leases, a grace period after the deadline.
void EdgeWorkload::RenewLate() {
  for (int i = 0; i < 6; ++i) {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(++last_id_);
    grant.set_ttl(2);
    SendAfter(0, kv::EncodeCommand(kv::CommandKind::kLeaseGrant, grant.SerializeAsString()));
    kv::v1::RenewLeases renew;
    renew.add_ids(last_id_);
    SendAfter(cluster_.rng().Between(2700 * kMillisecond, 2850 * kMillisecond),
              kv::EncodeCommand(kv::CommandKind::kLeaseRenew, renew.SerializeAsString()));
  }
}

void EdgeWorkload::SendAfter(SimClock::Micros delay, Payload command) {
  cluster_.triggers().After(
      delay, [this, command = std::move(command)] { cluster_.Propose(cluster_.AnyMachine(), command); });
}

etcdserverpb::PutRequest EdgeWorkload::NewPut(const std::string& key) {
  etcdserverpb::PutRequest put;
  put.set_key(key);
  put.set_value(fmt::format("edge.{}", ++values_));
  return put;
}

etcdserverpb::RangeRequest EdgeWorkload::HistoricalRange() {
  const ReferenceStore& store = cluster_.oracle().store();
  Rng& rng = cluster_.rng();
  const std::int64_t edge = rng.Chance(2, 3) ? store.compacted() : store.revision();
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  range.set_range_end("l");
  range.set_revision(std::max<std::int64_t>(1, edge - 1 + static_cast<std::int64_t>(rng.Below(3))));
  range.set_count_only(rng.Chance(1, 4));
  return range;
}

}  // namespace cairn::sim
