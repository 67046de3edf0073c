#pragma once

#include <cstdint>

#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// An operation on a register, as an optional guard and an optional write.
struct RegisterStep {
  enum class Guard : std::uint8_t { kNone, kEquals, kDiffers };

  Guard guard = Guard::kNone;
  bool writes = false;
  TextId expected = kNoText;  // The guard's operand.
  TextId value = kNoText;     // The value written.

  // Whether the step can take effect while the register holds `held`.
  bool Allows(TextId held) const {
    return guard == Guard::kNone || (guard == Guard::kEquals) == (held == expected);
  }
  bool observes() const { return !writes; }
  // An unconditional write.
  bool blind() const { return writes && guard == Guard::kNone; }

  bool operator==(const RegisterStep&) const = default;
  auto operator<=>(const RegisterStep&) const = default;
};

// REQUIRES: the operation is not an append.
RegisterStep StepOf(const KeyOperation& operation);

}  // namespace cairn::jepsen
