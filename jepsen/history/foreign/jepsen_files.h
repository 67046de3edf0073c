#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <variant>

#include "jepsen/history/foreign/jepsen_shape.h"
#include "jepsen/history/form.h"
#include "jepsen/history/key_history.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Operations that are each about one key, or one of our other workloads.
using JepsenHistory = std::variant<KeyHistory, History>;

// Reads a log or EDN of Jepsen's (jepsen_events.h). `model` says what was tested, where the calls alone would
// be taken for something else: registers in a log are those of etcd, and begin with nothing.
absl::StatusOr<JepsenHistory> ReadJepsen(const std::string& path, Form form,
                                         std::optional<JepsenModel> model);

}  // namespace cairn::jepsen
