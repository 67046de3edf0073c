#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Whether a history satisfies a model, like :valid? in Jepsen.
enum class Validity : std::uint8_t {
  kValid,
  kInvalid,
  kUndecided,  // Time or memory ran out.
};

// The result of one checker on a history.
struct HistoryVerdict {
  std::string check = {};  // The guarantee, such as "linearizable".
  Validity validity = Validity::kValid;
  std::string reason = {};  // Human-readable summary. For a valid history, any tolerated bugs.

  // The witness: the smallest invalid subhistory found. Empty for a valid history.
  std::string explanation = {};  // May be empty.
  std::vector<Operation> operations = {};
  std::vector<std::size_t> blame = {};  // Indexes in `operations` of those that conflict.
};

}  // namespace cairn::jepsen
