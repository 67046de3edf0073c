#include "jepsen/checker/watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "jepsen/checker/analysis.h"
#include "jepsen/checker/event_log.h"

namespace cairn::jepsen {
namespace {

// Checks one watch against the event log.
class WatchChecker {
 public:
  WatchChecker(const WatchHistory& history, const EventLog& log, const Watch& watch, Analysis& analysis)
      : history_(history), log_(log), watch_(watch), analysis_(analysis), first_(FirstRevisionOf(watch)) {}

  void Check() {
    for (const WatchResponse& response : watch_.responses) {
      if (response.canceled) {
        CheckCancellation(response);
        break;
      }
      if (response.events.empty()) {
        OnProgress(response);
      } else {
        OnEvents(response);
      }
    }
    FindMissing();
  }

 private:
  struct Delivered {
    std::int64_t revision = 0;
    std::uint32_t key = 0;
    friend auto operator<=>(const Delivered&, const Delivered&) = default;
  };
  struct Bookmark {
    std::int64_t revision = 0;
    std::size_t delivered = 0;  // Events before it.
    const Call* call = nullptr;
  };

  void Add(std::string rule, std::string_view reason, const Call& call, const Call* other = nullptr) {
    Anomaly anomaly{
        .rule = std::move(rule),
        .reason = fmt::format("watch {} of {} from revision {}: {}", watch_.number, Range(), first_, reason),
        .operations = {watch_.call.operation, call.operation}};
    if (other != nullptr) anomaly.operations.push_back(other->operation);
    analysis_.Add(std::move(anomaly));
  }
  std::string Range() const {
    return watch_.range_end.empty() ? watch_.key : fmt::format("{} and what follows", watch_.key);
  }
  static std::string Name(const WatchEvent& event) {
    return fmt::format("the {} of {} at revision {}", event.deleted ? "deletion" : "put", event.key,
                       event.state.mod_revision);
  }

  void CheckProgress(const Call& call) {
    const std::int64_t event = delivered_.empty() ? 0 : delivered_.back().revision;
    const std::int64_t reached = std::max({event, bookmark_.revision, watch_.call.revision});
    if (call.revision >= reached) return;
    if (watch_.tolerated.progress_behind_events && reached == event)
      return analysis_.Tolerate(kProgressBehindEvents.description);
    Add("progress",
        fmt::format("progress to revision {} was reported after {} of revision {}", call.revision,
                    reached == event ? "an event" : "a response", reached),
        call);
  }

  void OnProgress(const WatchResponse& response) {
    CheckProgress(response.call);
    if (response.call.revision <= bookmark_.revision) return;
    bookmark_ = {response.call.revision, delivered_.size(), &response.call};
    bookmarks_.push_back(bookmark_);
  }

  void OnEvents(const WatchResponse& response) {
    const std::size_t begin = delivered_.size();
    for (const WatchEvent& event : response.events) {
      const Delivered now{event.state.mod_revision, log_.NumberOf(event.key)};
      CheckOrder(event, now, begin, response.call);
      delivered_.push_back(now);
      if (!IsInRange(watch_, event.key) || !(event.deleted ? watch_.deletes : watch_.puts)) {
        Add("filters", fmt::format("it received {}, outside its range or filter", Name(event)),
            response.call);
      }
      if (const LoggedEvent* logged = log_.Find(now.key, now.revision))
        CheckEvent(event, *logged, response.call);
    }
  }

  // `begin` is the index in delivered_ of this response's first event.
  void CheckOrder(const WatchEvent& event, const Delivered& now, std::size_t begin, const Call& call) {
    const std::int64_t last = delivered_.empty() ? 0 : delivered_.back().revision;
    if (now.revision < first_) {
      Add("resumable", fmt::format("it received {}, from before its start revision", Name(event)), call);
    } else if (now.revision < last) {
      Add("ordered",
          fmt::format("{} came after events of revision {}{}", Name(event), last,
                      WasDelivered(now) ? ", and had come before" : ""),
          call);
    } else if (now.revision == last && WasDelivered(now)) {
      Add("unique", fmt::format("{} came twice", Name(event)), call);
    } else if (now.revision == last && delivered_.size() == begin) {
      Add("atomic",
          fmt::format("{} came after the response with the other events of that revision", Name(event)),
          call);
    } else if (now.revision <= bookmark_.revision && watch_.tolerated.progress_ahead_of_events) {
      analysis_.Tolerate(kProgressAheadOfEvents.description);
    } else if (now.revision <= bookmark_.revision) {
      Add("bookmarks",
          fmt::format("{} came after progress to revision {} was reported", Name(event), bookmark_.revision),
          call, bookmark_.call);
    }
  }

  bool WasDelivered(const Delivered& now) const {
    // Scans backwards, so a valid history only visits the current revision.
    for (auto at = delivered_.rbegin(); at != delivered_.rend(); ++at) {
      if (*at == now) return true;
      if (at->revision < now.revision) return false;
    }
    return false;
  }

