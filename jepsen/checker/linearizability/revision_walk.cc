#include "jepsen/checker/linearizability/revision_walk.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/checker/linearizability/hidden_writes.h"
#include "jepsen/checker/linearizability/revision_order.h"
#include "jepsen/model/register.h"

namespace cairn::jepsen {
namespace {

// Replays the operations in revision order and compares each response with the model state.
class RevisionWalk {
 public:
  RevisionWalk(std::span<const KeyOperation> operations, const TextPool& texts)
      : operations_(operations), texts_(texts), hidden_(operations) {}

  RevisionVerdict Run();

 private:
  enum class Next { kContinue, kContradiction, kUnclear };

  // A put that may have overwritten hidden writes, which show only in later versions.
  struct Cover {
    std::size_t position = 0;
    TextId value = kNoText;           // The prior value.
    std::int32_t version = 0;         // The prior version.
    std::int64_t free_revisions = 0;  // Upper bound on the hidden writes.
  };

  Next Apply(std::size_t position);
  Next Write(std::size_t position);
  Next Get(std::size_t position);
  Next ObserveSameWrite(std::size_t position);
  Next ObserveHiddenWrite(std::size_t position, const KeyOperation& get);
  Next ObserveAbsence(std::size_t position);
  Next ObserveFailedCas(std::size_t position);
  Next ReportViolation(std::string explanation, std::size_t position);

  bool ExplainFound(std::size_t position, std::int64_t between);
  bool ExplainVersion(std::int32_t version);
  bool ExplainDelete(std::int32_t version);
  std::optional<std::size_t> PositionAfter(std::int64_t revision, std::size_t until, TextId value) const;
  RevisionVerdict ServeNeeds();

  // Requires writes of a chain whose last value was observed (HiddenWrites::ChainTo).
  void Need(std::size_t position, const std::vector<TextId>& chain, TextId before) {
    for (const TextId value : chain) {
      needs_.push_back({.position = position, .value = value, .before = before, .seen = true});
      before = value;
    }
  }
  void NeedDelete(std::size_t position, TextId before, bool seen) {
    needs_.push_back({.position = position, .value = kNoText, .before = before, .seen = seen});
  }
  void NeedAny(std::size_t position, std::int64_t count, TextId before, TextId except = kNoText) {
    if (count == 0) return;
    needs_.push_back({.position = position,
                      .before = before,
                      .any_value_count = static_cast<std::uint32_t>(count),
                      .except = except});
  }
  std::string Name(TextId value) const { return NameOf(value, texts_); }

  std::span<const KeyOperation> operations_;
  const TextPool& texts_;
  HiddenWrites hidden_;

