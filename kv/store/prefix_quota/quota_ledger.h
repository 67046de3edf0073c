#pragma once

#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/store/prefix_quota/quota_rows.h"

namespace cairn::kv {

// The result of a recount, as a difference, so that it also holds after further writes.
struct PrefixQuotaCorrection {
  std::string prefix;
  std::uint64_t version = 0;  // The correction applies only to this PrefixQuota::version.
  std::int64_t bytes = 0;
  std::int64_t keys = 0;
  Revision counted_at;
  std::optional<std::int64_t> live_bytes = {};
};

// The quotas of a store, as of the last complete entry. A row for each write would be expensive, so the usage
// is stored now and then, and Load() adds the later changes. Applier only, except for shared().
class PrefixQuotaLedger {
 public:
  absl::Status Load(OrderedKv& kv, Revision revision);

  [[nodiscard]] std::shared_ptr<const PrefixQuotaTable> shared() const;
  [[nodiscard]] const PrefixQuotaTable& table() const { return *table_; }
  [[nodiscard]] const PrefixQuota* Covering(std::string_view key) const { return Lookup(key); }
  [[nodiscard]] std::uint64_t hash() const { return hash_; }  // For the state digest; 0 without quotas.

  // Notes a change of the current entry. It counts from EndEntry() on, since a crash may roll it back.
  void Charge(const KeyValueView& kv, bool deletion, std::optional<std::int64_t> replaced_bytes);
  void EndEntry();

  // These four methods REQUIRE an entry that changes no key. `state` is the one before it.
  const PrefixQuota& Set(std::string_view prefix, std::int64_t max_bytes, std::int64_t max_keys,
                         Revision hidden_through, const schema::StateRow& state, WriteBatch& batch);
  void TrackLiveBytes();  // Of the quotas that do not yet. They then need a count.
  void Remove(std::string_view prefix, WriteBatch& batch);
  void Correct(const PrefixQuotaCorrection& correction, const schema::StateRow& state);

  // A compaction removes changes that Load() would need.
  void StoreWithNextBatch() { must_store_ |= !table_->empty(); }
  // Call before each batch is written. `revision` is that of the last complete entry.
  void MaybeStore(Revision revision, WriteBatch& batch);

 private:
  [[nodiscard]] PrefixQuota* Lookup(std::string_view key) const;
  void Publish(PrefixQuotaTable table);

  mutable absl::Mutex mu_;  // Other threads read `table_` under it.
  std::shared_ptr<const PrefixQuotaTable> table_ = std::make_shared<PrefixQuotaTable>();
  mutable PrefixQuota* last_found_ = nullptr;  // A put is checked, and then charged.
  std::vector<std::pair<PrefixQuota*, schema::PrefixQuotaCharge>> pending_;
  std::uint64_t hash_ = 0;
  std::int64_t unstored_bytes_ = 0;  // Of all changes that Load() would read.
  bool must_store_ = false;
};

}  // namespace cairn::kv
