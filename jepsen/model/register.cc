#include "jepsen/model/register.h"

#include <xxhash.h>

#include <algorithm>
#include <array>

#include "raft/base/assert.h"

namespace cairn::jepsen {

RegisterStep StepOf(const KeyOperation& operation) {
  using Guard = RegisterStep::Guard;
  const bool rejected = operation.known && !operation.applied;
  switch (operation.call) {
    case KeyCall::kGet:
      return {.guard = Guard::kEquals, .expected = operation.value};
    case KeyCall::kPut:
      return {.writes = true, .value = operation.value};
    case KeyCall::kCas:
      if (rejected) return {.guard = Guard::kDiffers, .expected = operation.from};
      return {.guard = Guard::kEquals, .writes = true, .expected = operation.from, .value = operation.value};
    case KeyCall::kDelete:
      if (rejected) return {.guard = Guard::kEquals, .expected = kNoText};
      if (operation.known) return {.guard = Guard::kDiffers, .writes = true, .expected = kNoText};
      return {.writes = true};  // A blind write of kNoText, whether or not the key exists.
    case KeyCall::kAppend:
      break;
  }
  CAIRN_ASSERT(false, "a register cannot append");
  return {};
}

std::optional<VersionedRegister> VersionedRegister::After(const KeyOperation& operation) const {
  const RegisterStep step = StepOf(operation);
  if (!step.Allows(value)) return std::nullopt;
  return step.writes ? AfterWrite(operation) : AfterRead(operation);
}

std::optional<VersionedRegister> VersionedRegister::AfterWrite(const KeyOperation& operation) const {
  if (operation.revision != 0 && operation.revision <= revision) return std::nullopt;
  // Deleting an absent key is a no-op. The guard has already rejected a delete that reported a key.
  if (operation.call == KeyCall::kDelete && value == kNoText) return *this;
  VersionedRegister next = *this;
  if (operation.call == KeyCall::kDelete) {
    next.value = kNoText;
    next.version = 0;
    next.mod_revision = kUnknownRevision;
    next.above = 0;
  } else {
    next.value = operation.value;
    next.version = version + 1;
    if (operation.version != KeyOperation::kNotReported && operation.version != next.version)
      return std::nullopt;
    next.mod_revision = operation.revision;
    next.above = operation.revision == 0 ? revision : 0;
  }
  next.at_most = 0;
  next.revision = operation.revision == 0 ? revision + 1 : operation.revision;
  return next;
}

std::optional<VersionedRegister> VersionedRegister::AfterRead(const KeyOperation& operation) const {
  if (operation.revision != 0 && operation.revision < revision) return std::nullopt;
  if (operation.version != KeyOperation::kNotReported && operation.version != version) return std::nullopt;
  VersionedRegister next = *this;
  if (operation.mod_revision != 0) {
    if (mod_revision != kUnknownRevision && mod_revision != operation.mod_revision) return std::nullopt;
    if (mod_revision == kUnknownRevision && operation.mod_revision <= above) return std::nullopt;
    if (at_most != 0 && operation.mod_revision > at_most) return std::nullopt;
    if (operation.revision != 0 && operation.mod_revision > operation.revision) return std::nullopt;
    next.mod_revision = operation.mod_revision;
    next.above = 0;
    next.at_most = 0;
  } else if (mod_revision == kUnknownRevision && value != kNoText && at_most == 0) {
    next.at_most = operation.revision;
  }
  next.revision = std::max({revision, operation.revision, operation.mod_revision});
  return next;
}

std::uint64_t VersionedRegister::Hash() const {
  const std::array<std::int64_t, 6> words = {value, version, mod_revision, above, at_most, revision};
  return XXH3_64bits(words.data(), sizeof(words));
}

}  // namespace cairn::jepsen
