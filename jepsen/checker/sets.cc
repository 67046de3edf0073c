#include "jepsen/checker/sets.h"

#include <absl/container/flat_hash_map.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "jepsen/checker/time_order.h"

namespace cairn::jepsen {
namespace {

constexpr std::int64_t kBefore = -1;  // A time before all others.

struct SetElement {
  const SetOperation* add = nullptr;
  // Earliest completion of its add or of a read that contains it. Reads invoked later must contain it.
  std::int64_t known = kNever;
  const SetOperation* known_by = nullptr;
  // Latest completion of a read that contains it; kBefore if none.
  std::int64_t last_seen = kBefore;
};

struct Read {
  const SetOperation* operation = nullptr;
  std::vector<std::uint32_t> elements = {};  // Sorted, each once.
};

// Checks the operations on one set.
class SetChecker {
 public:
  SetChecker(std::span<const SetOperation* const> operations, Analysis& analysis)
      : operations_(operations), analysis_(analysis) {}

  // Returns the number of elements added after the last read.
  std::int64_t Check() {
    for (const SetOperation* operation : operations_) {
      if (!operation->is_read) OnAdd(*operation);
    }
    for (const SetOperation* operation : operations_) {
      if (operation->is_read && operation->call.ok()) OnRead(*operation);
    }
    const std::int64_t before = AnomalyCount();
    FindMissing();
    // Reads can be ordered by size only if none misses an element.
    if (AnomalyCount() == before) FindOrder();
    return CountNeverRead();
  }

 private:
  std::int64_t AnomalyCount() const {
    std::int64_t all = 0;
    for (const auto& [rule, count] : analysis_.counts()) all += count;
    return all;
  }

  void OnAdd(const SetOperation& add) {
    const auto number = static_cast<std::uint32_t>(elements_.size());
    if (const auto [at, is_new] = numbers_.try_emplace(add.element, number); !is_new) {
      analysis_.Add("repeated add",
                    fmt::format("{} is added to {} twice, so its writer is ambiguous", add.element, add.set),
                    {elements_[at->second].add, &add});
      return;
    }
    elements_.push_back({.add = &add, .known = add.call.latest(), .known_by = &add});
  }

  void OnRead(const SetOperation& operation) {
    Read read{.operation = &operation};
    for (const std::int64_t value : operation.elements) {
      const auto number = numbers_.find(value);
      if (number == numbers_.end()) {
        analysis_.Add("unknown element",
                      fmt::format("{} read {} in {}, which nobody added", Describe(operation.call), value,
                                  operation.set),
                      {&operation});
        continue;
      }
      SetElement& element = elements_[number->second];
      if (element.add->call.outcome == CallOutcome::kFail) {
        analysis_.Add(
            "refused element",
            fmt::format("{} read {} in {}, whose add had been refused ({})", Describe(operation.call), value,
                        operation.set, Describe(element.add->call)),
            {element.add, &operation});
      }
      if (operation.call.end < element.known) {
        element.known = operation.call.end;
        element.known_by = &operation;
      }
      element.last_seen = std::max(element.last_seen, operation.call.end);
      read.elements.push_back(number->second);
    }
    std::sort(read.elements.begin(), read.elements.end());
    const auto twice = std::adjacent_find(read.elements.begin(), read.elements.end());
    if (twice != read.elements.end()) {
      analysis_.Add("duplicate element",
                    fmt::format("{} read {} twice in {}", Describe(operation.call),
                                elements_[*twice].add->element, operation.set),
                    {&operation});
      read.elements.erase(std::unique(read.elements.begin(), read.elements.end()), read.elements.end());
    }
    reads_.push_back(std::move(read));
  }

  // A read must contain every element known at its invocation. Comparing counts avoids a scan per read.
  void FindMissing() {
    std::vector<std::int64_t> known;
    for (const SetElement& element : elements_) known.push_back(element.known);
    std::sort(known.begin(), known.end());
    for (const Read& read : reads_) {
      const std::int64_t start = read.operation->call.start;
      const auto must = std::lower_bound(known.begin(), known.end(), start) - known.begin();
      const auto has = std::count_if(read.elements.begin(), read.elements.end(),
                                     [&](std::uint32_t number) { return elements_[number].known < start; });
      if (has < must) ReportMissing(read);
    }
  }

