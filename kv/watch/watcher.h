#pragma once

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <boost/intrusive/list.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "kv/limits/shared_limit.h"
#include "kv/model/range.h"
#include "kv/model/revision.h"

namespace cairn::kv {

class Stream;
struct RangeGroup;

// One watch: a cursor into the history of its range. The hub's lock guards the mutable fields. States:
//
//   waiting    in group->waiting: all matching events up to the hub's revision were sent
//   ready      in its stream's queue: there may be events at or after `next`
//   sending    in neither list: its stream is building a response or sending fragments
//   cancelled  by the server; `group` is null, and the ID stays reserved until the client cancels too
//
// A waiting watcher is also in its stream's queue while a progress notification is due.
struct WatcherState {
  WatcherState(Stream& in_stream, std::int64_t with_id, SharedLimit::Share with_charge)
      : stream(in_stream), id(with_id), charge(std::move(with_charge)) {}

  Stream& stream;
  const std::int64_t id;
  const SharedLimit::Share charge;  // Accounts for the watcher and its keys.
  bool puts = true;                 // Kinds of changes that its filters let through.
  bool deletions = true;
  bool previous_records = false;
  bool fragment = false;
  bool progress_notify = false;
  std::optional<Revision> future_start;  // Asked to start at a revision that did not exist yet.

  RangeGroup* group = nullptr;
  Revision next;                 // The cursor: no earlier revision remains to be sent. Never decreases.
  std::int64_t next_sub = 0;     // Sub revisions of `next` below this one do not match.
  Revision resumes_from;         // Where the client would resume, judging by the watch's creation and events.
  bool notify = false;           // A progress notification is due.
  bool sent_since_tick = false;  // Suppresses the next progress notification.
  boost::intrusive::list_member_hook<> waiting_hook;
  boost::intrusive::list_member_hook<> ready_hook;
};

// Intrusive, so that moving a watcher between lists allocates nothing. Does not own its elements.
template <boost::intrusive::list_member_hook<> WatcherState::* kHook>
using WatcherList = boost::intrusive::list<
    WatcherState, boost::intrusive::member_hook<WatcherState, boost::intrusive::list_member_hook<>, kHook>>;

// A revision that changed a range, and the span of its events that may match.
struct Hit {
  Revision revision;
  std::uint32_t first = 0;
  std::uint32_t last = 0;  // Inclusive. The span may include events outside the range.
};

// The first hit at or above `revision`.
inline std::vector<Hit>::const_iterator FirstHit(const std::vector<Hit>& hits, Revision revision) {
  return std::lower_bound(hits.begin(), hits.end(), revision,
                          [](const Hit& hit, Revision at) { return hit.revision < at; });
}

// All watchers of one range, so that an event is matched once per range and not per watcher. Guarded by the
// hub's lock, except for the immutable `range`.
struct RangeGroup {
  explicit RangeGroup(KeyRange with_range) : range(std::move(with_range)) {}

  const KeyRange range;
  Revision floor;         // Every revision above it that changed the range is in `hits`.
  std::vector<Hit> hits;  // Ascending, bounded. A watcher whose cursor is not above `floor` has to search.
  WatcherList<&WatcherState::waiting_hook> waiting;
  std::size_t watcher_count = 0;
};

// The watches of one stream by their ids. Owns them. Not thread-safe.
class WatcherTable {
 public:
  // Null if there is none.
  [[nodiscard]] WatcherState* Find(std::int64_t id) const;
  // The next unused ID, counting from zero. Never returns an ID twice.
  [[nodiscard]] std::int64_t ChooseId();
  // REQUIRES: its id is not taken.
  WatcherState& Insert(std::unique_ptr<WatcherState> watcher);
  // REQUIRES: it is in no list and no group.
  void Erase(WatcherState& watcher);
  // Keeps the ID of a watcher that the server cancelled, so that the client can still cancel it. The oldest
  // such watchers are evicted. REQUIRES: it is in no list and no group.
  void Retire(WatcherState& watcher);

  // Includes retired watchers.
  [[nodiscard]] const absl::flat_hash_map<std::int64_t, std::unique_ptr<WatcherState>>& all() const {
    return watchers_;
  }
  [[nodiscard]] std::size_t size() const { return watchers_.size(); }
  [[nodiscard]] std::size_t progress_watchers() const { return progress_watchers_; }

 private:
  absl::flat_hash_map<std::int64_t, std::unique_ptr<WatcherState>> watchers_;
  std::int64_t next_id_ = 0;
  std::deque<std::int64_t> retired_;  // Oldest first; bounded.
  std::size_t progress_watchers_ = 0;
};

}  // namespace cairn::kv
