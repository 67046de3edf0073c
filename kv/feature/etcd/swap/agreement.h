#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "cairn/conversion.pb.h"

namespace cairn::kv::etcd::swap {

using Ballot = std::pair<std::uint64_t, std::uint64_t>;  // Round and proposer.
using State = v1::ConversionState;

inline Ballot PromisedBy(const State& state) {
  return {state.promised().round(), state.promised().proposer()};
}
inline Ballot BallotOf(const v1::StoreOrigin& origin) {
  return {origin.ballot().round(), origin.ballot().proposer()};
}
inline void SetPromised(const Ballot& ballot, State& state) {
  state.mutable_promised()->set_round(ballot.first);
  state.mutable_promised()->set_proposer(ballot.second);
}

// Whether the members that count are a majority of each set of voters.
bool IsQuorum(const v1::StoreOrigin& origin, absl::FunctionRef<bool(std::uint64_t)> counts);

// Whether a member may replace its store with one of this origin.
bool MayAccept(const State& own, const v1::StoreOrigin& origin);

// Single-decree Paxos whose value is a converted store (docs/internals/migration.md). It does no
// I/O. The caller makes each action durable before it shows the new state to peers. One thread.
class Agreement {
 public:
  struct Action {
    enum class Kind : std::uint8_t {
      kWait,
      kPromise,  // Promise `ballot`.
      kPropose,  // Accept the own store at the promised ballot. If there is none, Comparison picks one.
      kCopy,     // Copy the store of `member`, and accept it if MayAccept().
      kCommit,   // The own store is chosen.
    };
    Kind kind = Kind::kWait;
    Ballot ballot = {};
    std::uint64_t member = 0;
  };

  // `present` has the states of the peers that respond. They may be outdated.
  Action Next(const State& own, std::vector<State> present);

 private:
  // By member. Remembered, because a member no longer reports it once it has committed.
  std::map<std::uint64_t, Ballot> accepted_;
};

}  // namespace cairn::kv::etcd::swap
