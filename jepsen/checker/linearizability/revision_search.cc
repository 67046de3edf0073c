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
std::optional<VersionedRegister> FullStateOf(const KeyOperation& operation) {
  if (!operation.known || operation.call != KeyCall::kGet) return std::nullopt;
  if (operation.value == kNoText) return VersionedRegister{.revision = operation.revision};
  if (operation.version == KeyOperation::kNotReported || operation.mod_revision == 0) return std::nullopt;
  return VersionedRegister{.value = operation.value,
                           .version = operation.version,
                           .mod_revision = operation.mod_revision,
                           .revision = operation.revision};
}

}  // namespace

RevisionSearch::ValueUses RevisionSearch::ValueUsesIn(std::span<const KeyOperation> operations,
                                                      TextId initial) {
  ValueUses uses;
  uses[initial].writers = 1;
  for (const KeyOperation& operation : operations) {
    ValueUse& use = uses[operation.value];
    if (operation.call == KeyCall::kGet) {
      use.referenced = true;
      use.revision = std::max(use.revision, operation.mod_revision);
    } else if (Writes(operation)) {
      ++use.writers;
    }
    if (operation.call == KeyCall::kCas) uses[operation.from].referenced = true;
  }
  return uses;
}

// The response revision or, for the sole writer of a value that was read, its mod revision. 0 if unknown.
std::int64_t RevisionSearch::RevisionOf(const KeyOperation& operation, const ValueUses& uses) {
  if (operation.revision != 0 || operation.value == kNoText) return operation.revision;
  const ValueUse& use = uses.at(operation.value);
  return use.writers == 1 ? use.revision : 0;
}

RevisionSearch::RevisionSearch(std::span<const KeyOperation> operations, TextId initial)
    : initial_{.value = initial} {
  const ValueUses uses = ValueUsesIn(operations, initial);
  for (std::size_t position = 0; position < operations.size(); ++position) {
    KeyOperation operation = operations[position];
    operation.revision = RevisionOf(operation, uses);
    if (operation.revision != 0) {
      ordered_.push_back({.operation = operation, .position = position});
    } else if (operation.call != KeyCall::kGet) {
      AddToGroup(operation, uses);
    }
  }
  for (WriteGroup& group : groups_) std::sort(group.starts.begin(), group.starts.end());
  std::stable_sort(ordered_.begin(), ordered_.end(), [](const Ordered& a, const Ordered& b) {
    return std::tuple(a.operation.revision, !Writes(a.operation)) <
           std::tuple(b.operation.revision, !Writes(b.operation));
  });
  FindBounds();
}

void RevisionSearch::FindBounds() {
  Nanoseconds latest = KeyOperation::kNever;
  std::int64_t max_revision = std::numeric_limits<std::int64_t>::max();
  for (auto each = ordered_.rbegin(); each != ordered_.rend(); ++each) {
    const KeyOperation& operation = each->operation;
    if (operation.known) {
      latest = std::min(latest, operation.end);
      max_revision = std::min(max_revision, LastBefore(operation));
    }
    each->latest = latest;
    each->max_revision = max_revision;
  }
}

void RevisionSearch::AddToGroup(KeyOperation operation, const ValueUses& uses) {
  if (operation.value != kNoText && !uses.at(operation.value).referenced) operation.value = kOtherText;
  const auto same = std::find_if(groups_.begin(), groups_.end(), [&](const WriteGroup& group) {
    return std::tie(group.operation.call, group.operation.from, group.operation.value) ==
           std::tie(operation.call, operation.from, operation.value);
  });
  if (same != groups_.end()) {
    same->starts.push_back(operation.start);
    return;
  }
  Rng rng(groups_.size());
  groups_.push_back(
      {.operation = operation, .starts = {operation.start}, .zobrist_key = {rng.Next(), rng.Next()}});
}

