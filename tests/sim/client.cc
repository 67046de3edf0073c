#include "tests/sim/client.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/model/command.h"
#include "kv/model/errors.h"
#include "tests/sim/cluster.h"
#include "tests/sim/sim_clock.h"

namespace cairn::sim {
namespace {

constexpr SimClock::Micros kClientTimeout = 8 * kSecond;
constexpr SimClock::Micros kShortThinkTime = 20'000;
constexpr SimClock::Micros kLongThinkTime = 400'000;
constexpr std::uint64_t kKeys = 16;

}  // namespace

void Client::Start() {
  if (std::exchange(running_, true)) return;
  if (!in_flight_) ScheduleNext();
}

void Client::MemberStopped(std::uint64_t id) {
  if (in_flight_ && member_id_ == id) ScheduleNext();
}

void Client::ScheduleNext() {
  in_flight_ = false;
  ++request_id_;
  if (!running_) return;
  // In bursts: what comes together meets.
  const SimClock::Micros longest = cluster_.rng().Chance(1, 3) ? kShortThinkTime : kLongThinkTime;
  cluster_.clock().After(cluster_.rng().Between(500, longest), [this, turn = request_id_] {
    if (turn == request_id_ && running_) Begin();
  });
}

void Client::Begin() {
  member_id_ = cluster_.AnyMachine();
  if (!cluster_.member(member_id_).up()) return ScheduleNext();
  in_flight_ = true;
  cluster_.clock().After(kClientTimeout, [this, turn = request_id_] {
    if (turn == request_id_)
      ScheduleNext();  // The member is paused; its response may still come, and is checked then.
  });
  SendRandomRequest();
}

void Client::SendRandomRequest() {
  if (session_ && !session_->pending.empty()) return SendInSession();
  if (lease_ && cluster_.clock().now() >= lease_->renew_at) return Renew();
  const bool is_root = ReferenceAuth::UserName(number_) == "root";
  if (cluster_.uses_auth() && is_root && cluster_.rng().Chance(1, 3)) return ChangeAuth();
  if (!session_ && cluster_.rng().Chance(1, 20)) return OpenSession();
  if (cluster_.rng().Chance(1, 1000)) return Compact();
  const std::uint64_t dice = cluster_.rng().Below(100);
  if (dice < 40) return Read();
  if (dice < 65) return Put();
  if (dice < 73) return Delete();
  if (dice < 88) return CompareAndSwap();
  if (dice < 95) return Txn();
  return lease_ ? Revoke() : Grant();
}

std::string Client::Key() { return fmt::format("k{:02}", cluster_.rng().Below(kKeys)); }

// A unique value, occasionally large enough to fill segments.
std::string Client::Value() {
  std::string value = fmt::format("{}.{}", number_, ++values_);
  if (cluster_.rng().Chance(1, 100)) value.resize(cluster_.rng().Between(100, 6000), '.');
  return value;
}

void Client::Read() {
  etcdserverpb::RangeRequest range;
  range.set_key(Key());
  if (cluster_.rng().Chance(1, 8)) range.set_range_end(Key());
  if (cluster_.rng().Chance(1, 20)) range.set_count_only(true);
  SimProcess& process = cluster_.process(member_id_);
  const Oracle::Read read = cluster_.oracle().BeginRead(std::move(range));
  cluster_.trace().Add(cluster_.clock().now(), TraceEvent::kRequest, number_, 0, member_id_);
  process.ReadBarrier([this, read, turn = request_id_, &process](const absl::Status& status) {
    cluster_.trace().Add(cluster_.clock().now(), TraceEvent::kResponse, number_, 0,
                         static_cast<std::uint64_t>(status.code()));
    if (status.ok())
      cluster_.oracle().CheckRead(read, process.applied(),
                                  process.database().reader().Range(read.request, {}));
    if (turn == request_id_) ScheduleNext();
  });
}

void Client::Put() {
  etcdserverpb::PutRequest put;
  put.set_key(Key());
  put.set_value(Value());
  put.set_prev_kv(cluster_.rng().Chance(1, 4));
  if (lease_ && cluster_.rng().Chance(1, 3)) put.set_lease(lease_->id);
  Write(kv::CommandKind::kPut, put, put.value());
}

void Client::Delete() {
  etcdserverpb::DeleteRangeRequest request;
  request.set_key(Key());
  if (cluster_.rng().Chance(1, 5)) request.set_range_end(Key());
  Write(kv::CommandKind::kDeleteRange, request);
}

// Writes if the key is unchanged since; reads it otherwise.
void Client::CompareAndSwap() {
  const std::string key = Key();
  etcdserverpb::RangeRequest now;
  now.set_key(key);
  const ReferenceStore& store = cluster_.oracle().store();
  const etcdserverpb::RangeResponse found = store.Range(now, store.revision());
  etcdserverpb::TxnRequest txn;
  etcdserverpb::Compare& compare = *txn.add_compare();
  compare.set_key(key);
  compare.set_result(etcdserverpb::Compare::EQUAL);
  if (found.kvs_size() > 0 && cluster_.rng().Chance(1, 3)) {
    compare.set_target(etcdserverpb::Compare::VALUE);
    compare.set_value(found.kvs(0).value());
  } else {
    compare.set_target(etcdserverpb::Compare::MOD);
    compare.set_mod_revision(found.kvs_size() == 0 ? 0 : found.kvs(0).mod_revision());
  }
  etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(key);
  put.set_value(Value());
  txn.add_failure()->mutable_request_range()->set_key(key);
  Write(kv::CommandKind::kTxn, txn, put.value());
}

// Several keys at once, and one that goes.
void Client::Txn() {
  const std::uint64_t first = cluster_.rng().Below(kKeys - 4);
  const std::string value = Value();
  etcdserverpb::TxnRequest txn;
  for (std::uint64_t i = 0; i < 3; ++i) {
    etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
    put.set_key(fmt::format("k{:02}", first + i));
    put.set_value(value);
  }
  txn.add_success()->mutable_request_delete_range()->set_key(fmt::format("k{:02}", first + 3));
  etcdserverpb::RangeRequest& range = *txn.add_success()->mutable_request_range();
  range.set_key("k");
  range.set_range_end("l");
  Write(kv::CommandKind::kTxn, txn, value);
}

void Client::Compact() {
  const std::int64_t revision = cluster_.oracle().store().revision();
  etcdserverpb::CompactionRequest request;
  request.set_revision(
      std::max<std::int64_t>(1, revision - static_cast<std::int64_t>(cluster_.rng().Below(200))));
  Propose(kv::CommandKind::kCompact, request);
}

void Client::Grant() {
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(static_cast<std::int64_t>(number_ * 1'000'000 + ++leases_));
  grant.set_ttl(static_cast<std::int64_t>(cluster_.rng().Between(2, 8)));
  const SimClock::Micros start = cluster_.clock().now();
  Propose(kv::CommandKind::kLeaseGrant, grant, {}, [this, grant, start](const kv::KvResult& result) {
    if (!result.status.ok()) return;
    cluster_.oracle().OnLeaseExtended(grant.id(), grant.ttl(), start);
    lease_ = {.id = grant.id(),
              .ttl = grant.ttl(),
              .renew_at = start + static_cast<SimClock::Micros>(grant.ttl()) * kSecond / 3};
  });
}

void Client::Renew() {
  const HeldLease lease = *lease_;
  if (cluster_.rng().Chance(1, 10)) {
    lease_.reset();  // Forgotten: it has to end by itself.
    return Read();
  }
  const SimClock::Micros start = cluster_.clock().now();
  lease_->renew_at = start + static_cast<SimClock::Micros>(lease.ttl) * kSecond / 3;
  kv::v1::RenewLeases renew;
  renew.add_ids(lease.id);
  Propose(kv::CommandKind::kLeaseRenew, renew, {}, [this, lease, start](const kv::KvResult& result) {
    kv::v1::LeasesRenewed renewed;
    std::string body;
    for (const kv::Bytes& piece : result.body) body += piece.view;
    if (!renewed.ParseFromString(body) || renewed.ttls_size() != 1) return;
    if (renewed.ttls(0) > 0) return cluster_.oracle().OnLeaseExtended(lease.id, lease.ttl, start);
    if (lease_ && lease_->id == lease.id) lease_.reset();
  });
}

void Client::Revoke() {
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(lease_->id);
  lease_.reset();
  Propose(kv::CommandKind::kLeaseRevoke, revoke);
}

void Client::ChangeAuth() {
  const ReferenceAuth& auth = cluster_.oracle().store().auth();
  if (auth.has_version()) return Propose(kv::CommandKind::kAuthChange, auth.NextChange(cluster_.rng()));
  Propose(kv::CommandKind::kLeaseExpire, kv::v1::ExpireLeases());  // Until a member has raised the version.
}

void Client::OpenSession() {
  kv::v1::OpenSession open;
  open.set_id(static_cast<std::int64_t>(number_ * 1'000'000 + ++sessions_));
  open.set_ttl(static_cast<std::int64_t>(cluster_.rng().Between(5, 30)));
  Propose(kv::CommandKind::kSessionOpen, open, {}, [this, id = open.id()](const kv::KvResult& result) {
    if (result.status.ok()) session_ = {.id = id};
  });
}

void Client::Write(kv::CommandKind kind, const google::protobuf::MessageLite& request, std::string value) {
  if (!session_ || cluster_.rng().Chance(1, 3)) return Propose(kind, request, std::move(value));
  const std::uint64_t sequence = ++session_->sequence;
  session_->pending = kv::EncodeInSession(
      {.session = kv::SessionId{session_->id}, .sequence = sequence, .acknowledged = sequence - 1}, kind,
      request.SerializeAsString());
  SendInSession();
}

// Whatever is said of one attempt, another one may take effect: so none is marked by its value. That it is
// written once the Referee sees anyway.
void Client::SendInSession() {
  Send(kv::CommandKind::kInSession, session_->pending, {},
       [this, id = session_->id, sequence = session_->sequence](const kv::KvResult& result) {
         if (!session_ || session_->id != id || session_->sequence != sequence) return;
         session_->pending = {};
         if (result.status == kv::errors::SessionNotFound()) session_.reset();
       });
}

void Client::Propose(kv::CommandKind kind, const google::protobuf::MessageLite& request, std::string value,
                     Callback then) {
  Send(kind, kv::EncodeCommand(kind, request.SerializeAsString()), std::move(value), std::move(then));
}

void Client::Send(kv::CommandKind kind, Payload command, std::string value, Callback then) {
  if (const ReferenceAuth& auth = cluster_.oracle().store().auth(); auth.has_version()) {
    if (cluster_.rng().Chance(1, 4)) login_revision_ = auth.revision();
    command = kv::EncodeAsUser({.user = ReferenceAuth::UserName(number_), .login_revision = login_revision_},
                               command.bytes());
  }
  const Oracle::Write write = cluster_.oracle().BeginWrite(command, std::move(value));
  SimProcess& process = cluster_.process(member_id_);
  cluster_.trace().Add(cluster_.clock().now(), TraceEvent::kRequest, number_,
                       static_cast<std::uint64_t>(kind), member_id_);
  process.Propose(std::move(command),
                  [this, write, then = std::move(then), turn = request_id_, &process](const auto& response) {
                    std::int64_t revision = 0;
                    if (response.ok()) {
                      const auto& result = static_cast<const kv::KvResult&>(**response);
                      revision = result.revision.value();
                      cluster_.oracle().Written(write, process.responding_index(), result);
                      if (then) then(result);
                    } else {
                      cluster_.oracle().NotWritten(write, response.status());
                    }
                    cluster_.trace().Add(cluster_.clock().now(), TraceEvent::kResponse, number_,
                                         static_cast<std::uint64_t>(revision),
                                         static_cast<std::uint64_t>(response.status().code()));
                    if (turn == request_id_) ScheduleNext();
                  });
}

}  // namespace cairn::sim
