#include "jepsen/checker/linearizability/revision_search.h"

#include <algorithm>
#include <optional>
#include <tuple>

#include "jepsen/checker/linearizability/revision_order.h"
#include "raft/base/rng.h"

namespace cairn::jepsen {
namespace {

// The highest revision that a write before `operation` can have.
std::int64_t LastBefore(const KeyOperation& operation) {
  if (Writes(operation)) return operation.revision - 1;
  return operation.mod_revision != 0 ? operation.mod_revision : operation.revision;
}

// The key's state, if `operation` is a get that determines it fully.
std::optional<VersionedRegister> AllToldBy(const KeyOperation& operation) {
  if (!operation.known || operation.call != KeyCall::kGet) return std::nullopt;
  if (operation.value == kNoText) return VersionedRegister{.revision = operation.revision};
  if (operation.version == KeyOperation::kNotTold || operation.mod_revision == 0) return std::nullopt;
  return VersionedRegister{.value = operation.value,
                           .version = operation.version,
                           .mod_revision = operation.mod_revision,
                           .revision = operation.revision};
}

}  // namespace

RevisionSearch::Traces RevisionSearch::TracesIn(std::span<const KeyOperation> operations, TextId initial) {
  Traces traces;
  traces[initial].writers = 1;
  for (const KeyOperation& operation : operations) {
    Trace& trace = traces[operation.value];
    if (operation.call == KeyCall::kGet) {
      trace.asked_for = true;
      trace.revision = std::max(trace.revision, operation.mod_revision);
    } else if (Writes(operation)) {
      ++trace.writers;
    }
    if (operation.call == KeyCall::kCas) traces[operation.from].asked_for = true;
  }
  return traces;
}

// The response revision or, for the sole writer of a value that was read, its mod revision. 0 if unknown.
std::int64_t RevisionSearch::RevisionOf(const KeyOperation& operation, const Traces& traces) {
  if (operation.revision != 0 || operation.value == kNoText) return operation.revision;
  const Trace& trace = traces.at(operation.value);
  return trace.writers == 1 ? trace.revision : 0;
}

RevisionSearch::RevisionSearch(std::span<const KeyOperation> operations, TextId initial)
    : initial_{.value = initial} {
  const Traces traces = TracesIn(operations, initial);
  for (std::size_t place = 0; place < operations.size(); ++place) {
    KeyOperation operation = operations[place];
    operation.revision = RevisionOf(operation, traces);
    if (operation.revision != 0) {
      ordered_.push_back({.operation = operation, .place = place});
    } else if (operation.call != KeyCall::kGet) {
      AddAlike(operation, traces);
    }
  }
  for (Alike& alike : alike_) std::sort(alike.starts.begin(), alike.starts.end());
  std::stable_sort(ordered_.begin(), ordered_.end(), [](const Ordered& a, const Ordered& b) {
    return std::tuple(a.operation.revision, !Writes(a.operation)) <
           std::tuple(b.operation.revision, !Writes(b.operation));
  });
  FindBounds();
}

void RevisionSearch::FindBounds() {
  Nanoseconds latest = KeyOperation::kNever;
  std::int64_t room = std::numeric_limits<std::int64_t>::max();
  for (auto each = ordered_.rbegin(); each != ordered_.rend(); ++each) {
    const KeyOperation& operation = each->operation;
    if (operation.known) {
      latest = std::min(latest, operation.end);
      room = std::min(room, LastBefore(operation));
    }
    each->latest = latest;
    each->room = room;
  }
}

void RevisionSearch::AddAlike(KeyOperation operation, const Traces& traces) {
  if (operation.value != kNoText && !traces.at(operation.value).asked_for) operation.value = kOtherText;
  const auto same = std::find_if(alike_.begin(), alike_.end(), [&](const Alike& alike) {
    return std::tie(alike.operation.call, alike.operation.from, alike.operation.value) ==
           std::tie(operation.call, operation.from, operation.value);
  });
  if (same != alike_.end()) {
    same->starts.push_back(operation.start);
    return;
  }
  Rng rng(alike_.size());
  alike_.push_back({.operation = operation, .starts = {operation.start}, .name = {rng.Next(), rng.Next()}});
}

// Returns true if the configuration is new. Collisions of 128-bit fingerprints are negligible.
bool RevisionSearch::Remember(const VersionedRegister& after, std::size_t next, const Memory& used) {
  const std::uint64_t hash = after.Hash() + next;
  return seen_.insert({used.first ^ hash, used.second + hash * 0x9e3779b97f4a7c15}).second;
}

bool RevisionSearch::TakeAlike(Alike& alike, VersionedRegister& after) {
  if (alike.used == alike.starts.size() || alike.starts[alike.used] > ordered_[next_].latest) return false;
  if (alike.operation.call == KeyCall::kDelete && state_.value == kNoText) return false;  // Changes nothing.
  if (state_.revision + 1 > ordered_[next_].room) return false;                           // No free revision.
  const std::optional<VersionedRegister> changed = state_.After(alike.operation);
  if (!changed.has_value()) return false;
  after = *changed;
  return true;
}

bool RevisionSearch::Take(std::size_t candidate) {
  const Ordered& next = ordered_[next_];
  VersionedRegister after = state_;
  Memory used = used_;
  std::size_t goes_on = next_ + 1;
  if (candidate == kNext) {
    const std::optional<VersionedRegister> changed = state_.After(next.operation);
    if (!changed.has_value() || next.operation.start > next.latest) return false;
    after = *changed;
  } else if (candidate == kSkip) {
    if (next.operation.known) return false;
  } else {
    Alike& alike = alike_[candidate - kFirstAlike];
    if (!TakeAlike(alike, after)) return false;
    goes_on = next_;
    // A sum, so that the order in which they were used does not matter.
    used = {used.first + alike.name.first, used.second + alike.name.second};
  }
  if (!Remember(after, goes_on, used)) return false;
  if (candidate >= kFirstAlike) ++alike_[candidate - kFirstAlike].used;
  path_.push_back({.before = state_, .next = next_, .taken = candidate});
  state_ = after;
  next_ = goes_on;
  used_ = used;
  return true;
}

// Backtracks one choice and returns its candidate.
std::size_t RevisionSearch::Undo() {
  const Choice last = path_.back();
  path_.pop_back();
  state_ = last.before;
  next_ = last.next;
  if (last.taken >= kFirstAlike) {
    Alike& alike = alike_[last.taken - kFirstAlike];
    --alike.used;
    used_ = {used_.first - alike.name.first, used_.second - alike.name.second};
  }
  return last.taken;
}

Answer RevisionSearch::Run(Budget& budget) {
  // Searches the segments between fully determined states first: a violation in one is found faster, and
  // invalidates the whole history.
  VersionedRegister told = initial_;
  std::size_t begin = 0;
  for (std::size_t i = 0; i < ordered_.size(); ++i) {
    const std::optional<VersionedRegister> all = AllToldBy(ordered_[i].operation);
    if (!all) continue;
    const Answer answer = Search(told, begin, i + 1, budget);
    if (answer != Answer::kLegal) return answer;
    told = *all;
    begin = i + 1;
  }
  return Search(initial_, 0, ordered_.size(), budget);
}

Answer RevisionSearch::Search(const VersionedRegister& begin, std::size_t next, std::size_t end,
                              Budget& budget) {
  state_ = begin;
  next_ = next;
  used_ = {0, 0};
  for (Alike& alike : alike_) alike.used = 0;
  path_.clear();
  seen_.clear();
  furthest_ = next;
  std::size_t candidate = kNext;
  while (next_ < end) {
    furthest_ = std::max(furthest_, next_);
    const std::size_t bytes = seen_.capacity() * (sizeof(Memory) + 1) + path_.capacity() * sizeof(Choice);
    if (budget.Exhausted(bytes)) return Answer::kUndecided;
    if (candidate == kFirstAlike + alike_.size()) {
      if (path_.empty()) return Answer::kIllegal;
      candidate = Undo() + 1;
    } else if (Take(candidate)) {
      candidate = kNext;
    } else {
      ++candidate;
    }
  }
  return Answer::kLegal;
}

}  // namespace cairn::jepsen
