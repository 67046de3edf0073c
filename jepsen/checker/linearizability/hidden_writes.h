#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// Finds among the writes of unknown outcome those that must have taken effect, since somebody saw what they
// did.
//
// Such a write may take effect at any time after its start. So whoever can serve a need can serve each later
// one, and taking care of the needs in their order finds a solution if there is one; but for swaps, which
// also need a value before them. Where these could matter, the answer is kUnclear.
class HiddenWrites {
 public:
  // Writes that must have taken effect right before the known operation at `place`.
  struct Need {
    std::size_t place = 0;
    TextId value = kNoText;   // What was written; kNoText: the key was deleted.
    TextId before = kNoText;  // What was there until then. kOtherText: that is not known.
    std::uint32_t any = 0;    // If not 0: so many writes of whatever value instead, but for `except`.
    TextId except = kNoText;
    bool seen = false;  // Somebody saw just this. If not, something else may explain the same.
  };

  enum class Outcome { kServed, kUnclear, kImpossible };
  struct Result {
    Outcome outcome = Outcome::kServed;
    Need need = {};  // If impossible: the one that was seen, and that nobody can serve.
  };

  // `operations`: on one key, in the order in which the known ones took effect.
  explicit HiddenWrites(std::span<const KeyOperation> operations);

  // How a value can have come about behind `held`: the values that were written, each by a swap of the one
  // before. More than the value itself only where nothing but such a swap can have written it.
  std::vector<TextId> ChainTo(TextId value, TextId held) const;

  // Several needs at one place are served in the order in which they are given.
  Result Serve(std::vector<Need> needs);

 private:
  // The places in writes_ of those that write the value: from, to.
  std::pair<std::size_t, std::size_t> WritersOf(TextId value) const;
  Outcome ServeValue(const Need& need);
  bool ServeAny(const Need& need);
  bool CanServe(std::size_t which, const Need& need, TextId before) const;

  std::span<const KeyOperation> operations_;
  std::vector<Nanoseconds> latest_;  // By place: by when what comes before it must have started.
  std::vector<std::size_t> writes_;  // Of unknown outcome, by value and start.
  std::vector<bool> used_;           // The same.
};

}  // namespace cairn::jepsen
