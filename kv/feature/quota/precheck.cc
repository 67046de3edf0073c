#include "kv/feature/quota/precheck.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "kv/api/rpc/unary_call.h"
#include "kv/model/errors.h"
#include "kv/model/message_writer.h"

namespace cairn::kv::quota {
namespace {

using etcdserverpb::PutRequest;
using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;
using TxnBranch = google::protobuf::RepeatedPtrField<RequestOp>;

constexpr std::uint64_t kAlwaysPrecheckedCost = 4 << 10;
constexpr int kPrechecksAfterRejection = 10'000;
constexpr ReadLimits kPrecheckReadLimits = {.max_bytes = 8 << 20, .max_keys = 4096};

// Each poller has its own count, so that small writes touch no shared memory for it.
int& RemainingPrechecks() {
  thread_local int remaining = 0;
  return remaining;
}

// A quota's usage at one moment, from which a lower bound of its later usage follows.
class UsageSample {
 public:
  explicit UsageSample(const PrefixQuota& quota) : quota_(quota) {}

  // At no moment since the sample was the usage lower than the result. Between recounts `bytes` only grows,
  // and by at least as much as the live data. Nullopt after a recount or a change of the limits.
  // PrefixQuotaLedger orders its stores for these loads.
  [[nodiscard]] std::optional<PrefixUsage> LeastSince() const {
    PrefixUsage least = quota_.usage();
    const std::int64_t written = quota_.bytes - usage_.bytes;
    if (version_ == 0 || quota_.version != version_ || least.max_bytes != usage_.max_bytes ||
        least.max_keys != usage_.max_keys)
      return std::nullopt;
    least.bytes = usage_.bytes;
    least.keys -= written / VersionBytes({}, {});
    if (least.live_bytes) *least.live_bytes -= written;
    return least;
  }

