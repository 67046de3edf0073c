#include "kv/store/history.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "kv/model/errors.h"
#include "kv/model/key_value.h"
#include "kv/store/crc32c.h"
#include "kv/store/range/range_query.h"
#include "kv/store/schema/schema.h"
#include "raft/base/checksum.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// Per-row overhead, so that many small changes also count towards the limit.
constexpr std::size_t kRowBytes = 32;
// The index lists versions newest first, so each read repeats the lookups of those it has not reached.
constexpr std::size_t kMaxIndexedChanges = 4096;

// Calls `take(id, change, kv)` for each change from `from` to the end of revision `to`, until it returns
// false.
template <typename Take>
absl::Status ForEachChange(const View& view, RevisionId from, Revision to, Take&& take) {
  const std::string lower = schema::RevisionKey(std::max(from, RevisionId{}));
  const auto cursor = view.kv().NewCursor(
      Family::kRevisions, {.lower = lower, .upper = schema::RevisionKey({.main = Next(to), .sub = 0})},
      view.snapshot());
  for (cursor->Seek(lower); cursor->Valid(); cursor->Next()) {
    CAIRN_ASSIGN_OR_RETURN(const RevisionId id, schema::DecodeRevisionKey(cursor->key()));
    CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(cursor->value()));
    const std::optional<KeyValueView> kv = DecodeKeyValue(change.record);
    if (!kv) return schema::MalformedRecord(id);
    CAIRN_ASSIGN_OR_RETURN(const bool proceed, take(id, change, *kv));
    if (!proceed) return absl::OkStatus();
  }
  return cursor->status();
}

Event MakeEvent(RevisionId id, const schema::Change& change) {
  auto bytes = std::make_shared<const std::string>(change.record);
  const std::string_view record = *bytes;
  return {.id = id,
          .deletion = change.deletion,
          .record = Payload::FromParts(std::move(bytes), record, Checksum(record)),
          .key = DecodeKeyValue(record)->key,
          .previous = change.previous};
}

absl::StatusOr<bool> IsLiveAtCompactRevision(const View& view, std::string_view key, RevisionId id) {
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> live,
                         view.Lookup(key, schema::EndOf(view.compacted())));
  return live && live->id == id;
}

Revision LastToRead(const View& view, const HistoryLimits& limits) {
  return std::min(view.current(), limits.last.value_or(view.current()));
}

// The changes of `key`, oldest first, or nullopt if there are too many.
absl::StatusOr<std::optional<std::vector<VersionInfo>>> IndexedChanges(const View& view, std::string_view key,
                                                                       RevisionId from, Revision last) {
  std::vector<VersionInfo> changes;
  for (RevisionId at = schema::EndOf(last); at >= from;) {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> change, view.LastChange(key, at));
    if (!change || change->id < from) break;
    if (changes.size() == kMaxIndexedChanges) return std::nullopt;
    changes.push_back(*change);
    at = change->id;
    at = at.sub > 0 ? RevisionId{.main = at.main, .sub = at.sub - 1} : schema::EndOf(Previous(at.main));
  }
  std::ranges::reverse(changes);
  return changes;
}

absl::StatusOr<HistoryChunk> ReadIndexedChanges(const View& view, std::span<const VersionInfo> changes,
                                                const HistoryLimits& limits) {
  HistoryChunk chunk{.next = {.main = Next(LastToRead(view, limits))}};
  std::shared_ptr<RevisionEvents> open;
  std::size_t bytes = 0;
  for (const VersionInfo& change : changes) {
    if (open == nullptr || open->revision != change.id.main) {
      if (bytes > limits.bytes) {
        chunk.next = {.main = change.id.main};
        break;
      }
      open = std::make_shared<RevisionEvents>(RevisionEvents{.revision = change.id.main, .events = {}});
      chunk.revisions.push_back(open);
    }
    CAIRN_ASSIGN_OR_RETURN(const FoundRecord record, view.RecordOf(change));
    open->events.push_back(MakeEvent(change.id, record.change()));
    bytes += kRowBytes + record.bytes().size();
  }
  return chunk;
}

absl::StatusOr<HistoryChunk> ScanHistory(const View& view, RevisionId from, const KeyRange* range,
                                         const HistoryLimits& limits) {
  const Revision last = LastToRead(view, limits);
  HistoryChunk chunk{.next = {.main = Next(last)}};
  std::shared_ptr<RevisionEvents> open;  // The last of `chunk.revisions`, still growing.
  std::optional<Revision> revision;      // The revision being scanned.
  std::size_t revisions = 0;
  std::size_t bytes = 0;
  std::size_t revision_bytes = 0;
  CAIRN_RETURN_IF_ERROR(ForEachChange(
      view, from, last,
      [&](RevisionId id, const schema::Change& change, const KeyValueView& kv) -> absl::StatusOr<bool> {
        if (revision != id.main) {
          if (revision && (revisions >= limits.revisions || bytes >= limits.bytes)) {
            chunk.next = {.main = id.main};
            return false;
          }
          revision = id.main;
          ++revisions;
          revision_bytes = 0;
        } else if (revision_bytes >= limits.revision_bytes) {
          chunk.next = id;
          return false;
        }
        bytes += kRowBytes + change.record.size();
        revision_bytes += kRowBytes + change.record.size();
        if (range != nullptr && !range->Contains(kv.key)) return true;
        if (open == nullptr || open->revision != id.main) {
          open = std::make_shared<RevisionEvents>(RevisionEvents{.revision = id.main, .events = {}});
          chunk.revisions.push_back(open);
        }
        open->events.push_back(MakeEvent(id, change));
        return true;
      }));
  if (chunk.next.sub != 0) CAIRN_PROBE("history_read_ends_inside_a_revision");
  return chunk;
}

}  // namespace

absl::StatusOr<HistoryChunk> ReadHistoryOf(const View& view, RevisionId from, const KeyRange* range,
                                           const HistoryLimits& limits) {
  if (from.main < view.compacted()) return errors::Compacted();
  if (limits.last && range != nullptr && range->IsSingle()) {
    CAIRN_ASSIGN_OR_RETURN(const auto changes,
                           IndexedChanges(view, range->begin, from, LastToRead(view, limits)));
    if (changes) return ReadIndexedChanges(view, *changes, limits);
  }
  return ScanHistory(view, from, range, limits);
}

absl::StatusOr<Reader::Hash> HashHistory(const View& view, Revision revision) {
  const Revision compacted = view.compacted();
  CAIRN_RETURN_IF_ERROR(CheckReadable(revision, view.current(), compacted));
  if (revision.value() <= 0) revision = view.current();
  // Members remove dead records at their own pace, so the hash must exclude them.
  std::uint32_t hash = 0;
  CAIRN_RETURN_IF_ERROR(ForEachChange(
      view, RevisionId{}, revision,
      [&](RevisionId id, const schema::Change& change, const KeyValueView& kv) -> absl::StatusOr<bool> {
        if (id.main < compacted) {
          CAIRN_ASSIGN_OR_RETURN(const bool counts, IsLiveAtCompactRevision(view, kv.key, id));
          if (!counts) return true;
        }
        hash = ExtendCrc32c(hash, schema::RevisionKey(id));
        hash = ExtendCrc32c(hash, change.deletion ? "-" : "+");
        hash = ExtendCrc32c(hash, change.record);
        return true;
      }));
  return Reader::Hash{.hash = hash, .current = view.current(), .hashed = revision, .compacted = compacted};
}

}  // namespace cairn::kv
