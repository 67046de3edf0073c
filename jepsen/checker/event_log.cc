#include "jepsen/checker/event_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

namespace cairn::jepsen {
namespace {

std::string Show(bool deleted, std::string_view value) {
  return deleted ? "deleted" : fmt::format("set to {}", value);
}

}  // namespace

bool IsInRange(const Watch& watch, std::string_view key) {
  if (watch.range_end.empty()) return key == watch.key;
  const bool open_ended = watch.range_end.size() == 1 && watch.range_end[0] == '\0';
  return key >= watch.key && (open_ended || key < watch.range_end);
}

std::int64_t FirstRevisionOf(const Watch& watch) {
  return watch.from > 0 ? watch.from : watch.call.revision + 1;
}

std::int64_t LastRevisionOf(const Watch& watch) {
  std::int64_t last = std::max(watch.required_revision, FirstRevisionOf(watch) - 1);
  for (const WatchResponse& response : watch.responses) {
    if (response.canceled) break;
    if (response.events.empty() && !watch.tolerated.progress_ahead_of_events) {
      last = std::max(last, response.call.revision);
    }
    for (const WatchEvent& event : response.events) last = std::max(last, event.state.mod_revision);
  }
  return last;
}

EventLog::EventLog(const WatchHistory& history, Analysis& analysis) : history_(history), analysis_(analysis) {
  for (const Watch& watch : history.watches) last_revisions_.push_back(LastRevisionOf(watch));
  NumberKeys();
  CollectAttempts();
  const std::vector<EventReport> reported = CollectReports();
  for (std::size_t begin = 0; begin < reported.size();) {
    std::size_t end = begin;
    while (end < reported.size() && reported[end].key == reported[begin].key &&
           reported[end].revision == reported[begin].revision)
      ++end;
    MergeReports(std::span(reported).subspan(begin, end - begin));
    begin = end;
  }
  NumberVersions();
}

void EventLog::NumberKeys() {
  for (const WatchedWrite& write : history_.writes) {
    for (const WatchedWrite::Change& change : write.changes) names_.push_back(change.key);
  }
  for (const Watch& watch : history_.watches) {
    for (const WatchResponse& response : watch.responses) {
      for (const WatchEvent& event : response.events) names_.push_back(event.key);
    }
  }
  std::sort(names_.begin(), names_.end());
  names_.erase(std::unique(names_.begin(), names_.end()), names_.end());
  for (std::uint32_t key = 0; key < names_.size(); ++key) numbers_.emplace(names_[key], key);
}

void EventLog::CollectAttempts() {
  for (const WatchedWrite& write : history_.writes) {
    for (const WatchedWrite::Change& change : write.changes) {
      attempts_.push_back({.key = NumberOf(change.key),
                           .deletes = !change.value,
                           .value = change.value ? std::string_view(*change.value) : std::string_view(),
                           .call = &write.call});
    }
  }
  std::sort(attempts_.begin(), attempts_.end(), [](const Attempt& a, const Attempt& b) {
    return std::tuple(a.key, !a.deletes, a.value) < std::tuple(b.key, !b.deletes, b.value);
  });
}

std::vector<EventLog::EventReport> EventLog::CollectReports() const {
  std::vector<EventReport> reported;
  for (const WatchedWrite& write : history_.writes) {
    if (!write.call.ok()) continue;
    for (const WatchedWrite::Change& change : write.changes) {
      if (!change.had_effect) continue;
      reported.push_back({.key = NumberOf(change.key),
                          .revision = write.call.revision,
                          .deleted = !change.value,
                          .value = change.value ? std::string_view(*change.value) : std::string_view(),
                          .call = &write.call});
    }
  }
  for (const Watch& watch : history_.watches) {
    for (const WatchResponse& response : watch.responses) {
      for (const WatchEvent& event : response.events) {
        reported.push_back({.key = NumberOf(event.key),
                            .revision = event.state.mod_revision,
                            .event = &event,
                            .deleted = event.deleted,
                            .value = event.state.value,
                            .call = &response.call});
      }
    }
  }
  // The write response sorts first and is authoritative: it comes straight from applying the log.
  std::stable_sort(reported.begin(), reported.end(), [](const EventReport& a, const EventReport& b) {
    return std::tuple(a.key, a.revision, a.event != nullptr) <
           std::tuple(b.key, b.revision, b.event != nullptr);
  });
  return reported;
}

void EventLog::MergeReports(std::span<const EventReport> reported) {
  const EventReport& first = reported.front();
  if (first.event != nullptr && !HasCause(first)) return;
  const KeyState* numbers = nullptr;
  for (const EventReport& other : reported) {
    if (other.deleted != first.deleted || other.value != first.value) {
      ReportMismatch(other, fmt::format("it was {}", Show(first.deleted, first.value)), first.call);
    } else if (numbers == nullptr && other.event != nullptr && !other.deleted) {
      numbers = &other.event->state;
    }
  }
  events_.push_back(
      {.key = first.key, .deleted = first.deleted, .revision = first.revision, .value = first.value});
  reported_states_.push_back(numbers);
}

void EventLog::ReportMismatch(const EventReport& reported, std::string_view why, const Call* other) {
  Anomaly anomaly{.rule = "content",
                  .reason = fmt::format("a watch reported that {} was {} at revision {}, and {} ({})",
                                        names_[reported.key], Show(reported.deleted, reported.value),
                                        reported.revision, why, Describe(*reported.call)),
                  .operations = {reported.call->operation}};
  if (other != nullptr) anomaly.operations.push_back(other->operation);
  analysis_.Add(std::move(anomaly));
}

std::span<EventLog::Attempt> EventLog::AttemptsAt(std::uint32_t key) {
  const auto begin =
      std::partition_point(attempts_.begin(), attempts_.end(), [&](const Attempt& a) { return a.key < key; });
  const auto end =
      std::partition_point(begin, attempts_.end(), [&](const Attempt& a) { return a.key == key; });
  return {begin, end};
}

bool EventLog::HasCause(const EventReport& reported) {
  const std::span<Attempt> attempts = AttemptsAt(reported.key);
  const auto put = std::partition_point(attempts.begin(), attempts.end(), [&](const Attempt& attempt) {
    return attempt.deletes || attempt.value < reported.value;
  });
  if (reported.deleted) {
    const bool possible = std::any_of(attempts.begin(), attempts.end(), [&](const Attempt& attempt) {
      return attempt.deletes && attempt.call->outcome == CallOutcome::kUnknown &&
             attempt.call->start <= reported.call->end;
    });
    if (!possible) ReportMismatch(reported, "no operation explains that");
    return possible;
  }
  if (put == attempts.end() || put->value != reported.value) {
    ReportMismatch(reported, "no client wrote that");
    return false;
  }
  put->seen = true;
  if (put->call->ok()) {
    ReportMismatch(reported, fmt::format("the write returned revision {}", put->call->revision), put->call);
  } else if (put->call->outcome == CallOutcome::kFail) {
    ReportMismatch(reported, "that write had been refused", put->call);
  } else if (put->call->start > reported.call->end) {
    ReportMismatch(reported, "that write had not begun", put->call);
  } else {
    return true;
  }
  return false;
}

bool EventLog::MayHaveUnobservedWrites(std::uint32_t key) {
  const std::span<Attempt> attempts = AttemptsAt(key);
  return std::any_of(attempts.begin(), attempts.end(), [](const Attempt& attempt) {
    return attempt.call->outcome == CallOutcome::kUnknown && !attempt.seen;
  });
}

void EventLog::NumberVersions() {
  first_of_.assign(names_.size() + 1, events_.size());
  for (std::size_t i = events_.size(); i-- > 0;) first_of_[events_[i].key] = i;
  for (std::size_t key = names_.size(); key-- > 0;)
    first_of_[key] = std::min(first_of_[key], first_of_[key + 1]);
  bool may_have_gaps = false;
  for (std::size_t i = 0; i < events_.size(); ++i) {
    LoggedEvent& event = events_[i];
    const LoggedEvent* before = Before(event);
    if (before == nullptr) may_have_gaps = MayHaveUnobservedWrites(event.key);
    event.contiguous = !may_have_gaps;
    if (event.deleted) continue;
    const bool exists = before != nullptr && !before->deleted;
    event.create_revision = exists ? before->create_revision : event.revision;
    event.version = exists ? before->version + 1 : 1;
    const KeyState* reported = reported_states_[i];
    if (reported == nullptr) continue;
    if (reported->create_revision == event.create_revision && reported->version == event.version) {
      event.contiguous = true;
    } else if (may_have_gaps) {
      CheckGap(event, before, *reported);
    }
  }
}

void EventLog::CheckGap(LoggedEvent& event, const LoggedEvent* before, const KeyState& reported) {
  const std::int64_t after = before == nullptr ? 0 : before->revision;
  if (const Watch* watch = FindCoveringWatch(event.key, after, event.revision)) {
    analysis_.Add({.rule = "complete",
                   .reason = fmt::format(
                       "{} has version {} and create revision {} at revision {}, so it was changed after "
                       "revision {}; watch {} has no filter, but missed that change",
                       names_[event.key], reported.version, reported.create_revision, event.revision, after,
                       watch->number),
                   .operations = {watch->call.operation}});
  }
  event.create_revision = reported.create_revision;
  event.version = reported.version;
}

const Watch* EventLog::FindCoveringWatch(std::uint32_t key, std::int64_t after, std::int64_t until) const {
  for (std::size_t i = 0; i < last_revisions_.size(); ++i) {
    const Watch& watch = history_.watches[i];
    if (watch.puts && watch.deletes && FirstRevisionOf(watch) <= after + 1 && last_revisions_[i] >= until &&
        IsInRange(watch, names_[key])) {
      return &watch;
    }
  }
  return nullptr;
}

const LoggedEvent* EventLog::Find(std::uint32_t key, std::int64_t revision) const {
  const auto end = events_.begin() + static_cast<std::ptrdiff_t>(first_of_[key + 1]);
  const auto at = std::partition_point(events_.begin() + static_cast<std::ptrdiff_t>(first_of_[key]), end,
                                       [&](const LoggedEvent& event) { return event.revision < revision; });
  return at != end && at->revision == revision ? &*at : nullptr;
}

const LoggedEvent* EventLog::Before(const LoggedEvent& event) const {
  return &event == &events_[first_of_[event.key]] ? nullptr : &event - 1;
}

std::vector<const LoggedEvent*> EventLog::Expected(const Watch& watch, std::int64_t first,
                                                   std::int64_t last) const {
  std::vector<const LoggedEvent*> expected;
  for (auto key = std::lower_bound(names_.begin(), names_.end(), watch.key);
       key != names_.end() && IsInRange(watch, *key); ++key) {
    const auto number = static_cast<std::size_t>(key - names_.begin());
    const auto end = events_.begin() + static_cast<std::ptrdiff_t>(first_of_[number + 1]);
    auto event = std::partition_point(events_.begin() + static_cast<std::ptrdiff_t>(first_of_[number]), end,
                                      [&](const LoggedEvent& other) { return other.revision < first; });
    for (; event != end && event->revision <= last; ++event) {
      if (event->deleted ? watch.deletes : watch.puts) expected.push_back(&*event);
    }
  }
  std::sort(expected.begin(), expected.end(), [](const LoggedEvent* a, const LoggedEvent* b) {
    return std::tie(a->revision, a->key) < std::tie(b->revision, b->key);
  });
  return expected;
}

}  // namespace cairn::jepsen
