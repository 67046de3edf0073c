#include "jepsen/checker/linearizability/revision_walk.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/checker/linearizability/hidden_writes.h"
#include "jepsen/checker/linearizability/words.h"
#include "jepsen/model/step.h"

namespace cairn::jepsen {
namespace {

// Replays the operations in revision order and compares each response with the model state.
class Walk {
 public:
  Walk(std::span<const KeyOperation> operations, const Texts& texts)
      : operations_(operations), texts_(texts), hidden_(operations) {}

  RevisionRuling Run();

 private:
  enum class Next { kGoOn, kContradiction, kUnclear };

  // A put that may have overwritten hidden writes, which show only in later versions.
  struct Cover {
    std::size_t place = 0;
    TextId value = kNoText;    // The prior value.
    std::int32_t version = 0;  // The prior version.
    std::int64_t most = 0;     // Upper bound on the hidden writes.
  };

  Next Take(std::size_t place);
  Next Write(std::size_t place);
  Next Get(std::size_t place);
  Next SeeSameWrite(std::size_t place);
  Next SeeHiddenWrite(std::size_t place, const KeyOperation& get);
  Next SeeNothing(std::size_t place);
  Next SeeAnother(std::size_t place);
  Next Contradict(std::string story, std::size_t place);

  bool ExplainFound(std::size_t place, std::int64_t between);
  bool ExplainVersion(std::int32_t version);
  bool ExplainDelete(std::int32_t version);
  std::optional<std::size_t> PlaceAfter(std::int64_t revision, std::size_t until, TextId value) const;
  RevisionRuling ServeNeeds();

  // Requires writes of a chain whose last value was observed (HiddenWrites::ChainTo).
  void Need(std::size_t place, const std::vector<TextId>& chain, TextId before) {
    for (const TextId value : chain) {
      needs_.push_back({.place = place, .value = value, .before = before, .seen = true});
      before = value;
    }
  }
  void NeedDelete(std::size_t place, TextId before, bool seen) {
    needs_.push_back({.place = place, .value = kNoText, .before = before, .seen = seen});
  }
  void NeedAny(std::size_t place, std::int64_t count, TextId before, TextId except = kNoText) {
    if (count == 0) return;
    needs_.push_back(
        {.place = place, .before = before, .any = static_cast<std::uint32_t>(count), .except = except});
  }
  std::string Name(TextId value) const { return NameOf(value, texts_); }

  std::span<const KeyOperation> operations_;
  const Texts& texts_;
  HiddenWrites hidden_;

