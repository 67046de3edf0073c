#pragma once

#include <absl/status/statusor.h>

#include <span>
#include <string>
#include <vector>

#include "cairn/repair.pb.h"
#include "kv/integrity/damage.h"

namespace cairn::kv::repair {

using Response = absl::StatusOr<v1::RepairResponse>;

// One request, to be sent to all URLs at once. The sender fills in its identity.
struct RepairCall {
  std::vector<std::string> urls = {};  // Empty: the procedure has succeeded.
  v1::RepairRequest request = {};
};

// A sequence of calls. It does no networking, so that the simulator runs the same code as cairnd.
class Procedure {
 public:
  virtual ~Procedure() = default;

  // Takes a response for each URL of the previous call, or none at the start. An error is final.
  virtual absl::StatusOr<RepairCall> Step(std::span<const Response> responses) = 0;
};

}  // namespace cairn::kv::repair
