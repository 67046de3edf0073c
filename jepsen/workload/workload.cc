#include "jepsen/workload/workload.h"

#include <utility>

namespace cairn::jepsen {

void Recorder::Write(Operation operation) {
  switch (operation.outcome) {
    case CallOutcome::kOk:
      ++ok_;
      break;
    case CallOutcome::kFail:
      ++failed_;
      break;
    case CallOutcome::kUnknown:
      ++unknown_;
      break;
  }
  if (parent_ == nullptr) {
    writer_.Write(operation);
    return;
  }
  operation.fields["workload"] = workload_;
  parent_->Write(std::move(operation));
}

}  // namespace cairn::jepsen
