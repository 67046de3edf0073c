#include "kv/api/backend/response_gate.h"

#include <utility>

namespace cairn::kv::api {

void ResponseGate::Close() {
  const absl::MutexLock lock(&mu_);
  closed_.store(true, std::memory_order_relaxed);
}

bool ResponseGate::Hold(HeldCall& call) {
  const absl::MutexLock lock(&mu_);
  if (!closed()) return false;
  held_.push_back(&call);
  return true;
}

std::vector<HeldCall*> ResponseGate::Take() {
  const absl::MutexLock lock(&mu_);
  return std::exchange(held_, {});
}

std::vector<HeldCall*> ResponseGate::Open() {
  const absl::MutexLock lock(&mu_);
  closed_.store(false, std::memory_order_relaxed);
  return std::exchange(held_, {});
}

}  // namespace cairn::kv::api