 private:
  const PrefixQuota& quota_;
  const std::uint64_t version_ = quota_.version;
  const PrefixUsage usage_ = quota_.usage();
};

using UsageSamples = std::map<const PrefixQuota*, UsageSample>;

void AddAsNewKey(const PutRequest& put, PrefixDemand& demand) {
  demand.AddPut(VersionBytes(put.key(), put.value()), /*replaced_bytes=*/0, /*has_lease=*/false);
}

// Samples the quotas that would reject a branch if all its keys were new.
UsageSamples SampleTightQuotas(const PrefixQuotaTable& table, const TxnRequest& txn) {
  UsageSamples samples;
  for (const TxnBranch* branch : {&txn.success(), &txn.failure()}) {
    std::map<const PrefixQuota*, PrefixDemand> demands;
    for (const RequestOp& op : *branch) {
      const PrefixQuota* const quota = table.Covering(op.request_put().key());
      if (quota == nullptr) continue;
      AddAsNewKey(op.request_put(), demands[quota]);
      if (!quota->usage().Admits(demands[quota])) samples.try_emplace(quota, *quota);
    }
  }
  return samples;
}

// Whether the applier would get as far as the quotas, judging by the sender, the alarms and the leases.
bool IsSubjectToQuotas(api::Backend& backend, const api::CallerIdentity& caller, const TxnRequest& txn) {
  const std::shared_ptr<const auth::State> state = backend.access.state();
  const absl::StatusOr<auth::Rights> rights = auth::Rights::Of(*state, caller.principal);
  if (!rights.ok() || backend.deps.alarms()->Has(AlarmType::kCorrupt)) return false;
  // An unknown field may be kIgnoreQuotasField.
  if (rights->unrestricted()) return TxnRequest::GetReflection()->GetUnknownFields(txn).empty();
  std::vector<LeaseId> leases;
  return rights->Allows(txn, leases) && std::ranges::all_of(leases, [&](LeaseId lease) {
           return backend.access.AllowsLease(*rights, auth::Access::kWrite, lease).value_or(false);
         });
}

// The key of a put, or of the deletion of a single key. Otherwise empty.
std::string_view SingleWrittenKey(const RequestOp& op) {
  if (op.has_request_put()) return op.request_put().key();
  if (op.request_delete_range().range_end().empty()) return op.request_delete_range().key();
  return {};
}

// Evaluates the comparisons, and reads each SingleWrittenKey() of the chosen branch, at one revision.
std::optional<etcdserverpb::TxnResponse> ReadReplacedVersions(Reader& reader, const TxnRequest& txn) {
  TxnRequest reads;
  *reads.mutable_compare() = txn.compare();
  const auto add_reads = [](const TxnBranch& branch, TxnBranch& out) {
    for (const RequestOp& op : branch) {
      if (const std::string_view key = SingleWrittenKey(op); !key.empty())
        out.Add()->mutable_request_range()->set_key(std::string(key));
    }
  };
  add_reads(txn.success(), *reads.mutable_success());
  add_reads(txn.failure(), *reads.mutable_failure());
  const absl::StatusOr<EncodedResponse> encoded = reader.ReadOnlyTxn(reads, kPrecheckReadLimits);
  etcdserverpb::TxnResponse response;
  if (!encoded.ok() || !response.ParseFromString(Flatten(encoded->body))) return std::nullopt;
  return response;
}

// Whether the applier might fail `op` with another error, or find writes nested in it.
bool NeedsApplier(Reader& reader, const RequestOp& op) {
  const PutRequest& put = op.request_put();
  if (op.has_request_txn() || op.request_range().revision() != 0 || put.ignore_value()) return true;
  return put.lease() != 0 &&
         !reader.FindLease(LeaseId{put.lease()}, Reader::LeaseKeys::kNone, {}).value_or(std::nullopt);
}

// Decides as PrefixQuotaCheck does. `versions` is the result of ReadReplacedVersions().
bool RejectsBranch(const PrefixUsage& usage, std::string_view prefix, const TxnBranch& branch,
                   const etcdserverpb::TxnResponse& versions) {
  PrefixDemand demand;
  std::set<std::pair<std::string_view, std::int64_t>> deletions;
  for (int next = 0; const RequestOp& op : branch) {
    const std::string_view key = SingleWrittenKey(op);
    if (key.empty()) continue;
    const auto& found = versions.responses(next++).response_range().kvs();
    const PutRequest& put = op.request_put();
    if (put.ignore_lease() && found.empty()) return false;  // A missing key has its own error.
    if (!key.starts_with(prefix)) continue;
    const std::int64_t replaced = found.empty() ? 0 : VersionBytes(key, found[0].value());
    if (op.has_request_put()) {
      demand.AddPut(VersionBytes(key, put.value()), replaced, put.lease() != 0);
    } else if (replaced > 0) {
      deletions.emplace(key, replaced);
    }
  }
  if (demand.bytes == 0 || usage.Admits(demand)) return false;
  for (const auto& [key, replaced] : deletions) demand.AddDeletion(key, replaced);
  return !usage.Admits(demand);
}

// Returns null if there is none, or in case of doubt. May read the disk.
const PrefixQuota* FindRejectingQuota(Reader& reader, const TxnRequest& txn, const UsageSamples& samples) {
  const std::optional<etcdserverpb::TxnResponse> versions = ReadReplacedVersions(reader, txn);
  if (!versions) return nullptr;
  const TxnBranch& branch = versions->succeeded() ? txn.success() : txn.failure();
  if (std::ranges::any_of(branch, [&](const RequestOp& op) { return NeedsApplier(reader, op); }))
    return nullptr;
  for (const auto& [quota, sample] : samples) {
    const std::optional<PrefixUsage> least = sample.LeastSince();
    if (least && RejectsBranch(*least, quota->prefix, branch, *versions)) return quota;
  }
  return nullptr;
}

// The most keys that the prefixes have had to which `user` may write. Nullopt unless a quota covers each.
std::optional<std::int64_t> CountKeysOfTenant(const auth::State& state, const auth::User& user,
                                              const PrefixQuotaTable& table) {
  if (user.HasRole(auth::kRoot)) return std::nullopt;
  std::set<const PrefixQuota*> quotas;
  std::int64_t keys = 0;
  for (const std::string& name : user.roles) {
    const auth::Role* const role = state.roles.Find(name);
    if (role == nullptr) continue;
    for (const auth::Permission& permission : role->permissions) {
      if (permission.access == auth::Access::kRead) continue;
      const KeyRange range = KeyRange::FromRequest(permission.key.view(), permission.range_end.view());
      const PrefixQuota* const quota = table.Covering(range.begin);
      if (quota == nullptr) return std::nullopt;
      const KeyRange covered = KeyRange::FromPrefix(quota->prefix);
      if (!covered.unbounded && (range.unbounded || range.end > covered.end)) return std::nullopt;
      if (quota->counted_at.load() == PrefixQuota::kNeverCounted) return std::nullopt;
      if (quotas.insert(quota).second) keys += std::max(quota->keys.load(), quota->most_keys.load());
    }
  }
  return quotas.empty() ? std::nullopt : std::optional(keys);
}

// Rejects a grant for a tenant that has far more leases than keys. No applier repeats this check.
//
// A lease has no prefix, so it counts through its user's keys, which the quotas limit. Leases beyond that
// number certainly have no key. Some programs leave many such leases to expire, so the rule waits until
// leases are scarce. Deleting keys does not lower the allowance, because that is how a full tenant recovers,
// and their leases remain.
absl::Status CheckTenantLeases(api::UnaryCall& call, KvDatabase& database) {
  constexpr std::int64_t kLeasesWithoutKeys = 10'000;
  api::Backend& backend = call.backend();
  const std::string& name = call.caller().principal.user;
  if (name.empty() || !backend.limits.AreLeasesScarce()) return absl::OkStatus();
  const auto leases = static_cast<std::int64_t>(database.leases().leases->CountOf(name));
  const std::shared_ptr<const PrefixQuotaTable> table = backend.deps.prefix_quotas();
  const std::shared_ptr<const auth::State> state = backend.access.state();
  const auth::User* const user = state->users.Find(name);
  if (leases < kLeasesWithoutKeys || table->empty() || user == nullptr) return absl::OkStatus();
  const std::optional<std::int64_t> keys = CountKeysOfTenant(*state, *user, *table);
  if (!keys || leases < *keys + kLeasesWithoutKeys) return absl::OkStatus();
  backend.limits.leases.CountRejection(call.holder());
  return absl::ResourceExhaustedError(fmt::format(
      "etcdserver: this user has {} leases for at most {} keys: revoke some leases", leases, *keys));
}

// Whether a write of this cost is worth the search for its quota: it is large, or follows a rejection on this
// poller. Never in a session, where only the applier recognizes a retry.
bool ShouldPrecheck(const api::UnaryCall& call, std::uint64_t cost) {
  return (cost > kAlwaysPrecheckedCost || RemainingPrechecks() > 0) && !call.in_session() &&
         !call.IsTooLargeToPropose();
}

void NoteWriteResult(const absl::Status& result) {
  const bool rejected = !result.ok() && result == errors::NoSpace();
  RemainingPrechecks() = rejected ? kPrechecksAfterRejection : std::max(RemainingPrechecks() - 1, 0);
}

// The usage cannot be read at a revision. The barrier puts the read of the keys after the samples, and after
// every write that was acknowledged before the call. So a write that even the least usage since the samples
// rejects would have been rejected at the revision of that read.
api::Task PrecheckPrefixQuotas(api::UnaryCall& call, const TxnRequest& txn) {
  const std::shared_ptr<const PrefixQuotaTable> table = call.backend().deps.prefix_quotas();
  const UsageSamples samples = SampleTightQuotas(*table, txn);
  if (samples.empty()) co_return absl::OkStatus();
  CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  const auto decide = [&](api::Backend& backend) -> absl::StatusOr<KvResult> {
    if (!IsSubjectToQuotas(backend, call.caller(), txn)) return KvResult();
    const PrefixQuota* const quota = FindRejectingQuota(backend.deps.reader, txn, samples);
    if (quota == nullptr || backend.deps.prefix_quotas() != table) return KvResult();
    ++quota->unreported_rejections;
    return errors::NoSpace();
  };
  // Other clients' reads of single keys must not wait behind a scan.
  const bool is_quick = txn.success_size() <= 1 && txn.failure_size() <= 1 && txn.compare_size() <= 1 &&
                        (txn.compare().empty() || txn.compare(0).range_end().empty());
  auto& worker = is_quick ? call.backend().key_worker : call.backend().range_worker;
  const absl::Status decision = co_await call.RunOn(worker, decide);
  if (decision != errors::NoSpace()) co_return call.CheckCancelled();  // Also if the worker's queue is full.
  NoteWriteResult(decision);
  co_return decision;
}

api::Task PrecheckPrefixQuotas(api::UnaryCall& call, const PutRequest& put) {
  const std::shared_ptr<const PrefixQuotaTable> table = call.backend().deps.prefix_quotas();
  const PrefixQuota* const quota = table->Covering(put.key());
  PrefixDemand at_most;
  AddAsNewKey(put, at_most);
  if (quota == nullptr || quota->usage().Admits(at_most)) co_return absl::OkStatus();
  // `txn` only borrows the put, since a copy of each waiting value would count for no limit.
  google::protobuf::Arena arena;
  TxnRequest& txn = *NewArenaMessage<TxnRequest>(&arena);
  txn.add_success()->unsafe_arena_set_allocated_request_put(const_cast<PutRequest*>(&put));
  co_return co_await PrecheckPrefixQuotas(call, txn);
}

}  // namespace

api::Task Precheck::Check(api::UnaryCall& call, const api::Write& write) {
  if (write.kind == CommandKind::kLeaseGrant) return CheckTenantLeases(call, database_);
  if (!ShouldPrecheck(call, write.put_cost)) return absl::OkStatus();
  if (write.put != nullptr) return PrecheckPrefixQuotas(call, *write.put);
  if (write.txn != nullptr) return PrecheckPrefixQuotas(call, *write.txn);
  return absl::OkStatus();
}

void Precheck::OnApplied(const absl::Status& result) { NoteWriteResult(result); }

void Precheck::OnRequest(std::string_view key, const absl::Status& result) {
  // Other errors can precede the permission check, which would let a tenant add to another's figures.
  if (key.empty() || (!result.ok() && result != errors::NoSpace())) return;
  const std::shared_ptr<const PrefixQuotaTable> table = database_.quotas();
  PrefixQuota* const quota = table->Covering(key);
  if (quota == nullptr) return;
  ++quota->requests;
  if (!result.ok()) ++quota->rejections;
}

}  // namespace cairn::kv::quota
