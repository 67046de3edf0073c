#pragma once

#include <functional>
#include <string>
#include <vector>

#include "kv/model/command.h"
#include "raft/core/entry.h"

namespace cairn::kv {

struct AppliedLogin {
  raft::EntryId entry;
  std::string secret_digest;
  Principal principal;
  std::string ended_digest = {};  // Set for a logout.
  bool skipped = false;           // Alone: a snapshot replaces entries, among which there may be logouts.
};
// Called by the applier, before the login's response is sent. Must not block.
using LoginListener = std::function<void(AppliedLogin)>;

// The local side effects of a batch's auth commands, performed once the batch is visible.
struct AuthEffects {
  std::vector<AppliedLogin> logins;
  bool access_restricted = false;  // Forces a flush, so that a crash does not undo it.
};

}  // namespace cairn::kv
