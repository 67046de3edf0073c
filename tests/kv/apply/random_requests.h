#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/model/command.h"
#include "raft/base/rng.h"
#include "raft/core/entry.h"

namespace cairn::kv::test {

// Generates commands of every kind from a seed. They use few keys, so that they conflict.
class RandomRequests {
 public:
  explicit RandomRequests(std::uint64_t seed) : rng_(seed) {}

  // Entries 1 to n.
  std::vector<raft::Entry> Entries(std::size_t n) {
    std::vector<raft::Entry> entries;
    for (std::size_t i = 1; i <= n; ++i) {
      raft::Entry entry;
      entry.id = {.term = raft::Term{1 + i / 50}, .index = raft::Index{i}};
      entry.time = ClusterTime{i * 100};  // Some leases expire before they are renewed.
      if (rng_.Chance(1, 20)) {
        entry.kind = raft::EntryKind::kEmpty;
      } else {
        entry.kind = raft::EntryKind::kCommand;
        entry.payload = Command();
      }
      entries.push_back(std::move(entry));
    }
    return entries;
  }

  etcdserverpb::PutRequest Put() {
    etcdserverpb::PutRequest put;
    put.set_key(Key());
    put.set_prev_kv(rng_.Chance(1, 2));
    if (rng_.Chance(1, 10)) {
      put.set_ignore_value(true);
    } else {
      put.set_value(
          std::string(rng_.Below(rng_.Chance(1, 20) ? 40'000 : 40), static_cast<char>('a' + rng_.Below(26))));
    }
    if (rng_.Chance(1, 3)) put.set_lease(Lease());
    if (put.lease() == 0 && rng_.Chance(1, 10)) put.set_ignore_lease(true);
    return put;
  }

  etcdserverpb::DeleteRangeRequest Delete() {
    etcdserverpb::DeleteRangeRequest request;
    request.set_key(Key());
    if (rng_.Chance(1, 2)) request.set_range_end(Key());
    if (rng_.Chance(1, 30)) request.set_range_end(std::string(1, '\0'));
    request.set_prev_kv(rng_.Chance(1, 2));
    return request;
  }

  etcdserverpb::RangeRequest Range() {
    etcdserverpb::RangeRequest request;
    request.set_key(Key());
    if (rng_.Chance(1, 2)) request.set_range_end(rng_.Chance(1, 3) ? std::string(1, '\0') : Key());
    if (rng_.Chance(1, 5)) request.set_revision(static_cast<std::int64_t>(rng_.Below(60)));
    if (rng_.Chance(1, 4)) request.set_limit(static_cast<std::int64_t>(rng_.Below(4)));
    request.set_keys_only(rng_.Chance(1, 6));
    request.set_count_only(rng_.Chance(1, 10));
    if (rng_.Chance(1, 4)) {
      request.set_sort_order(static_cast<etcdserverpb::RangeRequest::SortOrder>(rng_.Below(3)));
      request.set_sort_target(static_cast<etcdserverpb::RangeRequest::SortTarget>(rng_.Below(5)));
    }
    if (rng_.Chance(1, 8)) request.set_min_mod_revision(static_cast<std::int64_t>(rng_.Below(40)));
    if (rng_.Chance(1, 8)) request.set_max_create_revision(static_cast<std::int64_t>(rng_.Below(40)));
    return request;
  }

  etcdserverpb::TxnRequest Txn(int depth = 0) {
    etcdserverpb::TxnRequest txn;
    for (std::uint64_t i = rng_.Below(3); i > 0; --i) {
      etcdserverpb::Compare& compare = *txn.add_compare();
      compare.set_key(Key());
      compare.set_result(static_cast<etcdserverpb::Compare::CompareResult>(rng_.Below(4)));
      compare.set_target(static_cast<etcdserverpb::Compare::CompareTarget>(rng_.Below(5)));
      if (compare.target() == etcdserverpb::Compare::VALUE) {
        compare.set_value(std::string(rng_.Below(3), 'c'));
      } else {
        compare.set_version(static_cast<std::int64_t>(rng_.Below(3)));
      }
      if (rng_.Chance(1, 4)) compare.set_range_end(Key());
    }
    for (auto* ops : {txn.mutable_success(), txn.mutable_failure()}) {
      for (std::uint64_t i = rng_.Below(5); i > 0; --i) {
        etcdserverpb::RequestOp& op = *ops->Add();
        const std::uint64_t kind = rng_.Below(depth < 2 ? 8 : 7);
        if (kind < 3) *op.mutable_request_put() = Put();
        if (kind >= 3 && kind < 5) *op.mutable_request_range() = Range();
        if (kind >= 5 && kind < 7) *op.mutable_request_delete_range() = Delete();
        if (kind == 7) *op.mutable_request_txn() = Txn(depth + 1);
      }
    }
    return txn;
  }

  // Usually at an existing revision.
  etcdserverpb::CompactionRequest Compact() {
    etcdserverpb::CompactionRequest request;
    request.set_revision(static_cast<std::int64_t>(rng_.Below(++compactions_ * 8)));
    return request;
  }

  // Few IDs, so that requests hit live, expired and unknown leases.
  std::int64_t Lease() { return static_cast<std::int64_t>(rng_.Below(7)) - 2; }

  std::string Key() {
    static const std::vector<std::string> keys = {"a",   "b", "ba",  std::string("b\0", 2), "c", "d/1",
                                                  "d/2", "e", "\xff"};
    return keys[rng_.Below(keys.size())];
  }

  Rng& rng() { return rng_; }

 private:
  Payload Command() {
    if (rng_.Chance(1, 30)) return AlarmCommand();
    if (rng_.Chance(1, 12)) return SessionCommand();
    const std::uint64_t kind = rng_.Below(27);
    if (kind < 10) return PerhapsInSession(CommandKind::kPut, Put().SerializeAsString());
    if (kind < 13) return PerhapsInSession(CommandKind::kDeleteRange, Delete().SerializeAsString());
    if (kind < 19) return PerhapsInSession(CommandKind::kTxn, Txn().SerializeAsString());
    if (kind < 20) return PerhapsInSession(CommandKind::kCompact, Compact().SerializeAsString());
    return LeaseCommand();
  }

  // Few IDs, so that many requests hit an open session and repeat sequence numbers.
  std::int64_t Session() { return 1 + static_cast<std::int64_t>(rng_.Below(3)); }

  Payload PerhapsInSession(CommandKind kind, const std::string& request) {
    if (rng_.Chance(1, 2)) return EncodeCommand(kind, request);
    const std::uint64_t newest = ++sequences_ / 3 + 1;
    const std::uint64_t back = rng_.Below(4);
    const SessionSequence place{.session = SessionId{Session()},
                                .sequence = newest - std::min(newest, back),
                                .acknowledged = newest - std::min(newest, back + rng_.Below(8)),
                                .in_order = rng_.Chance(1, 4)};
    return EncodeInSession(place, kind, request);
  }

  Payload SessionCommand() {
    const std::uint64_t kind = rng_.Below(8);
    if (kind < 4) {
      v1::OpenSession open;
      open.set_id(Session());
      open.set_ttl(1 + static_cast<std::int64_t>(rng_.Below(20)));
      return EncodeCommand(CommandKind::kSessionOpen, open.SerializeAsString());
    }
    if (kind == 4) {
      v1::CloseSession close;
      close.set_id(Session());
      return EncodeCommand(CommandKind::kSessionClose, close.SerializeAsString());
    }
    if (kind == 5) {
      v1::RenewSession renew;
      renew.set_id(Session());
      return EncodeCommand(CommandKind::kSessionRenew, renew.SerializeAsString());
    }
    v1::ExpireLeases expire;
    for (std::int64_t id = 1; id <= 3; ++id) expire.add_sessions(id);
    expire.add_ids(Lease());
    return EncodeCommand(CommandKind::kLeaseExpire, expire.SerializeAsString());
  }

  // Usually disarms, since an alarm rejects most other commands.
  Payload AlarmCommand() {
    etcdserverpb::AlarmRequest alarm;
    alarm.set_action(rng_.Chance(1, 6) ? etcdserverpb::AlarmRequest::ACTIVATE
                                       : etcdserverpb::AlarmRequest::DEACTIVATE);
    alarm.set_alarm(rng_.Chance(1, 2) ? etcdserverpb::NOSPACE : etcdserverpb::CORRUPT);
    return EncodeCommand(CommandKind::kAlarm, alarm.SerializeAsString());
  }

  Payload LeaseCommand() {
    const std::uint64_t kind = rng_.Below(10);
    if (kind < 4) {
      etcdserverpb::LeaseGrantRequest grant;
      grant.set_id(Lease());
      grant.set_ttl(1 + static_cast<std::int64_t>(rng_.Below(4)));
      return EncodeCommand(CommandKind::kLeaseGrant, grant.SerializeAsString());
    }
    if (kind == 4) {
      etcdserverpb::LeaseRevokeRequest revoke;
      revoke.set_id(Lease());
      return EncodeCommand(CommandKind::kLeaseRevoke, revoke.SerializeAsString());
    }
    if (kind < 7) {
      v1::RenewLeases renew;
      for (std::uint64_t i = rng_.Below(4); i > 0; --i) renew.add_ids(Lease());
      return EncodeCommand(CommandKind::kLeaseRenew, renew.SerializeAsString());
    }
    v1::ExpireLeases expire;
    for (std::uint64_t i = rng_.Below(6); i > 0; --i) expire.add_ids(Lease());
    return EncodeCommand(CommandKind::kLeaseExpire, expire.SerializeAsString());
  }

  Rng rng_;
  std::uint64_t compactions_ = 0;
  std::uint64_t sequences_ = 0;
};

}  // namespace cairn::kv::test
