#include "cmd/cairn-bench/operation/kinds.h"

#include <algorithm>
#include <array>

#include "raft/base/assert.h"

namespace cairn::bench {
namespace {

constexpr std::array kKinds = {
    Kind{"put", "write keys", MakePut},
    Kind{"get", "read keys, one at a time", MakeGet},
    Kind{"range", "read --range-size consecutive keys", MakeRange},
    Kind{"txn", "write keys, each in a transaction", MakeTxn},
    Kind{"mixed", "read and write keys in a random mix", MakeMixed},
    Kind{"watch", "write keys and wait for the event: from the start of the put until a watcher receives it",
         MakeWatch},
    Kind{"grant", "grant leases", MakeGrant},
    Kind{"keep-alive", "keep leases alive, one for each client, on a stream each", MakeKeepAlive},
    Kind{"kubernetes", "serve a Kubernetes mix: compare-and-put, gets, paged lists, watches and leases",
         MakeKubernetes},
};

}  // namespace

std::span<const Kind> Kinds() { return kKinds; }

const Kind& KindOf(std::string_view name) {
  const auto* const kind = std::ranges::find(kKinds, name, &Kind::name);
  CAIRN_ASSERT(kind != kKinds.end(), "there is no operation {}", name);
  return *kind;
}

}  // namespace cairn::bench
