#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {

// One step of a transaction: appends an element to a key's list, or reads the list.
struct ListOp {
  enum class Kind : std::uint8_t { kAppend, kRead };

  Kind kind = Kind::kRead;
  std::string key;
  std::int64_t element = 0;             // For an append; unique per key.
  std::vector<std::int64_t> list = {};  // The result of a completed read.
};

struct ListTransaction {
  Call call;
  std::vector<ListOp> ops;
};

// Checks strict serializability in the manner of Elle (Kingsbury and Alvaro, 2020). A list reveals the order
// of its appends, which yields a dependency graph that must be acyclic.
//
// Rules: G0, G1a (aborted read), G1b (intermediate read), G1c, G-single, G2 and the "-realtime" variants of
// the cycles. The inference also relies on "internal", "incompatible order", "duplicate element", "unknown
// element" and "revision".
Analysis CheckListAppend(std::span<const ListTransaction> history);

}  // namespace cairn::jepsen
