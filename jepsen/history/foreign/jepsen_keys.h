#pragma once

#include <absl/status/status.h>

#include "jepsen/history/foreign/jepsen_calls.h"
#include "jepsen/history/foreign/jepsen_shape.h"
#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// Whether each call of the model accesses one key, so that it converts to a KeyOperation.
bool IsSingleKeyModel(JepsenModel model);

// An empty history with the model's initial value. REQUIRES: IsSingleKeyModel(model).
KeyHistory KeyHistoryOf(JepsenModel model);

// Converts and appends the call, unless it cannot affect the check.
absl::Status Add(const JepsenCall& call, JepsenModel model, KeyHistory& history);

}  // namespace cairn::jepsen
