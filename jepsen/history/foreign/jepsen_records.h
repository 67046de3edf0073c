#pragma once

#include <absl/status/status.h>

#include <set>
#include <string>

#include "jepsen/history/foreign/jepsen_calls.h"
#include "jepsen/history/foreign/jepsen_shape.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Converts Jepsen's set, queue, bank and transaction calls to a History (docs/formats/history.md).
class JepsenRecords {
 public:
  explicit JepsenRecords(JepsenModel model);

  // Rejects a call that does not fit the model.
  absl::Status Add(const JepsenCall& call);

  History Finish() &&;

 private:
  absl::Status AddTransaction(const JepsenCall& call, nlohmann::json& fields);

  const JepsenModel model_;
  History history_;
  std::set<std::string> registers_;  // Initialized to 0 under kCasRegisterTxns.
};

}  // namespace cairn::jepsen
