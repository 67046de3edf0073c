#include "kv/store/prefix_quota/quota_ledger.h"

#include <algorithm>
#include <array>

#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// The usage row takes about 30 bytes for each quota.
constexpr std::int64_t kUnstoredBytesPerQuota = 4 << 10;

std::uint64_t HashOfQuota(const PrefixQuota& quota) {
  const std::array<std::int64_t, 6> numbers = {quota.max_bytes,
                                               quota.max_keys,
                                               quota.bytes,
                                               quota.keys,
                                               static_cast<std::int64_t>(quota.version.load()),
                                               quota.live_bytes};
  // Below cluster version 6 the hash must equal that of 0.5.0, which has no live bytes.
  const std::size_t count = quota.live == PrefixQuota::Live::kUntracked ? 5 : 6;
  return Checksum({reinterpret_cast<const char*>(numbers.data()), count * sizeof(std::int64_t)},
                  Checksum(quota.prefix));
}

}  // namespace

absl::Status PrefixQuotaLedger::Load(OrderedKv& kv, Revision revision) {
  CAIRN_ASSIGN_OR_RETURN(PrefixQuotaTable table, schema::ReadQuotas(kv, nullptr, revision));
  if (table.empty()) return absl::OkStatus();
  for (const auto& quota : table.all()) hash_ += HashOfQuota(*quota);
  Publish(std::move(table));
  // A revision bump compacts without the applier.
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  StoreWithNextBatch();
  MaybeStore(revision, *batch);
  return kv.Write(*batch);
}

std::shared_ptr<const PrefixQuotaTable> PrefixQuotaLedger::shared() const {
  const absl::MutexLock lock(&mu_);
  return table_;
}

void PrefixQuotaLedger::Publish(PrefixQuotaTable table) {
  CAIRN_ASSERT(pending_.empty(), "an entry changes keys of {} quotas, and the quotas", pending_.size());
  last_found_ = nullptr;
  auto next = std::make_shared<const PrefixQuotaTable>(std::move(table));
  const absl::MutexLock lock(&mu_);
  table_.swap(next);
}

PrefixQuota* PrefixQuotaLedger::Lookup(std::string_view key) const {
  if (last_found_ == nullptr || !key.starts_with(last_found_->prefix)) last_found_ = table_->Covering(key);
  return last_found_;
}

void PrefixQuotaLedger::Charge(const KeyValueView& kv, bool deletion,
                               std::optional<std::int64_t> replaced_bytes) {
  if (table_->empty()) return;
  const auto charge = schema::PrefixQuotaCharge::Of(kv, deletion, replaced_bytes);
  unstored_bytes_ += charge.bytes + replaced_bytes.value_or(0);
  PrefixQuota* const quota = Lookup(kv.key);
  if (quota == nullptr) return;
  // A large deletion comes in key order, so this list stays short.
  if (pending_.empty() || pending_.back().first != quota)
    pending_.emplace_back(quota, schema::PrefixQuotaCharge());
  schema::PrefixQuotaCharge& sum = pending_.back().second;
  sum.bytes += charge.bytes;
  sum.keys += charge.keys;
  sum.live_bytes += charge.live_bytes;
  sum.replaced = std::max(sum.replaced, charge.replaced);
}

void PrefixQuotaLedger::EndEntry() {
  for (const auto& [quota, charge] : pending_) {
    hash_ -= HashOfQuota(*quota);
    charge.AddTo(*quota);
    hash_ += HashOfQuota(*quota);
  }
  pending_.clear();
}

const PrefixQuota& PrefixQuotaLedger::Set(std::string_view prefix, std::int64_t max_bytes,
                                          std::int64_t max_keys, Revision hidden_through,
                                          const schema::StateRow& state, WriteBatch& batch) {
  PrefixQuotaTable table = *table_;
  PrefixQuota* quota = table.Find(prefix);
  if (quota == nullptr) {
    quota = &table.Add(std::string(prefix));
    quota->version = Next(state.applied.index).value();
    quota->last_replaced = state.revision;
    quota->hidden_through = hidden_through;
  } else {
    hash_ -= HashOfQuota(*quota);
  }
  quota->max_bytes = max_bytes;
  quota->max_keys = max_keys;
  hash_ += HashOfQuota(*quota);
  Publish(std::move(table));
  batch.Put(Family::kMeta, schema::QuotaRow(prefix), schema::EncodeQuotaLimits(*quota));
  must_store_ = true;
  return *quota;
}

void PrefixQuotaLedger::TrackLiveBytes() {
  for (const auto& quota : table_->all()) {
    if (quota->live != PrefixQuota::Live::kUntracked) continue;
    hash_ -= HashOfQuota(*quota);
    quota->live = PrefixQuota::Live::kUncounted;
    hash_ += HashOfQuota(*quota);
    must_store_ = true;
  }
}

void PrefixQuotaLedger::Remove(std::string_view prefix, WriteBatch& batch) {
  PrefixQuotaTable table = *table_;
  table.Remove(prefix);
  hash_ -= HashOfQuota(*table_->Find(prefix));
  batch.Delete(Family::kMeta, schema::QuotaRow(prefix));
  Publish(std::move(table));
  must_store_ = true;
}

void PrefixQuotaLedger::Correct(const PrefixQuotaCorrection& correction, const schema::StateRow& state) {
  PrefixQuota* const quota = table_->Find(correction.prefix);
  if (quota == nullptr || quota->version != correction.version) return;
  hash_ -= HashOfQuota(*quota);
  quota->version = 0;  // Tells a concurrent reader that the figures are changing.
  quota->bytes += correction.bytes;
  quota->keys += correction.keys;
  if (correction.live_bytes && quota->live == PrefixQuota::Live::kUncounted) {
    quota->live_bytes += *correction.live_bytes;
    quota->live = PrefixQuota::Live::kCounted;
  }
  quota->counted_at = correction.counted_at;
  quota->version = Next(state.applied.index).value();
  hash_ += HashOfQuota(*quota);
  must_store_ = true;
}

void PrefixQuotaLedger::MaybeStore(Revision revision, WriteBatch& batch) {
  if (!must_store_ && unstored_bytes_ <= kUnstoredBytesPerQuota * std::ssize(table_->all())) return;
  batch.Put(Family::kMeta, schema::kQuotaUsageRow, schema::EncodeQuotaUsage(*table_, revision));
  must_store_ = false;
  // An unfinished request is not in the row yet.
  if (pending_.empty()) unstored_bytes_ = 0;
}

}  // namespace cairn::kv
