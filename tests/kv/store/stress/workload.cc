#include "tests/kv/store/stress/workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "cairn/command.pb.h"
#include "kv/model/cluster_version.h"
#include "kv/model/command.h"

namespace cairn::kv::stress {
namespace {

std::string KeyName(std::uint64_t number) { return fmt::format("key/{:04}", number); }
// The few popular keys leave runs of dead records.
std::uint64_t RandomKey(Rng& rng) { return rng.Chance(1, 2) ? 50 * rng.Below(20) : rng.Below(1000); }
std::int64_t RandomId(Rng& rng) { return static_cast<std::int64_t>(rng.Between(1, 6)); }

etcdserverpb::PutRequest RandomPut(Rng& rng, std::uint64_t key) {
  etcdserverpb::PutRequest put;
  put.set_key(KeyName(key));
  put.set_prev_kv(rng.Chance(1, 4));
  put.mutable_value()->resize(rng.Below(rng.Chance(1, 100) ? 20'000 : 400));
  for (char& byte : *put.mutable_value()) byte = static_cast<char>(rng.Next());
  if (rng.Chance(1, 5)) put.set_lease(RandomId(rng));
  return put;
}

Payload RandomWrite(Rng& rng, std::uint64_t index) {
  const auto encode = [&](CommandKind kind, const auto& request) {
    if (rng.Chance(3, 4)) return EncodeCommand(kind, request.SerializeAsString());
    const SessionSequence place{.session = SessionId{RandomId(rng)},
                                .sequence = index,
                                .acknowledged = index - std::min<std::uint64_t>(index, 50),
                                .in_order = false};
    return EncodeInSession(place, kind, request.SerializeAsString());
  };
  const std::uint64_t key = RandomKey(rng);
  if (rng.Chance(3, 4)) return encode(CommandKind::kPut, RandomPut(rng, key));
  if (rng.Chance(1, 4)) {
    etcdserverpb::DeleteRangeRequest deletion;
    deletion.set_key(KeyName(key));
    deletion.set_range_end(KeyName(key + rng.Between(1, 12)));
    deletion.set_prev_kv(rng.Chance(1, 2));
    return encode(CommandKind::kDeleteRange, deletion);
  }
  etcdserverpb::TxnRequest txn;
  for (std::uint64_t i = rng.Below(12); i > 0; --i)
    *txn.add_success()->mutable_request_put() = RandomPut(rng, key + i);
  txn.add_success()->mutable_request_range()->set_key(KeyName(RandomKey(rng)));
  return encode(CommandKind::kTxn, txn);
}

template <typename Request>
Payload WithRandomId(Rng& rng, CommandKind kind) {
  Request request;
  request.set_id(RandomId(rng));
  if constexpr (requires { request.set_ttl(1); }) request.set_ttl(60);
  return EncodeCommand(kind, request.SerializeAsString());
}

}  // namespace

Payload RandomCommand(Rng& rng, std::uint64_t index) {
  const std::uint64_t kind = rng.Below(100);
  if (kind < 8) return WithRandomId<etcdserverpb::LeaseGrantRequest>(rng, CommandKind::kLeaseGrant);
  if (kind < 10) return WithRandomId<etcdserverpb::LeaseRevokeRequest>(rng, CommandKind::kLeaseRevoke);
  if (kind < 15) return WithRandomId<v1::OpenSession>(rng, CommandKind::kSessionOpen);
  if (kind < 16) return WithRandomId<v1::CloseSession>(rng, CommandKind::kSessionClose);
  return RandomWrite(rng, index);
}

Payload RaiseToPackedRows() {
  v1::RaiseClusterVersion raise;
  raise.set_version(kClusterVersionWithSizes);
  return EncodeCommand(CommandKind::kRaiseClusterVersion, raise.SerializeAsString());
}

etcdserverpb::RangeRequest RandomRange(Rng& rng) {
  using Request = etcdserverpb::RangeRequest;
  Request range;
  const std::uint64_t key = RandomKey(rng);
  range.set_key(KeyName(key));
  if (rng.Chance(2, 3)) range.set_range_end(KeyName(key + rng.Between(1, rng.Chance(1, 5) ? 400 : 30)));
  if (rng.Chance(1, 3)) range.set_limit(RandomId(rng));
  range.set_keys_only(rng.Chance(1, 3));
  range.set_count_only(rng.Chance(1, 6));
  if (rng.Chance(1, 6)) {
    range.set_sort_order(static_cast<Request::SortOrder>(rng.Below(3)));
    range.set_sort_target(static_cast<Request::SortTarget>(rng.Below(5)));
  }
  return range;
}

}  // namespace cairn::kv::stress
