#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/model/alarm.h"
#include "kv/model/member.h"
#include "kv/model/revision.h"
#include "kv/store/index/key_table.h"
#include "kv/store/ordered_kv.h"
#include "raft/core/entry.h"

// Keys and codecs of the store's column families (docs/formats/store.md).
namespace cairn::kv::schema {

inline constexpr std::int64_t kFormat = 4;
// Adds the rows of auth_rows.h and the owner of a session. A store gets it with cluster version 2, not
// before.
inline constexpr std::int64_t kFormatWithAuth = 5;
// Adds the packed rows of version_rows.h, and leaves dead records without tombstones. With cluster version 6.
inline constexpr std::int64_t kFormatWithPackedRows = 6;
inline constexpr std::int64_t kNewestFormat = kFormatWithPackedRows;
inline constexpr std::int64_t kSubMax = 0xffffffff;  // A sub revision has four bytes.
inline constexpr std::size_t kRevisionBytes = 12;    // Of an encoded revision ID.

// The greatest id of a revision: "state at revision R" is the state after all of its changes.
constexpr RevisionId EndOf(Revision revision) { return {.main = revision, .sub = kSubMax}; }

// --- revisions: revision ID -> change ---

std::string RevisionKey(RevisionId id);
// Returns DataLoss for a key of the wrong length.
absl::StatusOr<RevisionId> DecodeRevisionKey(std::string_view key);

// One type byte (1: a deletion, 2: there is a previous version), the id of the live version that was replaced
// if there was one, and the record: an encoded mvccpb.KeyValue.
struct Change {
  bool deletion = false;
  std::optional<RevisionId> previous;
  std::string_view record;
};
// ChangeHead() encodes the part of a change that precedes the record.
enum class ChangeKind : std::uint8_t { kPut, kDeletion };
std::string ChangeHead(ChangeKind kind, std::optional<RevisionId> previous);
absl::StatusOr<Change> DecodeChange(std::string_view value);
// The DataLoss errors for an index entry without a record, and for a record that is not a key and value.
absl::Status MissingRecord(RevisionId id);
absl::Status MalformedRecord(RevisionId id);

// --- index: user key -> its newest version; versions: (user key, descending id) -> an older one ---

std::string LatestKey(std::string_view user_key);
std::string HistoryKey(std::string_view user_key, RevisionId id);
std::string HistoryKeyOfRow(std::string_view latest_row, RevisionId id);  // From a LatestKey().
std::optional<RevisionId> IdOfHistoryKey(std::string_view row);           // Nullopt for any other bytes.
// A lower bound for the rows of `user_key` and of all greater keys.
std::string IndexLower(std::string_view user_key);
// A bound above the rows of `user_key` and below those of all greater keys.
std::string IndexAfter(std::string_view user_key);

// The user key of a row; `scratch` holds it if it had to be unescaped.
absl::StatusOr<std::string_view> UserKeyOf(std::string_view row, std::string& scratch);

std::string EncodeVersion(const VersionInfo& info);
absl::StatusOr<VersionInfo> DecodeVersion(std::string_view value);

// Reads `row`, a LatestKey(), from `index`. The result may be a tombstone. `snapshot` may be null.
absl::StatusOr<std::optional<VersionInfo>> LatestVersion(OrderedKv& kv, const KvSnapshot* snapshot,
                                                         std::string_view row);

// --- meta ---

inline constexpr std::string_view kStateRow = "state";
inline constexpr std::string_view kFormatRow = "format";
inline constexpr std::string_view kCompactedRow = "compacted";
inline constexpr std::string_view kCompactionRow = "compaction";
inline constexpr std::string_view kLastScanRow = "last_scan";  // Optional.
inline constexpr std::string_view kWatermarkRow = "watermark";
inline constexpr std::string_view kMembersRow = "members";
inline constexpr std::string_view kGenesisRow = "genesis";  // The initial members, encoded like kMembersRow.
inline constexpr std::string_view kAlarmsRow = "alarms";    // Absent until the first alarm.

// The applied position and totals, written with every batch.
struct StateRow {
  raft::EntryId applied;
  ClusterTime time;
  Revision revision = kFirstRevision;
  std::int64_t live_keys = 0;
  // The order-independent sum, modulo 2^64, of the hashes of live records, leases and sessions
  // (kv/store/digest.h). 0 in a non-empty store means that the row predates digests.
  std::uint64_t sum = 0;

  friend bool operator==(const StateRow&, const StateRow&) = default;
};
std::string EncodeState(const StateRow& state);
absl::StatusOr<StateRow> DecodeState(std::string_view value);

std::string EncodeRevision(Revision revision);
absl::StatusOr<Revision> DecodeRevision(std::string_view value);

// The progress of the physical removal of history.
struct Compaction {
  Revision done = kNeverCompacted;    // The last completed compact revision.
  Revision target = kNeverCompacted;  // The compact revision in progress; `done` when idle.
  RevisionId next{};                  // The first record that is not scanned yet.

  friend bool operator==(const Compaction&, const Compaction&) = default;
};
std::string EncodeCompaction(const Compaction& compaction);
absl::StatusOr<Compaction> DecodeCompaction(std::string_view value);

// What the last scan of the index has found. It holds only for a store that is at the entry `applied`.
struct LastScan {
  raft::Index applied = {};
  Revision scanned = kNeverCompacted;
  std::uint64_t dead_bytes = 0;
  std::uint64_t replaced_bytes = 0;  // By the writes above `scanned`, at most.

  friend bool operator==(const LastScan&, const LastScan&) = default;
};
std::string EncodeLastScan(const LastScan& last);
absl::StatusOr<LastScan> DecodeLastScan(std::string_view value);

std::string EncodeMembers(const Members& members);
std::string EncodeMemberDirectory(const Members& members);  // The context of a membership entry.
std::uint64_t HashOfMembers(Members members);               // For the state digest.
absl::StatusOr<Members> DecodeMembers(std::string_view value);

std::string EncodeAlarms(const Alarms& alarms);
absl::StatusOr<Alarms> DecodeAlarms(std::string_view value);

// Reads and decodes a row of `meta`. Returns `missing` if it is absent.
template <typename T, typename Decode>
absl::StatusOr<T> ReadMeta(OrderedKv& kv, std::string_view row, Decode&& decode, T missing,
                           const KvSnapshot* snapshot = nullptr) {
  const auto value = kv.Get(Family::kMeta, row, snapshot);
  if (!value.ok()) return value.status();
  if (*value == nullptr) return missing;
  return decode((*value)->bytes());
}

}  // namespace cairn::kv::schema