  // The key's state, assuming no hidden writes beyond needs_.
  TextId value_ = kNoText;
  std::int32_t version_ = 0;
  std::int64_t changed_ = 0;           // The revision of its last change, as far as known.
  std::int64_t seen_ = 0;              // The highest revision at which that change was observed.
  std::int64_t reached_ = 0;           // The revision of the previous operation.
  std::size_t first_ = 0;              // The first position after the last change.
  std::optional<std::size_t> teller_;  // The operation that wrote or observed this state.
  std::vector<Cover> covers_;          // Since the version was last observed.
  std::vector<HiddenWrites::Need> needs_;
  RevisionRuling ruling_;
};

RevisionRuling Walk::Run() {
  for (std::size_t place = 0; place < operations_.size(); ++place) {
    if (!operations_[place].known) continue;
    if (operations_[place].revision == 0) return {.answer = Answer::kUndecided};
    const Next next = Take(place);
    if (next == Next::kContradiction) return std::move(ruling_);
    if (next == Next::kUnclear) return {.answer = Answer::kUndecided};
    reached_ = operations_[place].revision;
  }
  return ServeNeeds();
}

Walk::Next Walk::Take(std::size_t place) {
  const KeyOperation& operation = operations_[place];
  if (operation.call == KeyCall::kGet) return Get(place);
  if (Writes(operation)) return Write(place);
  // A failed CAS or an empty delete observes the value, but not its version.
  if (value_ == kOtherText) return Next::kUnclear;
  if (StepOf(operation).Allows(value_)) return Next::kGoOn;
  return operation.call == KeyCall::kCas ? SeeAnother(place) : SeeNothing(place);
}

Walk::Next Walk::Write(std::size_t place) {
  const KeyOperation& operation = operations_[place];
  const std::int64_t between = operation.revision - reached_ - 1;  // Revisions that hidden writes may have.
  if (operation.call == KeyCall::kPut) {
    covers_.push_back({.place = place, .value = value_, .version = version_, .most = between});
  } else if (!StepOf(operation).Allows(value_)) {
    if (!ExplainFound(place, between)) return Next::kUnclear;
  }
  value_ = operation.value;
  version_ = operation.call == KeyCall::kDelete ? 0 : version_ + 1;
  if (operation.call == KeyCall::kDelete) covers_.clear();
  changed_ = seen_ = operation.revision;
  first_ = place + 1;
  teller_ = place;
  return Next::kGoOn;
}

// Requires hidden writes of the value that a successful CAS or delete found.
bool Walk::ExplainFound(std::size_t place, std::int64_t between) {
  const KeyOperation& operation = operations_[place];
  if (between == 0) return false;
  if (operation.call == KeyCall::kDelete) {
    NeedAny(place, 1, value_);
  } else if (operation.from == kNoText) {
    NeedDelete(place, value_, /*seen=*/true);
    version_ = 0;
  } else {
    const std::vector<TextId> chain = hidden_.ChainTo(operation.from, value_);
    const auto length = static_cast<std::int32_t>(chain.size());
    if (length > between) return false;
    Need(place, chain, value_);
    version_ += length;
  }
  return true;
}

Walk::Next Walk::Get(std::size_t place) {
  const KeyOperation& get = operations_[place];
  if (get.value == kNoText) {
    if (value_ != kNoText) return SeeNothing(place);
    seen_ = get.revision;
    teller_ = place;
    return Next::kGoOn;
  }
  if (get.mod_revision == 0 || get.version == KeyOperation::kNotTold) return Next::kUnclear;
  if (get.mod_revision > get.revision) {
    return Contradict(fmt::format("{} saw what was written at revision {}, which the store had not reached",
                                  Describe(get, texts_), get.mod_revision),
                      place);
  }
  if (value_ != kNoText && get.mod_revision == changed_) return SeeSameWrite(place);
  if (get.mod_revision <= seen_) {
    return Contradict(
        fmt::format("{} saw what was written at revision {}, but the key held {} at revision {}",
                    Describe(get, texts_), get.mod_revision, Name(value_), seen_),
        place);
  }
  return SeeHiddenWrite(place, get);
}

Walk::Next Walk::SeeSameWrite(std::size_t place) {
  const KeyOperation& get = operations_[place];
  if (get.value != value_) {
    return Contradict(fmt::format("{}, but what was written at revision {} is {}", Describe(get, texts_),
                                  get.mod_revision, Name(value_)),
                      place);
  }
  if (get.version != version_ && operations_[*teller_].call == KeyCall::kGet) {
    return Contradict(fmt::format("what was written at revision {} had version {} and then version {}",
                                  get.mod_revision, version_, get.version),
                      place);
  }
  if (!ExplainVersion(get.version)) return Next::kUnclear;
  version_ = get.version;
  covers_.clear();
  seen_ = get.revision;
  teller_ = place;
  return Next::kGoOn;
}

// Finds hidden writes, or a hidden delete, that explain the observed version.
bool Walk::ExplainVersion(std::int32_t version) {
  if (version < version_) return ExplainDelete(version);
  std::int64_t more = version - version_;
  const std::size_t before = needs_.size();
  for (auto cover = covers_.rbegin(); cover != covers_.rend() && more > 0; ++cover) {
    const std::int64_t here = std::min(more, cover->most);
    NeedAny(cover->place, here, cover->value);
    more -= here;
  }
  if (more > 0) needs_.erase(needs_.begin() + static_cast<std::ptrdiff_t>(before), needs_.end());
  return more == 0;
}

// A delete resets the version. Hides one before the earliest cover that fits the observed version, which
// minimizes the hidden writes after it.
bool Walk::ExplainDelete(std::int32_t version) {
  const Cover* best = nullptr;
  for (const Cover& cover : covers_) {
    const std::int32_t more = version - (version_ - cover.version);
    if (more < 0 || cover.value == kNoText || cover.most < more + 1) continue;
    best = &cover;
    break;
  }
  if (best == nullptr) return false;
  NeedDelete(best->place, best->value, /*seen=*/false);
  NeedAny(best->place, version - (version_ - best->version), kNoText);
  return true;
}

// The first position before which a write at `revision` can be hidden. Returns nullopt if an operation
// between there and `until` contradicts its `value`.
std::optional<std::size_t> Walk::PlaceAfter(std::int64_t revision, std::size_t until, TextId value) const {
  std::size_t place = until;
  while (place > first_ && operations_[place - 1].known && operations_[place - 1].revision >= revision) {
    --place;
    if (!StepOf(operations_[place]).Allows(value)) return std::nullopt;
  }
  return place;
}

// No acknowledged write explains the get, so a write of unknown outcome must.
Walk::Next Walk::SeeHiddenWrite(std::size_t place, const KeyOperation& get) {
  const std::optional<std::size_t> before = PlaceAfter(get.mod_revision, place, get.value);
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
    // It was deleted right before.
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
  first_ = place;
  teller_ = place;
  covers_.clear();
  return Next::kGoOn;
}

// The key is unexpectedly absent, so a delete of unknown outcome took effect.
Walk::Next Walk::SeeNothing(std::size_t place) {
  const std::int64_t revision = operations_[place].revision;
  const std::optional<std::size_t> before = PlaceAfter(revision, place, kNoText);
  if (!before.has_value() || revision == seen_) return Next::kUnclear;
  NeedDelete(*before, value_, /*seen=*/true);
  value_ = kNoText;
  version_ = 0;
  seen_ = revision;
  first_ = place;
  teller_ = place;
  covers_.clear();
  return Next::kGoOn;
}

// A CAS failed although the model holds its expected value. Later operations may reveal the actual one.
Walk::Next Walk::SeeAnother(std::size_t place) {
  const KeyOperation& swap = operations_[place];
  std::size_t later = place + 1;
  while (later < operations_.size() && operations_[later].call == KeyCall::kCas &&
         !operations_[later].applied) {
    ++later;
  }
  if (later < operations_.size() && operations_[later].call == KeyCall::kGet) {
    const KeyOperation& get = operations_[later];
    if (get.value == kNoText) return SeeNothing(place);
    const bool between = get.mod_revision > seen_ && get.mod_revision <= swap.revision;
    if (!between || get.value == swap.from || get.version == KeyOperation::kNotTold) return Next::kUnclear;
    const Next next = SeeHiddenWrite(place, get);
    seen_ = swap.revision;
    return next;
  }
  if (later != place + 1 || swap.revision == reached_) return Next::kUnclear;
  if (later < operations_.size() && operations_[later].call == KeyCall::kCas) {
    const TextId found = operations_[later].from;
    if (found == value_ || found == kNoText) return Next::kUnclear;
    const std::vector<TextId> chain = hidden_.ChainTo(found, value_);
    const auto length = static_cast<std::int32_t>(chain.size());
    if (length > swap.revision - reached_) return Next::kUnclear;
    Need(place, chain, value_);
    value_ = found;
    version_ += length;
  } else {
    NeedAny(place, 1, value_, swap.from);
    value_ = kOtherText;
    ++version_;
  }
  changed_ = seen_ = swap.revision;
  first_ = place + 1;
  teller_ = place;
  return Next::kGoOn;
}

Walk::Next Walk::Contradict(std::string story, std::size_t place) {
  ruling_ = {.answer = Answer::kIllegal, .story = std::move(story), .operations = {}};
  if (teller_.has_value()) ruling_.operations.push_back(*teller_);
  ruling_.operations.push_back(place);
  return Next::kContradiction;
}

RevisionRuling Walk::ServeNeeds() {
  if (needs_.empty()) return {};
  const HiddenWrites::Result result = hidden_.Serve(std::move(needs_));
  if (result.outcome == HiddenWrites::Outcome::kServed) return {};
  if (result.outcome == HiddenWrites::Outcome::kUnclear) return {.answer = Answer::kUndecided};
  const KeyOperation& operation = operations_[result.need.place];
  const std::string value = Name(result.need.value);
  RevisionRuling ruling{.answer = Answer::kIllegal};
  ruling.story = fmt::format("before {} there must have been {}, and nobody can have {} by then",
                             Describe(operation, texts_), value,
                             result.need.value == kNoText ? "deleted the key" : "written " + value);
  // The witness includes the last acknowledged write.
  for (std::size_t place = result.need.place; place-- > 0;) {
    if (operations_[place].known && Writes(operations_[place])) {
      ruling.operations.push_back(place);
      break;
    }
  }
  ruling.operations.push_back(result.need.place);
  return ruling;
}

}  // namespace

RevisionRuling WalkByRevision(std::span<const KeyOperation> operations, const Texts& texts) {
  return Walk(operations, texts).Run();
}

}  // namespace cairn::jepsen
