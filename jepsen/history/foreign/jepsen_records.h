#pragma once

#include <absl/status/status.h>

#include <set>
#include <string>

#include "jepsen/history/foreign/jepsen_calls.h"
#include "jepsen/history/foreign/jepsen_shape.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Makes a history of one of our workloads (jepsen/README.md) out of calls on sets, or of transactions.
class JepsenRecords {
 public:
  explicit JepsenRecords(JepsenModel model);

  // Refused: what such a call cannot say.
  absl::Status Add(const JepsenCall& call);

  History Finish() &&;

 private:
  absl::Status AddTransaction(const JepsenCall& call, nlohmann::json& fields);

  const JepsenModel model_;
  History history_;
  std::set<std::string> registers_;  // That begin with 0.
};

}  // namespace cairn::jepsen
