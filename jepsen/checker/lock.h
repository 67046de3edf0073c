#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {

// An operation of the lock workloads.
struct LockOperation {
  enum class Kind : std::uint8_t {
    kAcquire,
    kWrite,    // Read-modify-write of the protected value.
    kRelease,  // Also recorded when the lock was lost.
  };

  Call call;
  Kind kind = Kind::kWrite;
  std::string lock;
  std::int64_t token = 0;  // The holder's fencing token.
  // For a write: the revision of the value that it read. Its own revision is in `call`.
  std::int64_t saw = 0;
  // For a release: the time until which the client considered the lock held.
  std::int64_t held_until = 0;
};

// Checks mutual exclusion. Rules:
// - "duplicate token", "token order": tokens must increase from holder to holder.
// - "two holders": two clients considered the lock held at the same time.
// - "lost update": a write replaced a value that it had not read.
// - "fencing": a write was accepted after one with a higher token.
// `fenced` skips "two holders": a paused client can always overlap its successor, and fencing makes that
// harmless (docs/applications/locks.md).
Analysis CheckLocks(std::span<const LockOperation> history, bool fenced);

}  // namespace cairn::jepsen
