#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {

// The observed state of an account.
struct Balance {
  std::int64_t account = 0;
  std::int64_t amount = 0;
  std::int64_t transfer = 0;  // The transfer that changed it last; 0 if none.
  std::int64_t revision = 0;  // The revision of that change.
};

// An operation of the bank workload: opens the accounts, transfers between two, or reads some atomically.
struct BankOperation {
  enum class Kind : std::uint8_t { kOpen, kTransfer, kRead };

  Call call;
  Kind kind = Kind::kRead;
  std::int64_t transfer = 0;  // Unique number. This and the next three fields are for transfers only.
  std::int64_t from = 0;
  std::int64_t to = 0;
  std::int64_t amount = 0;
  // A transfer has both accounts before the change; an open has the initial balances.
  std::vector<Balance> seen = {};
};

// Checks strict serializability. Each account records its last transfer and revision, so the version order is
// known, and lost updates, read skew and stale reads appear as cycles (G0 to G2, as in list_append.h).
//
// Other rules: "total" (the sum changed), "below zero", "balance" (the change differs from the transfer),
// "G1a" (a failed transfer is visible), "unknown transfer", "revision".
Analysis CheckBank(std::span<const BankOperation> history);

}  // namespace cairn::jepsen
