#include "kv/store/record_readahead.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/store/schema/schema.h"

namespace cairn::kv {
namespace {

constexpr std::int64_t kReadaheadRevisions = 256;
constexpr std::int64_t kMaxReadaheadCost = 512;
constexpr std::int64_t kMaxReadaheadCredit = 8192;
constexpr std::int64_t kSeekCost = 32;
constexpr std::int64_t kLookupCost = 2;  // What a point read adds to the cost of its row.

std::int64_t ScanCostOf(std::string_view row) { return 1 + std::ssize(row) / 1024; }

}  // namespace

RecordReadahead::Row RecordReadahead::Find(OrderedKv& kv, RevisionId id) {
  Row row = FindCached(id);
  if (!row.bytes.empty() || ++credit_ <= 0) return row;
  ReadAround(kv, id);
  return FindCached(id);
}

RecordReadahead::Row RecordReadahead::FindCached(RevisionId id) {
  std::shared_ptr<const RecordCache::Contents> contents = rows_.Pin();
  const std::string_view bytes = contents->Find(id);
  if (!bytes.empty() && credit_ < kMaxReadaheadCredit) credit_ += kLookupCost + ScanCostOf(bytes);
  return {.owner = std::move(contents), .bytes = bytes};
}

// An error only ends the scan: it may concern a row that nobody needs, and the engine reports damage itself.
void RecordReadahead::ReadAround(OrderedKv& kv, RevisionId wanted) {
  const std::int64_t first = wanted.main.value() - wanted.main.value() % kReadaheadRevisions;
  const RevisionId start{.main = Revision{first}, .sub = 0};
  // If that row is here, an earlier scan has reached its limit before the wanted one.
  const std::string from = schema::RevisionKey(rows_.Pin()->Find(start).empty() ? start : wanted);
  const std::string to = schema::RevisionKey(schema::EndOf(Revision{first + (kReadaheadRevisions - 1)}));
  const auto cursor =
      kv.NewCursor(Family::kRevisions, {.lower = from, .upper = to, .cache = CacheUse::kBypass});
  std::int64_t cost = kSeekCost;
  for (cursor->Seek(from); cursor->Valid() && cost < kMaxReadaheadCost; cursor->Next()) {
    const absl::StatusOr<RevisionId> id = schema::DecodeRevisionKey(cursor->key());
    if (!id.ok()) break;
    rows_.Insert(*id, cursor->value());
    cost += ScanCostOf(cursor->value());
  }
  credit_ -= std::min(cost, kMaxReadaheadCredit);
}

}  // namespace cairn::kv
