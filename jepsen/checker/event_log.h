#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {

// The state of a key after a change.
struct KeyState {
  std::string value = {};
  std::int64_t mod_revision = 0;
  std::int64_t create_revision = 0;
  std::int64_t version = 0;

  friend bool operator==(const KeyState&, const KeyState&) = default;
};

struct WatchEvent {
  std::string key;
  bool deleted = false;
  KeyState state = {};  // A deletion sets only mod_revision.
  std::optional<KeyState> previous = {};
};

// A response without events is a progress notification for `call.revision`.
struct WatchResponse {
  Call call;  // Spans from the previous response to this one.
  std::vector<WatchEvent> events = {};
  // The server canceled the watch; because of compaction if compact_revision is set.
  bool canceled = false;
  std::int64_t compact_revision = 0;
};

// The known bugs (analysis.h) of the server that served a watch.
struct WatchBugs {
  bool progress_ahead_of_events = false;
  bool progress_behind_events = false;
};

// One watch on one stream. Resuming on another stream creates a new Watch.
struct Watch {
  Call call;  // The create request; `call.revision` is the store's revision at creation.
  std::int64_t number = 0;
  std::string key = {};
  std::string range_end = {};  // As in etcd: empty for a single key, "\0" for no upper bound.
  std::int64_t from = 0;       // Start revision; 0 means after `call.revision`.
  bool puts = true;            // False if puts are filtered out.
  bool deletes = true;
  bool previous = false;
  std::vector<WatchResponse> responses = {};
  // The watch must reach this revision, because the client waited long for it in a healthy cluster.
  std::int64_t required_revision = 0;
  WatchBugs tolerated = {};
};

// Puts and deletes keys, all at one revision. No two puts of a key have the same value.
struct WatchedWrite {
  struct Change {
    std::string key;
    std::optional<std::string> value;  // Unset for a delete.
    bool had_effect = true;            // False: there was nothing to delete.
  };

  Call call;
  std::vector<Change> changes;
};

struct CompactionCall {
  Call call;
  std::int64_t revision = 0;
  // A known bug of the server that compacted. A server that takes over its data lacks the deletions too.
  bool hides_deletions = false;
};

// The history of the watch workload. Its keys do not exist initially.
struct WatchHistory {
  std::vector<WatchedWrite> writes;
  std::vector<Watch> watches;
  std::vector<CompactionCall> compactions;
};

// A change that is known to have taken effect.
struct LoggedEvent {
  std::uint32_t key = 0;
  bool deleted = false;
  // False if an unobserved write of unknown outcome may lie between this event and the key's previous one.
  bool contiguous = true;
  std::int64_t revision = 0;
  std::int64_t create_revision = 0;  // 0 for a deletion, like the version.
  std::int64_t version = 0;
  std::string_view value = {};
};

// The changes of the watched keys, reconstructed from write responses and watch events. Construction reports
// impossible events ("content") and changes that no watch delivered ("complete").
class EventLog {
 public:
  // `history` must outlive the log.
  EventLog(const WatchHistory& history, Analysis& analysis);

  // REQUIRES: the key is in the history.
  std::uint32_t NumberOf(std::string_view key) const { return numbers_.find(key)->second; }
  std::string_view NameOf(std::uint32_t key) const { return names_[key]; }

  // Null if the key did not change at `revision`.
  const LoggedEvent* Find(std::uint32_t key, std::int64_t revision) const;
  // The previous event of the same key, or null.
  const LoggedEvent* Before(const LoggedEvent& event) const;
  // The events that `watch` must deliver for revisions [first, last], ordered by revision and key.
  std::vector<const LoggedEvent*> Expected(const Watch& watch, std::int64_t first, std::int64_t last) const;

 private:
  // Evidence of one event, from a write response or a watch.
  struct EventReport {
    std::uint32_t key = 0;
    std::int64_t revision = 0;
    const WatchEvent* event = nullptr;  // Null for a write response.
    bool deleted = false;
    std::string_view value = {};
    const Call* call = nullptr;
  };
  // An invoked change of a key, whatever its outcome.
  struct Attempt {
    std::uint32_t key = 0;
    bool deletes = false;
    std::string_view value = {};
    const Call* call = nullptr;
    bool seen = false;  // A watch delivered it.
  };

  void NumberKeys();
  void CollectAttempts();
  std::vector<EventReport> CollectReports() const;
  // Merges all reports of one event into a log entry.
  void MergeReports(std::span<const EventReport> reported);
  // Whether a write of unknown outcome explains an event that matches no acknowledged write.
  bool HasCause(const EventReport& reported);
  std::span<Attempt> AttemptsAt(std::uint32_t key);
  bool MayHaveUnobservedWrites(std::uint32_t key);

  // Computes versions and create revisions by the store's rules, independently of the reported ones.
  void NumberVersions();
  // Handles a `reported` version that implies a missing event before `event`.
  void CheckGap(LoggedEvent& event, const LoggedEvent* before, const KeyState& reported);
  const Watch* FindCoveringWatch(std::uint32_t key, std::int64_t after, std::int64_t until) const;

  void ReportMismatch(const EventReport& reported, std::string_view why, const Call* other = nullptr);

  const WatchHistory& history_;
  Analysis& analysis_;
  std::vector<std::string_view> names_;  // Sorted.
  absl::flat_hash_map<std::string_view, std::uint32_t> numbers_;
  std::vector<Attempt> attempts_;             // By key; deletions first, then by value.
  std::vector<std::int64_t> last_revisions_;  // LastRevisionOf() each watch.
  std::vector<LoggedEvent> events_;           // By key and revision.
  // Parallel to events_: the state that the first watch reported, or null.
  std::vector<const KeyState*> reported_states_;
  std::vector<std::size_t> first_of_;  // Each key's offset in events_, plus an end sentinel.
};

bool IsInRange(const Watch& watch, std::string_view key);
// The first revision that the watch must deliver.
std::int64_t FirstRevisionOf(const Watch& watch);
// The revision up to which the watch must be complete: that of its last event or trusted progress
// notification, and at least its required_revision.
std::int64_t LastRevisionOf(const Watch& watch);

}  // namespace cairn::jepsen
