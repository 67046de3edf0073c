#include "kv/store/prefix_quota/recount.h"

#include <algorithm>
#include <span>
#include <string>

#include "kv/store/range/range_iterator.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// Sorted, so that neighbouring records share the read of a block.
constexpr std::size_t kRecountSortedRows = 64 << 10;
constexpr std::size_t kRecountRowsPerRead = 128;

// Bypasses the caches, which the clients need. Returns how many of `rows` it has read, at least one.
absl::StatusOr<std::size_t> ChargeRecords(const View& view, std::span<const std::string> rows,
                                          const PrefixQuotaTable& counts) {
  CAIRN_ASSIGN_OR_RETURN(auto values,
                         view.kv().MultiGet(Family::kRevisions, rows, view.snapshot(), CacheUse::kBypass));
  if (values.front() == nullptr) {
    CAIRN_ASSIGN_OR_RETURN(values.front(), view.kv().Get(Family::kRevisions, rows.front(), view.snapshot()));
  }
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (values[i] == nullptr && i > 0) return i;
    CAIRN_ASSIGN_OR_RETURN(const RevisionId id, schema::DecodeRevisionKey(rows[i]));
    if (values[i] == nullptr) return schema::MissingRecord(id);
    CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(values[i]->bytes()));
    const std::optional<KeyValueView> record = DecodeKeyValue(change.record);
    PrefixQuota* const count = record ? counts.Covering(record->key) : nullptr;
    if (count == nullptr) return schema::MalformedRecord(id);
    schema::PrefixQuotaCharge::Of(*record, /*deletion=*/false, /*replaced_bytes=*/std::nullopt).AddTo(*count);
  }
  return rows.size();
}

absl::Status ChargeKeysAt(const View& view, Revision revision, const PrefixQuotaTable& counts,
                          absl::FunctionRef<bool()> stops) {
  std::vector<std::string> rows;
  const auto read_rows = [&]() -> absl::Status {
    std::ranges::sort(rows);
    for (std::span<const std::string> rest = rows; !rest.empty();) {
      if (stops()) return absl::CancelledError("the recount was stopped");
      CAIRN_ASSIGN_OR_RETURN(
          const std::size_t read,
          ChargeRecords(view, rest.first(std::min(rest.size(), kRecountRowsPerRead)), counts));
      rest = rest.subspan(read);
    }
    rows.clear();
    return absl::OkStatus();
  };
  for (const auto& count : counts.all()) {
    KeyBudget unlimited = KeyBudget::Unlimited();
    RangeIterator keys(view, KeyRange::FromPrefix(count->prefix), schema::EndOf(revision), unlimited);
    for (; keys.Valid(); keys.Next()) {
      if (stops()) return absl::CancelledError("the recount was stopped");
      if (const auto bytes = schema::IndexedVersionBytes(keys.key(), keys.info())) {
        schema::PrefixQuotaCharge{.bytes = *bytes, .keys = 1, .live_bytes = *bytes}.AddTo(*count);
        continue;
      }
      rows.push_back(schema::RevisionKey(keys.info().id));
      if (rows.size() == kRecountSortedRows) CAIRN_RETURN_IF_ERROR(read_rows());
    }
    CAIRN_RETURN_IF_ERROR(keys.status());
  }
  return read_rows();
}

// Charges the keys at `first`, and the changes from there to `last`.
absl::Status ChargeFrom(const View& view, Revision first, Revision last, const PrefixQuotaTable& counts,
                        absl::FunctionRef<bool()> stops) {
  if (first > Revision{0}) CAIRN_RETURN_IF_ERROR(ChargeKeysAt(view, first, counts, stops));
  return schema::ChargeChanges(view.kv(), view.snapshot(), first, last, counts, stops);
}

}  // namespace

absl::StatusOr<std::vector<PrefixQuotaCorrection>> RecountQuotas(
    const std::shared_ptr<Generation>& generation, absl::FunctionRef<bool(const PrefixQuota&)> selects,
    const std::stop_token& stop) {
  CAIRN_ASSIGN_OR_RETURN(View view, View::Take(generation));
  view.UnpinRecordCache();
  // The snapshot may be ahead of the view's revision.
  CAIRN_ASSIGN_OR_RETURN(const schema::StateRow state,
                         schema::ReadMeta(view.kv(), schema::kStateRow, schema::DecodeState,
                                          schema::StateRow{}, view.snapshot()));
  CAIRN_ASSERT(view.compacted() <= state.revision, "compacted={} revision={}", view.compacted(),
               state.revision);
  CAIRN_ASSIGN_OR_RETURN(const PrefixQuotaTable recorded,
                         schema::ReadQuotas(view.kv(), view.snapshot(), state.revision));
  PrefixQuotaTable counts;
  PrefixQuotaTable
      live_counts;  // Apart, since tracking live bytes through the history would read each version twice.
  for (const auto& quota : recorded.all()) {
    if (!quota->NeedsRecount(view.compacted()) || !selects(*quota)) continue;
    counts.Add(quota->prefix);
    if (quota->live == PrefixQuota::Live::kUncounted)
      live_counts.Add(quota->prefix).live = PrefixQuota::Live::kCounted;
  }
  std::vector<PrefixQuotaCorrection> corrections;
  if (counts.empty()) return corrections;
  const auto stops = [&] { return stop.stop_requested() || generation->retired(); };
  CAIRN_RETURN_IF_ERROR(ChargeFrom(view, view.compacted(), state.revision, counts, stops));
  CAIRN_RETURN_IF_ERROR(ChargeFrom(view, view.current(), state.revision, live_counts, stops));
  for (const auto& count : counts.all()) {
    const PrefixQuota& quota = *recorded.Find(count->prefix);
    corrections.push_back({.prefix = quota.prefix,
                           .version = quota.version,
                           .bytes = count->bytes - quota.bytes,
                           .keys = count->keys - quota.keys,
                           .counted_at = view.compacted()});
    if (const PrefixQuota* const live = live_counts.Find(quota.prefix))
      corrections.back().live_bytes = live->live_bytes - quota.live_bytes;
  }
  return corrections;
}

}  // namespace cairn::kv
