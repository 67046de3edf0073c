#pragma once

#include <absl/status/status.h>

#include <memory>

#include "kv/store/ordered_kv.h"
#include "kv/store/schema/schema.h"
#include "raft/base/status.h"

namespace cairn::kv::test {

// Converts a store that is not in use to format 2.
inline absl::Status RewriteInFormatTwo(OrderedKv& kv) {
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  const auto cursor = kv.NewCursor(Family::kVersions, {});
  for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
    batch->Put(Family::kIndex, cursor->key(), cursor->value());
    batch->Delete(Family::kVersions, cursor->key());
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  batch->Put(Family::kMeta, schema::kFormatRow, schema::EncodeRevision(Revision{2}));
  batch->Delete(Family::kMeta, schema::kUpgradingRow);
  CAIRN_RETURN_IF_ERROR(kv.Write(*batch));
  return kv.FlushAll();
}

}  // namespace cairn::kv::test