  // The key's state, assuming no hidden writes beyond needs_.
  TextId value_ = kNoText;
  std::int32_t version_ = 0;
  std::int64_t changed_ = 0;           // The revision of its last change, as far as known.
  std::int64_t seen_ = 0;              // The highest revision at which that change was observed.
  std::int64_t reached_ = 0;           // The revision of the previous operation.
  std::size_t first_ = 0;              // The first position after the last change.
  std::optional<std::size_t> source_;  // The operation that wrote or observed this state.
  std::vector<Cover> covers_;          // Since the version was last observed.
  std::vector<HiddenWrites::Need> needs_;
  RevisionVerdict verdict_;
};

RevisionVerdict RevisionWalk::Run() {
  for (std::size_t position = 0; position < operations_.size(); ++position) {
    if (!operations_[position].known) continue;
    if (operations_[position].revision == 0) return {.validity = Validity::kUndecided};
    const Next next = Apply(position);
    if (next == Next::kContradiction) return std::move(verdict_);
    if (next == Next::kUnclear) return {.validity = Validity::kUndecided};
    reached_ = operations_[position].revision;
  }
  return ServeNeeds();
}

RevisionWalk::Next RevisionWalk::Apply(std::size_t position) {
  const KeyOperation& operation = operations_[position];
  if (operation.call == KeyCall::kGet) return Get(position);
  if (Writes(operation)) return Write(position);
  // A failed CAS or an empty delete observes the value, but not its version.
  if (value_ == kOtherText) return Next::kUnclear;
  if (StepOf(operation).Allows(value_)) return Next::kContinue;
  return operation.call == KeyCall::kCas ? ObserveFailedCas(position) : ObserveAbsence(position);
}

RevisionWalk::Next RevisionWalk::Write(std::size_t position) {
  const KeyOperation& operation = operations_[position];
  const std::int64_t between = operation.revision - reached_ - 1;  // Revisions that hidden writes may have.
  if (operation.call == KeyCall::kPut) {
    covers_.push_back(
        {.position = position, .value = value_, .version = version_, .free_revisions = between});
  } else if (!StepOf(operation).Allows(value_)) {
    if (!ExplainFound(position, between)) return Next::kUnclear;
  }
  value_ = operation.value;
  version_ = operation.call == KeyCall::kDelete ? 0 : version_ + 1;
  if (operation.call == KeyCall::kDelete) covers_.clear();
  changed_ = seen_ = operation.revision;
  first_ = position + 1;
  source_ = position;
  return Next::kContinue;
}

// Requires hidden writes of the value that a successful CAS or delete found.
bool RevisionWalk::ExplainFound(std::size_t position, std::int64_t between) {
  const KeyOperation& operation = operations_[position];
  if (between == 0) return false;
  if (operation.call == KeyCall::kDelete) {
    NeedAny(position, 1, value_);
  } else if (operation.from == kNoText) {
    NeedDelete(position, value_, /*seen=*/true);
    version_ = 0;
  } else {
    const std::vector<TextId> chain = hidden_.ChainTo(operation.from, value_);
    const auto length = static_cast<std::int32_t>(chain.size());
    if (length > between) return false;
    Need(position, chain, value_);
    version_ += length;
  }
  return true;
}

RevisionWalk::Next RevisionWalk::Get(std::size_t position) {
  const KeyOperation& get = operations_[position];
  if (get.value == kNoText) {
    if (value_ != kNoText) return ObserveAbsence(position);
    seen_ = get.revision;
    source_ = position;
    return Next::kContinue;
  }
  if (get.mod_revision == 0 || get.version == KeyOperation::kNotReported) return Next::kUnclear;
  if (get.mod_revision > get.revision) {
    return ReportViolation(
        fmt::format("{} saw what was written at revision {}, which the store had not reached",
                    Describe(get, texts_), get.mod_revision),
        position);
  }
  if (value_ != kNoText && get.mod_revision == changed_) return ObserveSameWrite(position);
  if (get.mod_revision <= seen_) {
    return ReportViolation(
        fmt::format("{} saw what was written at revision {}, but the key held {} at revision {}",
                    Describe(get, texts_), get.mod_revision, Name(value_), seen_),
        position);
  }
  return ObserveHiddenWrite(position, get);
}

RevisionWalk::Next RevisionWalk::ObserveSameWrite(std::size_t position) {
  const KeyOperation& get = operations_[position];
  if (get.value != value_) {
    return ReportViolation(fmt::format("{}, but what was written at revision {} is {}", Describe(get, texts_),
                                       get.mod_revision, Name(value_)),
                           position);
  }
  if (get.version != version_ && operations_[*source_].call == KeyCall::kGet) {
    return ReportViolation(fmt::format("what was written at revision {} had version {} and then version {}",
                                       get.mod_revision, version_, get.version),
                           position);
  }
  if (!ExplainVersion(get.version)) return Next::kUnclear;
  version_ = get.version;
  covers_.clear();
  seen_ = get.revision;
  source_ = position;
  return Next::kContinue;
}

// Finds hidden writes, or a hidden delete, that explain the observed version.
bool RevisionWalk::ExplainVersion(std::int32_t version) {
  if (version < version_) return ExplainDelete(version);
  std::int64_t more = version - version_;
  const std::size_t before = needs_.size();
  for (auto cover = covers_.rbegin(); cover != covers_.rend() && more > 0; ++cover) {
    const std::int64_t here = std::min(more, cover->free_revisions);
    NeedAny(cover->position, here, cover->value);
    more -= here;
  }
  if (more > 0) needs_.erase(needs_.begin() + static_cast<std::ptrdiff_t>(before), needs_.end());
  return more == 0;
}

// A delete resets the version. Hides one before the earliest cover that fits the observed version, which
// minimizes the hidden writes after it.
bool RevisionWalk::ExplainDelete(std::int32_t version) {
  const Cover* best = nullptr;
  for (const Cover& cover : covers_) {
    const std::int32_t more = version - (version_ - cover.version);
    if (more < 0 || cover.value == kNoText || cover.free_revisions < more + 1) continue;
    best = &cover;
    break;
  }
  if (best == nullptr) return false;
  NeedDelete(best->position, best->value, /*seen=*/false);
  NeedAny(best->position, version - (version_ - best->version), kNoText);
  return true;
}

// The first position before which a write at `revision` can be hidden. Returns nullopt if an operation
// between there and `until` contradicts its `value`.
std::optional<std::size_t> RevisionWalk::PositionAfter(std::int64_t revision, std::size_t until,
                                                       TextId value) const {
  std::size_t position = until;
  while (position > first_ && operations_[position - 1].known &&
         operations_[position - 1].revision >= revision) {
    --position;
    if (!StepOf(operations_[position]).Allows(value)) return std::nullopt;
  }
  return position;
}

// No acknowledged write explains the get, so a write of unknown outcome must.
RevisionWalk::Next RevisionWalk::ObserveHiddenWrite(std::size_t position, const KeyOperation& get) {
  const std::optional<std::size_t> before = PositionAfter(get.mod_revision, position, get.value);
  if (!before.has_value()) return Next::kUnclear;
  const std::int64_t reached = *before > first_ ? operations_[*before - 1].revision : changed_;
  const std::vector<TextId> chain = hidden_.ChainTo(get.value, value_);
  const auto length = static_cast<std::int32_t>(chain.size());
  const std::int64_t between = get.mod_revision - reached - length;  // Revisions for more writes before.
  const std::int64_t more = get.version - version_ - length;
  if (between < 0) return Next::kUnclear;
  if (ExplainVersion(get.version - length)) {
    Need(*before, chain, value_);
  } else if (more > 0 && more <= between) {
    NeedAny(*before, more, value_);
    Need(*before, chain, kOtherText);
  } else if (value_ != kNoText && get.version >= length && get.version - length < between) {
    // The key was deleted right before.
    NeedDelete(*before, value_, /*seen=*/false);
    NeedAny(*before, get.version - length, kNoText);
    Need(*before, chain, get.version == length ? kNoText : kOtherText);
  } else {
    return Next::kUnclear;
  }
  value_ = get.value;
  version_ = get.version;
  changed_ = get.mod_revision;
  seen_ = get.revision;
  first_ = position;
  source_ = position;
  covers_.clear();
  return Next::kContinue;
}

// The key is unexpectedly absent, so a delete of unknown outcome took effect.
RevisionWalk::Next RevisionWalk::ObserveAbsence(std::size_t position) {
  const std::int64_t revision = operations_[position].revision;
  const std::optional<std::size_t> before = PositionAfter(revision, position, kNoText);
  if (!before.has_value() || revision == seen_) return Next::kUnclear;
  NeedDelete(*before, value_, /*seen=*/true);
  value_ = kNoText;
  version_ = 0;
  seen_ = revision;
  first_ = position;
  source_ = position;
  covers_.clear();
  return Next::kContinue;
}

// A CAS failed although the model holds its expected value. Later operations may reveal the actual one.
RevisionWalk::Next RevisionWalk::ObserveFailedCas(std::size_t position) {
  const KeyOperation& swap = operations_[position];
  std::size_t later = position + 1;
  while (later < operations_.size() && operations_[later].call == KeyCall::kCas &&
         !operations_[later].applied) {
    ++later;
  }
  if (later < operations_.size() && operations_[later].call == KeyCall::kGet) {
    const KeyOperation& get = operations_[later];
    if (get.value == kNoText) return ObserveAbsence(position);
    const bool between = get.mod_revision > seen_ && get.mod_revision <= swap.revision;
    if (!between || get.value == swap.from || get.version == KeyOperation::kNotReported)
      return Next::kUnclear;
    const Next next = ObserveHiddenWrite(position, get);
    seen_ = swap.revision;
    return next;
  }
  if (later != position + 1 || swap.revision == reached_) return Next::kUnclear;
  if (later < operations_.size() && operations_[later].call == KeyCall::kCas) {
    const TextId found = operations_[later].from;
    if (found == value_ || found == kNoText) return Next::kUnclear;
    const std::vector<TextId> chain = hidden_.ChainTo(found, value_);
    const auto length = static_cast<std::int32_t>(chain.size());
    if (length > swap.revision - reached_) return Next::kUnclear;
    Need(position, chain, value_);
    value_ = found;
    version_ += length;
  } else {
    NeedAny(position, 1, value_, swap.from);
    value_ = kOtherText;
    ++version_;
  }
  changed_ = seen_ = swap.revision;
  first_ = position + 1;
  source_ = position;
  return Next::kContinue;
}

RevisionWalk::Next RevisionWalk::ReportViolation(std::string explanation, std::size_t position) {
  verdict_ = {.validity = Validity::kInvalid, .explanation = std::move(explanation), .operations = {}};
  if (source_.has_value()) verdict_.operations.push_back(*source_);
  verdict_.operations.push_back(position);
  return Next::kContradiction;
}

RevisionVerdict RevisionWalk::ServeNeeds() {
  if (needs_.empty()) return {};
  const HiddenWrites::Result result = hidden_.Serve(std::move(needs_));
  if (result.outcome == HiddenWrites::Outcome::kServed) return {};
  if (result.outcome == HiddenWrites::Outcome::kUnclear) return {.validity = Validity::kUndecided};
  const KeyOperation& operation = operations_[result.need.position];
  const std::string value = Name(result.need.value);
  RevisionVerdict revision_verdict{.validity = Validity::kInvalid};
  revision_verdict.explanation = fmt::format(
      "before {} there must have been {}, and nobody can have {} by then", Describe(operation, texts_), value,
      result.need.value == kNoText ? "deleted the key" : "written " + value);
  // The witness includes the last acknowledged write.
  for (std::size_t position = result.need.position; position-- > 0;) {
    if (operations_[position].known && Writes(operations_[position])) {
      revision_verdict.operations.push_back(position);
      break;
    }
  }
  revision_verdict.operations.push_back(result.need.position);
  return revision_verdict;
}

}  // namespace

RevisionVerdict WalkByRevision(std::span<const KeyOperation> operations, const TextPool& texts) {
  return RevisionWalk(operations, texts).Run();
}

}  // namespace cairn::jepsen
