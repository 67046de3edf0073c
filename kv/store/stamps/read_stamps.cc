#include "kv/store/stamps/read_stamps.h"

#include <algorithm>

#include "kv/store/stamps/stamp_rows.h"
#include "raft/base/status.h"

namespace cairn::kv {

absl::StatusOr<std::vector<StampRun>> ReadStampsOf(const View& view, Revision first, Revision last,
                                                   std::size_t max_runs) {
  return ReadStampsOf(view.kv(), view.snapshot(), std::max({first, view.compacted(), kFirstRevision}),
                      std::min(last, view.current()), max_runs);
}

absl::StatusOr<std::vector<StampRun>> ReadStampsOf(OrderedKv& kv, const KvSnapshot* snapshot, Revision first,
                                                   Revision last, std::size_t max_runs) {
  std::vector<StampRun> runs;
  if (first > last) return runs;
  CAIRN_ASSIGN_OR_RETURN(const schema::StampRow open, schema::ReadOpenStampRow(kv, snapshot));
  // Returns false once no more runs are wanted.
  const auto take = [&](const schema::StampRow& row) {
    for (const StampRun& run : row.runs) {
      if (run.first > last || runs.size() == max_runs) return false;
      if (run.last < first) continue;
      runs.push_back(
          {.first = std::max(run.first, first), .last = std::min(run.last, last), .stamp = run.stamp});
      if (open.clock.IsWithdrawn(run)) runs.back().stamp.time = kUnknownTime;
    }
    return true;
  };
  const std::string from = schema::EncodeRevision(first);
  const auto cursor =
      kv.NewCursor(Family::kStamps, {.lower = from, .upper = std::string(schema::kOpenStampRow)}, snapshot);
  for (cursor->Seek(from); cursor->Valid(); cursor->Next()) {
    CAIRN_ASSIGN_OR_RETURN(const schema::StampRow row, schema::DecodeStampRow(cursor->value()));
    if (!take(row)) return runs;
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  take(open);
  return runs;
}

}  // namespace cairn::kv
