#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <vector>

#include "kv/feature/recovery/archive/format.h"
#include "kv/feature/recovery/objects/object_store.h"
#include "kv/feature/recovery/objects/read_ahead.h"

namespace cairn::kv::recovery::archive {

struct ChangesObject {
  SegmentRange range;
  std::uint64_t bytes = 0;
};

// The objects that hold a history's segments.
struct ChangesListing {
  std::vector<ChangesObject> objects;    // Ordered by run and segment.
  std::vector<ChangesObject> redundant;  // Contained in one of `objects`.

  // Null if the segment is missing.
  [[nodiscard]] const ChangesObject* Find(const pb::Manifest& manifest, std::uint64_t number) const;
};
absl::StatusOr<ChangesListing> ListChanges(ObjectStore& objects, std::uint64_t history);

// Reads and checks one object. NotFound if it is missing.
absl::StatusOr<std::vector<pb::Segment>> ReadSegments(ObjectStore& objects, std::uint64_t history,
                                                      const SegmentRange& range);

// Reads segments by number, also while the leader merges them. It decodes one object at a time. Not
// thread-safe.
class SegmentReader {
 public:
  // Both must outlive the reader.
  SegmentReader(ObjectStore& objects, const pb::Manifest& manifest)
      : objects_(objects), manifest_(manifest) {}

  // The result is valid until the next call. DataLoss names the missing or damaged object.
  absl::StatusOr<const pb::Segment*> Read(std::uint64_t number);
  // After Read(number) failed: the first later segment that is in another object, or `end`.
  [[nodiscard]] std::uint64_t Skip(std::uint64_t number, std::uint64_t end) const;

 private:
  absl::Status Load(std::uint64_t number);
  void RequestFollowing();

  ObjectStore& objects_;
  const pb::Manifest& manifest_;
  ReadAhead ahead_{objects_, kMaxObjectBytes};
  ChangesListing listing_;
  SegmentRange range_;
  std::vector<pb::Segment> segments_;  // The segments of `range_`, or none.
};

// Follows the changes after a position, and checks them against the positions that segments end with.
// DataLoss if a revision is missing or repeated, or the number of keys differs. Not thread-safe.
class ChangeCounter {
 public:
  explicit ChangeCounter(const pb::Position& start)
      : start_(start), complete_(start), revision_(start.revision()), keys_(start.keys()) {}

  // False if the state at the start already has the record.
  [[nodiscard]] bool IsNew(const pb::Record& record) const;
  absl::Status Add(const pb::Record& record);
  absl::Status Reach(const pb::Position& end);
  // The newest revision of which all changes were seen.
  [[nodiscard]] const pb::Position& complete() const { return complete_; }

 private:
  pb::Position start_;
  pb::Position complete_;
  std::int64_t revision_;
  std::int64_t time_ = 0;  // Of `revision_`.
  std::int64_t keys_;
};

}  // namespace cairn::kv::recovery::archive
