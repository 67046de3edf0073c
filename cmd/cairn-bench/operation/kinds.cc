#include "cmd/cairn-bench/operation/kinds.h"

#include <algorithm>
#include <array>

#include "raft/base/assert.h"

namespace cairn::bench {
namespace {

constexpr std::array kKinds = {
    OperationKind{"put", "write keys", MakePut},
    OperationKind{"get", "read keys, one at a time", MakeGet},
    OperationKind{"range", "read --range-size consecutive keys", MakeRange},
    OperationKind{"txn", "write keys, each in a transaction", MakeTxn},
    OperationKind{"mixed", "read and write keys in a random mix", MakeMixed},
    OperationKind{"watch",
                  "write keys and wait for the event: from the start of the put until a watcher receives it",
                  MakeWatch},
    OperationKind{"grant", "grant leases", MakeGrant},
    OperationKind{"keep-alive", "keep leases alive, one for each client, on a stream each", MakeKeepAlive},
    OperationKind{"kubernetes",
                  "serve a Kubernetes mix: compare-and-put, gets, paged lists, watches and leases",
                  MakeKubernetes},
};

}  // namespace

std::span<const OperationKind> OperationKinds() { return kKinds; }

const OperationKind& FindOperationKind(std::string_view name) {
  const auto* const kind = std::ranges::find(kKinds, name, &OperationKind::name);
  CAIRN_ASSERT(kind != kKinds.end(), "there is no operation {}", name);
  return *kind;
}

}  // namespace cairn::bench
