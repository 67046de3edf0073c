#include "jepsen/model/register_store.h"

#include <absl/hash/hash.h>

#include <utility>

namespace cairn::jepsen {
namespace {

std::uint64_t HashOf(std::uint32_t key, TextId held) {
  return held == kNoText ? 0 : absl::HashOf(std::pair(key, held));
}

}  // namespace

std::optional<RegisterStore> RegisterStore::After(const KeyOperation& operation) const {
  const RegisterAccesses& accesses = (*transactions_)[operation.value];
  // Most candidates fail, so check the leading reads before copying the state.
  for (const RegisterAccess& access : accesses) {
    if (access.writes) break;
    if (access.completed && held_[access.key] != access.value) return std::nullopt;
  }
  RegisterStore after = *this;
  for (const RegisterAccess& access : accesses) {
    TextId& held = after.held_[access.key];
    if (!access.writes) {
      if (access.completed && held != access.value) return std::nullopt;
      continue;
    }
    after.hash_ ^= HashOf(access.key, held) ^ HashOf(access.key, access.value);
    held = access.value;
  }
  return after;
}

}  // namespace cairn::jepsen
