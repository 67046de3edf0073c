#pragma once

#include <absl/status/statusor.h>

#include "kv/store/key_budget.h"
#include "kv/store/view.h"
#include "proto/etcd/rpc_fwd.h"

namespace cairn::kv {

// Whether all comparisons of the transaction, excluding nested ones, hold at `at`. True if there are none.
// Returns errors::WouldBlock() if the budget is exhausted.
absl::StatusOr<bool> ComparesHold(const View& view, const etcdserverpb::TxnRequest& request, RevisionId at,
                                  KeyBudget& budget);

}  // namespace cairn::kv