  void CheckEvent(const WatchEvent& event, const LoggedEvent& logged, const Call& call) {
    if (!event.deleted) {
      const bool created = event.state.create_revision == event.state.mod_revision;
      if (created != (logged.create_revision == logged.revision)) {
        Add("is-create",
            fmt::format("{} is reported as that of {} key", Name(event), created ? "a new" : "an old"), call);
      } else if (event.state.create_revision != logged.create_revision ||
                 event.state.version != logged.version) {
        Add("content",
            fmt::format("{} has version {} and create revision {}, and not {} and {}", Name(event),
                        event.state.version, event.state.create_revision, logged.version,
                        logged.create_revision),
            call);
      }
    }
    if (watch_.previous && logged.contiguous) CheckPrevious(event, logged, call);
  }

  void CheckPrevious(const WatchEvent& event, const LoggedEvent& logged, const Call& call) {
    const LoggedEvent* before = log_.Before(logged);
    const bool existed = before != nullptr && !before->deleted;
    if (!event.previous) {
      if (existed && !WasCompacted(logged.revision, call.end)) {
        Add("previous value",
            fmt::format("{} came without {}, which was there before", Name(event), before->value), call);
      }
      return;
    }
    const KeyState right = existed ? KeyState{std::string(before->value), before->revision,
                                              before->create_revision, before->version}
                                   : KeyState{};
    if (*event.previous == right) return;
    Add("previous value",
        fmt::format("{} came with {} (revision {}, version {}) as prev_kv, instead of {}", Name(event),
                    event.previous->value, event.previous->mod_revision, event.previous->version,
                    existed ? fmt::format("{} (revision {}, version {})", right.value, right.mod_revision,
                                          right.version)
                            : "nothing"),
        call);
  }

  // Whether history before `revision` may have been gone at `time`.
  bool WasCompacted(std::int64_t revision, std::int64_t time) const {
    return std::any_of(history_.compactions.begin(), history_.compactions.end(),
                       [&](const CompactionCall& compaction) {
                         return compaction.call.outcome != CallOutcome::kFail &&
                                compaction.revision >= revision && compaction.call.start <= time;
                       });
  }

  void CheckCancellation(const WatchResponse& response) {
    const std::int64_t next = delivered_.empty() ? first_ : std::max(first_, delivered_.back().revision + 1);
    if (response.compact_revision == 0 || WasCompacted(next + 1, response.call.end)) return;
    Add("resumable",
        fmt::format(
            "it was cancelled as compacted at revision {}, but its next revision was not compacted: {}",
            response.compact_revision, next),
        response.call);
  }

  // Reports the expected events that were not delivered.
  void FindMissing() {
    std::vector<Delivered> received = delivered_;
    std::sort(received.begin(), received.end());
    auto next = received.begin();
    for (const LoggedEvent* event : log_.Expected(watch_, first_, LastRevisionOf(watch_))) {
      const Delivered wanted{event->revision, event->key};
      next = std::lower_bound(next, received.end(), wanted);
      if (next != received.end() && *next == wanted) continue;
      if (WasHidden(*event)) {
        analysis_.Tolerate(kCompactionHidesDeletions.description);
      } else {
        ReportMissing(*event, received);
      }
    }
  }

  bool WasHidden(const LoggedEvent& event) const {
    return event.deleted && std::ranges::any_of(history_.compactions, [&](const CompactionCall& compaction) {
             return compaction.hides_deletions && compaction.call.outcome != CallOutcome::kFail &&
                    compaction.revision == event.revision;
           });
  }

  void ReportMissing(const LoggedEvent& event, const std::vector<Delivered>& received) {
    const std::string name = fmt::format("the {} of {} at revision {}", event.deleted ? "deletion" : "put",
                                         log_.NameOf(event.key), event.revision);
    const auto at = std::lower_bound(received.begin(), received.end(), Delivered{event.revision, 0});
    const auto bookmark = std::find_if(bookmarks_.begin(), bookmarks_.end(), [&](const Bookmark& other) {
      return other.revision >= event.revision;
    });
    if (at != received.end() && at->revision == event.revision) {
      Add("atomic", fmt::format("{} did not come with the other events of that revision", name), watch_.call);
    } else if (at == received.begin() && !received.empty() && watch_.from > 0) {
      Add("resumable",
          fmt::format("{} did not come; the first event was of revision {}", name, received.front().revision),
          watch_.call);
    } else if (at == received.end() && bookmark != bookmarks_.end()) {
      Add("bookmarks",
          fmt::format("{} never came, and progress to revision {} was reported", name, bookmark->revision),
          *bookmark->call);
    } else if (at == received.end()) {
      Add("complete", fmt::format("{} never came, although the cluster was healthy until the timeout", name),
          watch_.call);
    } else {
      Add("complete", fmt::format("{} did not come, and one of revision {} did", name, at->revision),
          watch_.call);
    }
  }

  const WatchHistory& history_;
  const EventLog& log_;
  const Watch& watch_;
  Analysis& analysis_;
  const std::int64_t first_;
  std::vector<Delivered> delivered_;  // In arrival order.
  Bookmark bookmark_;                 // The highest so far.
  std::vector<Bookmark> bookmarks_;   // Strictly increasing.
};

}  // namespace

Analysis CheckWatches(const WatchHistory& history) {
  Analysis analysis;
  const EventLog log(history, analysis);
  for (const Watch& watch : history.watches) WatchChecker(history, log, watch, analysis).Check();
  return analysis;
}

}  // namespace cairn::jepsen
