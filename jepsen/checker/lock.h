#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "jepsen/checker/call.h"
#include "jepsen/checker/judgement.h"

namespace cairn::jepsen {

struct LockOperation {
  enum class Kind : std::uint8_t {
    kAcquire,
    kWrite,    // Reads what the lock protects, and writes something new in its place.
    kRelease,  // Or finds that it was lost.
  };

  Call call;
  Kind kind = Kind::kWrite;
  std::string lock;
  std::int64_t token = 0;  // Of the holder.
  std::int64_t saw =
      0;  // Of a write: the revision of what it replaces, as it had read it. Its own is in `call`.
  // Of a release: until when its holder had reason to believe that the lock was held.
  std::int64_t held_until = 0;
};

// Whether a lock did what one takes it for. Rules:
//   "duplicate token", "token order": tokens grow from holder to holder.
//   "two holders": two believed at the same time that they held it.
//   "lost update": somebody replaced what he had not seen.
//   "fencing": a write was accepted after one with a higher token.
// Who protects his writes by the token (docs/locks.md) can rely on the others even where two believe to hold
// the lock: whoever was asleep at the wrong time believes too much. `fenced` leaves out that rule.
Judgement CheckLocks(std::span<const LockOperation> history, bool fenced);

}  // namespace cairn::jepsen
