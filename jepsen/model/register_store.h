#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// A read or write of one register within a transaction.
struct RegisterAccess {
  bool writes = false;
  std::uint32_t key = 0;   // The number of the register.
  TextId value = kNoText;  // Written or read; kNoText if empty.
  bool completed = true;   // False if a read's result is unknown.
};

// The accesses of a transaction, in order.
using RegisterAccesses = std::vector<RegisterAccess>;

// The model of transactional registers, for ModelSearch. An operation's `value` indexes `transactions`.
class RegisterStore {
 public:
  // All states of a search share `transactions`.
  RegisterStore(std::shared_ptr<const std::vector<RegisterAccesses>> transactions, std::size_t registers)
      : transactions_(std::move(transactions)), held_(registers, kNoText) {}

  std::optional<RegisterStore> After(const KeyOperation& operation) const;
  std::uint64_t Hash() const { return hash_; }

 private:
  std::shared_ptr<const std::vector<RegisterAccesses>> transactions_;
  std::vector<TextId> held_;  // By register.
  std::uint64_t hash_ = 0;    // XOR of per-register hashes, updated incrementally.
};

}  // namespace cairn::jepsen