  void ReportMissing(const Read& read) {
    const Call& call = read.operation->call;
    for (std::uint32_t number = 0; number < elements_.size(); ++number) {
      const SetElement& element = elements_[number];
      if (element.known >= call.start ||
          std::binary_search(read.elements.begin(), read.elements.end(), number)) {
        continue;
      }
      const bool again = element.last_seen > call.start;
      analysis_.Add(
          again ? "stale read" : "lost element",
          fmt::format("{} was in {} at {} ({} by {}); {} did not find it{}", element.add->element,
                      read.operation->set, Seconds(element.known),
                      element.known_by->is_read ? "read" : "added", Describe(element.known_by->call),
                      Describe(call), again ? ", and later reads have it again" : ", nor did anybody later"),
          {element.add, element.known_by, read.operation});
    }
  }

  // Sets only grow, so reads are ordered by size, and each add lies between the last read without its element
  // and the first with it. Checks that order against real time.
  void FindOrder() {
    std::sort(reads_.begin(), reads_.end(),
              [](const Read& a, const Read& b) { return a.elements.size() < b.elements.size(); });
    std::vector<OrderedOperation> ordered;
    std::vector<std::int64_t> position(elements_.size(), kNever);
    for (std::size_t i = 0; i < reads_.size(); ++i) {
      const Read& read = reads_[i];
      if (i > 0 && !std::includes(read.elements.begin(), read.elements.end(), reads_[i - 1].elements.begin(),
                                  reads_[i - 1].elements.end())) {
        analysis_.Add("order",
                      fmt::format("two reads of {} each have an element that the other one misses: {} and {}",
                                  read.operation->set, Describe(reads_[i - 1].operation->call),
                                  Describe(read.operation->call)),
                      {reads_[i - 1].operation, read.operation});
        return;
      }
      const auto size = static_cast<std::int64_t>(read.elements.size());
      for (const std::uint32_t number : read.elements)
        position[number] = std::min(position[number], 2 * size);
      ordered.push_back(AtPosition(*read.operation, 2 * size + 1));
    }
    for (std::size_t number = 0; number < elements_.size(); ++number) {
      // An unobserved add comes last or, if its outcome is unknown, never.
      if (position[number] != kNever || elements_[number].add->call.ok()) {
        ordered.push_back(AtPosition(*elements_[number].add, position[number]));
      }
    }
    for (const auto& [first, second] : FindRealTimeViolations(std::move(ordered))) {
      const SetOperation& earlier = *operations_[first];
      const SetOperation& later = *operations_[second];
      analysis_.Add(
          "order",
          fmt::format("by what was read of {}, {} ({}) came before {} ({}), which had ended before",
                      earlier.set, Name(earlier), Describe(earlier.call), Name(later), Describe(later.call)),
          {&earlier, &later});
    }
  }

  static std::string Name(const SetOperation& operation) {
    return operation.is_read ? fmt::format("a read of {} elements", operation.elements.size())
                             : fmt::format("the add of {}", operation.element);
  }

  OrderedOperation AtPosition(const SetOperation& operation, std::int64_t position) const {
    return {position, operation.call.start, operation.call.latest(), Number(operation)};
  }
  std::size_t Number(const SetOperation& operation) const {
    return static_cast<std::size_t>(std::lower_bound(operations_.begin(), operations_.end(), &operation) -
                                    operations_.begin());
  }

  std::int64_t CountNeverRead() const {
    std::int64_t last_start = kBefore;
    for (const Read& read : reads_) last_start = std::max(last_start, read.operation->call.start);
    return std::count_if(elements_.begin(), elements_.end(), [&](const SetElement& element) {
      return element.add->call.ok() && element.last_seen == kBefore && element.known >= last_start;
    });
  }

  const std::span<const SetOperation* const> operations_;  // Sorted by address.
  Analysis& analysis_;
  absl::flat_hash_map<std::int64_t, std::uint32_t> numbers_;
  std::vector<SetElement> elements_;
  std::vector<Read> reads_;
};

}  // namespace

Analysis CheckSets(std::span<const SetOperation> history) {
  std::map<std::string_view, std::vector<const SetOperation*>> sets;
  for (const SetOperation& operation : history) sets[operation.set].push_back(&operation);
  Analysis analysis;
  std::int64_t never_read = 0;
  for (const auto& [name, operations] : sets) never_read += SetChecker(operations, analysis).Check();
  if (never_read > 0) {
    analysis.Note(
        fmt::format("{} elements were added after the last read of their set and are unchecked", never_read));
  }
  return analysis;
}

}  // namespace cairn::jepsen
