#pragma once

#include <absl/status/status.h>

#include "jepsen/history/foreign/jepsen_calls.h"
#include "jepsen/history/foreign/jepsen_shape.h"
#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// Whether calls of this model are each about one key.
bool IsOfKeys(JepsenModel model);

// An empty history, with what each key begins with. REQUIRES: IsOfKeys(model).
KeyHistory KeyHistoryOf(JepsenModel model);

// Adds what the call says of its key, if it says anything.
absl::Status Add(const JepsenCall& call, JepsenModel model, KeyHistory& history);

}  // namespace cairn::jepsen
