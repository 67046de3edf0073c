#pragma once

#include <absl/status/statusor.h>

#include "kv/store/reader.h"
#include "kv/store/view.h"

namespace cairn::kv {

// Implements Reader::ReadHistory() on a view.
absl::StatusOr<HistoryChunk> ReadHistoryOf(const View& view, RevisionId from, const KeyRange* range,
                                           const HistoryLimits& limits);

// Implements Reader::HashKv() on a view.
absl::StatusOr<Reader::Hash> HashHistory(const View& view, Revision revision);

}  // namespace cairn::kv