// Returns true if the configuration is new. Collisions of 128-bit fingerprints are negligible.
bool RevisionSearch::MarkVisited(const VersionedRegister& after, std::size_t next, const Fingerprint& used) {
  const std::uint64_t hash = after.Hash() + next;
  return seen_.insert({used.first ^ hash, used.second + hash * 0x9e3779b97f4a7c15}).second;
}

bool RevisionSearch::ApplyFromGroup(WriteGroup& group, VersionedRegister& after) {
  if (group.used == group.starts.size() || group.starts[group.used] > ordered_[next_].latest) return false;
  if (group.operation.call == KeyCall::kDelete && state_.value == kNoText) return false;  // Changes nothing.
  if (state_.revision + 1 > ordered_[next_].max_revision) return false;                   // No free revision.
  const std::optional<VersionedRegister> changed = state_.After(group.operation);
  if (!changed.has_value()) return false;
  after = *changed;
  return true;
}

bool RevisionSearch::Apply(std::size_t candidate) {
  const Ordered& next = ordered_[next_];
  VersionedRegister after = state_;
  Fingerprint used = used_;
  std::size_t next_index = next_ + 1;
  if (candidate == kNext) {
    const std::optional<VersionedRegister> changed = state_.After(next.operation);
    if (!changed.has_value() || next.operation.start > next.latest) return false;
    after = *changed;
  } else if (candidate == kSkip) {
    if (next.operation.known) return false;
  } else {
    WriteGroup& group = groups_[candidate - kFirstGroup];
    if (!ApplyFromGroup(group, after)) return false;
    next_index = next_;
    // A sum, so that the order in which they were used does not matter.
    used = {used.first + group.zobrist_key.first, used.second + group.zobrist_key.second};
  }
  if (!MarkVisited(after, next_index, used)) return false;
  if (candidate >= kFirstGroup) ++groups_[candidate - kFirstGroup].used;
  path_.push_back({.before = state_, .next = next_, .taken = candidate});
  state_ = after;
  next_ = next_index;
  used_ = used;
  return true;
}

// Backtracks one choice and returns its candidate.
std::size_t RevisionSearch::Undo() {
  const Choice last = path_.back();
  path_.pop_back();
  state_ = last.before;
  next_ = last.next;
  if (last.taken >= kFirstGroup) {
    WriteGroup& group = groups_[last.taken - kFirstGroup];
    --group.used;
    used_ = {used_.first - group.zobrist_key.first, used_.second - group.zobrist_key.second};
  }
  return last.taken;
}

Validity RevisionSearch::Run(Budget& budget) {
  // Searches the segments between fully determined states first: a violation in one is found faster, and
  // invalidates the whole history.
  VersionedRegister observed = initial_;
  std::size_t begin = 0;
  for (std::size_t i = 0; i < ordered_.size(); ++i) {
    const std::optional<VersionedRegister> all = FullStateOf(ordered_[i].operation);
    if (!all) continue;
    const Validity validity = Search(observed, begin, i + 1, budget);
    if (validity != Validity::kValid) return validity;
    observed = *all;
    begin = i + 1;
  }
  return Search(initial_, 0, ordered_.size(), budget);
}

Validity RevisionSearch::Search(const VersionedRegister& begin, std::size_t next, std::size_t end,
                                Budget& budget) {
  state_ = begin;
  next_ = next;
  used_ = {0, 0};
  for (WriteGroup& group : groups_) group.used = 0;
  path_.clear();
  seen_.clear();
  furthest_ = next;
  std::size_t candidate = kNext;
  while (next_ < end) {
    furthest_ = std::max(furthest_, next_);
    const std::size_t bytes =
        seen_.capacity() * (sizeof(Fingerprint) + 1) + path_.capacity() * sizeof(Choice);
    if (budget.Exhausted(bytes)) return Validity::kUndecided;
    if (candidate == kFirstGroup + groups_.size()) {
      if (path_.empty()) return Validity::kInvalid;
      candidate = Undo() + 1;
    } else if (Apply(candidate)) {
      candidate = kNext;
    } else {
      ++candidate;
    }
  }
  return Validity::kValid;
}

}  // namespace cairn::jepsen
