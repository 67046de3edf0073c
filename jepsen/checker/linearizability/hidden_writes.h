#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// Assigns writes of unknown outcome to observed effects that no acknowledged write explains.
//
// Such a write may take effect at any time after its invocation, so if it can serve one need it can serve any
// later one, and a greedy assignment in order is complete. The exception is CAS, which also depends on the
// prior value; where that could matter, the outcome is kUnclear.
class HiddenWrites {
 public:
  // Writes that must have taken effect just before the completed operation at `position`.
  struct Need {
    std::size_t position = 0;
    TextId value = kNoText;   // The written value; kNoText for a delete.
    TextId before = kNoText;  // The prior value; kOtherText if unknown.
    std::uint32_t any_value_count =
        0;  // If nonzero: this many writes of any value but `except`, instead of `value`.
    TextId except = kNoText;
    bool seen = false;  // Directly observed. Otherwise another explanation may exist.
  };

  enum class Outcome { kServed, kUnclear, kImpossible };
  struct Result {
    Outcome outcome = Outcome::kServed;
    Need need = {};  // For kImpossible: the observed need that no write can serve.
  };

  // `operations` are on one key, with the completed ones in linearization order.
  explicit HiddenWrites(std::span<const KeyOperation> operations);

  // The chain of values from `held` (exclusive) to `value`, each written by a CAS on the previous one. It
  // is traced back from `value` only while a CAS is the sole possible writer.
  std::vector<TextId> ChainTo(TextId value, TextId held) const;

  // Needs at the same position are served in the given order.
  Result Serve(std::vector<Need> needs);

 private:
  // The half-open range of writes_ that write `value`.
  std::pair<std::size_t, std::size_t> WritersOf(TextId value) const;
  Outcome ServeValue(const Need& need);
  bool ServeAny(const Need& need);
  bool CanServe(std::size_t which, const Need& need, TextId before) const;

  std::span<const KeyOperation> operations_;
  std::vector<Nanoseconds> latest_;  // By position: the latest invocation time of a write ordered before it.
  std::vector<std::size_t> writes_;  // Writes of unknown outcome, by value and invocation time.
  std::vector<bool> used_;           // Parallel to writes_.
};

}  // namespace cairn::jepsen
