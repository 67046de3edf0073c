#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/model/range.h"
#include "kv/model/revision.h"

// Quotas for key prefixes (docs/internals/space.md). All releases must agree on these constants.
namespace cairn::kv {

inline constexpr std::size_t kMaxQuotas = 5000;
inline constexpr std::size_t kMaxQuotaPrefixBytes = 128;
// A varint field of a TxnRequest by which root exempts it from the quotas. Other servers skip it.
inline constexpr std::uint32_t kIgnoreQuotasField = 536'870'001;

// What one version of a key counts. A deletion is a version without a value.
constexpr std::int64_t VersionBytes(std::string_view key, std::string_view value) {
  return 64 + std::ssize(key) + std::ssize(value);
}

// What one request would add to a prefix.
struct PrefixDemand {
  // Adds a version of `version_bytes`. `replaced_bytes` is 0 for a new key.
  void AddPut(std::int64_t version_bytes, std::int64_t replaced_bytes, bool has_lease);
  void AddDeletion(std::string_view key, std::int64_t replaced_bytes);

  std::int64_t bytes = 0;
  std::int64_t live_bytes = 0;  // May be negative.
  std::int64_t keys = 0;
  bool may_use_reserve = true;  // Not if it creates a key without a lease.
};

// A prefix's limits and usage at one moment, and the rule that admits writes.
struct PrefixUsage {
  static constexpr std::int64_t kMaxMultiple = 3;  // Of `max_bytes`, which `bytes` stays within.
  static constexpr double kNearlyFull = 0.8;       // Of UsedRatio().

  [[nodiscard]] bool Admits(const PrefixDemand& demand) const;
  // The part of the tightest limit that is used. At 1, only the reserve is left.
  [[nodiscard]] double UsedRatio() const;

  std::int64_t max_bytes = 0;
  std::int64_t max_keys = 0;  // 0: no limit.
  std::int64_t bytes = 0;     // With history.
  std::int64_t keys = 0;
  std::optional<std::int64_t> live_bytes = {};  // Unknown below cluster version 6, and until the first count.
};

// The limits and the usage of one prefix. Only the applier changes the replicated fields; any thread reads.
// The alignment puts it into two cache lines instead of three.
struct alignas(64) PrefixQuota {
  static constexpr Revision kNeverCounted{-2};

  // What `live_bytes` holds: nothing below cluster version 6, then the change until it is counted. Stored.
  enum class Live : std::uint8_t { kUntracked = 0, kUncounted = 1, kCounted = 2 };

  explicit PrefixQuota(std::string key_prefix) : prefix(std::move(key_prefix)) {}

  // Whether the usage may differ from what a store with this compact revision holds.
  [[nodiscard]] bool NeedsRecount(Revision compacted) const {
    const Revision counted = counted_at;
    return live == Live::kUncounted || (counted < compacted && counted < last_replaced.load());
  }
  [[nodiscard]] PrefixUsage usage() const;

  const std::string prefix;
  std::atomic<std::int64_t> max_bytes = 0;
  std::atomic<std::int64_t> max_keys = 0;  // 0: no limit.
  // Before the first recount, these two are only the change since the quota was set.
  std::atomic<std::int64_t> bytes = 0;
  std::atomic<std::int64_t> keys = 0;
  std::atomic<std::int64_t> live_bytes = 0;
  std::atomic<Live> live = Live::kUntracked;
  std::atomic<Revision> counted_at = kNeverCounted;      // The compact revision of the last recount.
  std::atomic<Revision> last_replaced = kFirstRevision;  // No later revision has replaced or deleted a key.
  std::atomic<std::uint64_t> version = 0;                // The log index of its creation or last recount.
  // The last deletion in a prefix that was empty when it got this quota. The history up to there is an
  // earlier tenant's. Release 0.8.0 forgets it, so it is no part of the digest, and must not decide what an
  // entry does.
  std::atomic<Revision> hidden_through = Revision{0};

  // This member's own, since it opened its store.
  std::atomic<std::int64_t> most_keys = 0;  // Before any deletion; `keys` may be higher.
  std::atomic<std::uint64_t> requests = 0;
  std::atomic<std::uint64_t> rejections = 0;
  mutable std::atomic<std::uint64_t> unreported_rejections = 0;  // By the applier, and before proposing.
};

// Printable text that differs for any two prefixes, as the labels of metrics must.
std::string PrefixText(std::string_view prefix);

// InvalidArgument unless a quota may have this prefix and these limits.
absl::Status CheckPrefixQuota(std::string_view prefix, std::int64_t max_bytes, std::int64_t max_keys);

// Quotas whose prefixes do not overlap, in key order. A copy shares them. Immutable once published.
class PrefixQuotaTable {
 public:
  [[nodiscard]] std::span<const std::shared_ptr<PrefixQuota>> all() const { return quotas_; }
  [[nodiscard]] bool empty() const { return quotas_.empty(); }
  // Each returns null if there is none.
  [[nodiscard]] PrefixQuota* Covering(std::string_view key) const;
  [[nodiscard]] PrefixQuota* Find(std::string_view prefix) const;
  [[nodiscard]] PrefixQuota* Overlapping(std::string_view prefix) const;
  // The highest PrefixQuota::hidden_through among the quotas that overlap `range`.
  [[nodiscard]] Revision HiddenThrough(const KeyRange& range) const;

  PrefixQuota& Add(std::string prefix);  // REQUIRES: !Overlapping(prefix).
  void Remove(std::string_view prefix);  // REQUIRES: Find(prefix).

 private:
  [[nodiscard]] std::ptrdiff_t CountUpTo(std::string_view key) const;
  void UpdateWords(std::ptrdiff_t first);

  std::string common_;                 // What all prefixes start with.
  std::vector<std::uint64_t> words_;   // The next eight bytes of each.
  std::vector<std::string> prefixes_;  // Apart, so that a search reads no memory that other threads write.
  std::vector<std::shared_ptr<PrefixQuota>> quotas_;
};

}  // namespace cairn::kv
