#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "jepsen/checker/analysis.h"
#include "jepsen/checker/watch_history.h"

namespace cairn::jepsen {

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
