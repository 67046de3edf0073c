#pragma once

#include <atomic>
#include <cstdint>

#include "kv/store/ordered_kv.h"
#include "kv/store/record_cache.h"

namespace cairn::kv {

// Reads the neighbours of a replaced record together with it. Keys that are renewed periodically, such as
// node Leases, are replaced in about the order in which they were written, and a scan is several times
// cheaper than point reads. Where the neighbours are not used, it reads about one for each miss.
// Belongs to one generation. Thread-safe.
class RecordReadahead {
 public:
  explicit RecordReadahead(std::size_t bytes) : rows_(bytes) {}

  struct Row {
    std::shared_ptr<const void> owner;
    std::string_view bytes;  // Empty: a point read has to decide.
  };
  // Like the record cache, it may return a row that compaction has removed.
  Row Find(OrderedKv& kv, RevisionId id);

 private:
  Row FindCached(RevisionId id);
  void ReadAround(OrderedKv& kv, RevisionId wanted);

  RecordCache rows_;
  std::atomic<std::int64_t> credit_{-256};  // In small rows. A few misses start no scan.
};

}  // namespace cairn::kv
