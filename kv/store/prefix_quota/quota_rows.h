#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <string_view>

#include "kv/model/key_value.h"
#include "kv/model/prefix_quota.h"
#include "kv/store/index/key_table.h"
#include "kv/store/schema/schema.h"

// The rows of `meta` that cluster version 5 adds.
namespace cairn::kv::schema {

inline constexpr std::string_view kQuotaRowPrefix = "quota/";  // Then the prefix; the value has its limits.
inline constexpr std::string_view kQuotaUsageRow = "quota-usage";

std::string QuotaRow(std::string_view prefix);
std::string EncodeQuotaLimits(const PrefixQuota& quota);
// Adds a quota without usage. False if the row is malformed, or overlaps with another.
[[nodiscard]] bool DecodeQuotaRow(std::string_view row, std::string_view value, PrefixQuotaTable& table);
std::string EncodeQuotaUsage(const PrefixQuotaTable& table, Revision revision);

// `snapshot` may be null for all of these.
absl::StatusOr<PrefixQuotaTable> ReadQuotaLimits(OrderedKv& kv, const KvSnapshot* snapshot);
// With the usage at `revision`, which must be the stored one: that of the usage row, and of the later
// changes.
absl::StatusOr<PrefixQuotaTable> ReadQuotas(OrderedKv& kv, const KvSnapshot* snapshot, Revision revision);

// What one change adds to its prefix.
struct PrefixQuotaCharge {
  // `replaced_bytes` is set if it replaces a version. Its value matters only where live bytes are tracked.
  static PrefixQuotaCharge Of(const KeyValueView& kv, bool deletion,
                              std::optional<std::int64_t> replaced_bytes);
  void AddTo(PrefixQuota& quota) const;

  std::int64_t bytes = 0;
  std::int64_t keys = 0;
  std::int64_t live_bytes = 0;
  Revision replaced{0};  // The revision of the change, if it replaces a version.
};

// What the version `info` of `key` counts. Nullopt if an earlier release wrote the entry, which has no size.
std::optional<std::int64_t> IndexedVersionBytes(std::string_view key, const VersionInfo& info);

// Charges the changes after `first` and up to `last`. Fails with Cancelled once `stops` returns true.
absl::Status ChargeChanges(OrderedKv& kv, const KvSnapshot* snapshot, Revision first, Revision last,
                           const PrefixQuotaTable& table, absl::FunctionRef<bool()> stops);

}  // namespace cairn::kv::schema
