#pragma once

#include <cstdint>
#include <optional>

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

// The model of an etcd key: value, version and mod revision, all of which must match the responses. After a
// write of unknown outcome, the mod revision is unknown until a get reports it.
struct VersionedRegister {
  static constexpr std::int64_t kUnknownRevision = 0;

  TextId value = kNoText;
  std::int32_t version = 0;
  std::int64_t mod_revision = kUnknownRevision;
  // Bounds of an unknown mod_revision: (above, at_most]. at_most is 0 if unbounded.
  std::int64_t above = 0;
  std::int64_t at_most = 0;
  std::int64_t revision = 0;  // The highest known store revision.

  // The state after `operation`, or nullopt if its response is impossible in this state.
  std::optional<VersionedRegister> After(const KeyOperation& operation) const;

  std::uint64_t Hash() const;

 private:
  std::optional<VersionedRegister> AfterWrite(const KeyOperation& operation) const;
  std::optional<VersionedRegister> AfterRead(const KeyOperation& operation) const;
};

}  // namespace cairn::jepsen
