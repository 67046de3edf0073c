#include "kv/feature/etcd/swap/agreement.h"

#include <algorithm>
#include <tuple>

namespace cairn::kv::etcd::swap {
namespace {

// An accepted store may have been chosen, so it outranks every log.
auto Rank(const State& state) {
  return std::tuple(BallotOf(state.origin()), state.origin().last_term(), state.origin().last_index());
}

// Whether a quorum of `states` has nothing that `proposer` lacks.
bool CanPropose(const State& proposer, const std::vector<State>& states) {
  return IsQuorum(proposer.origin(), [&](std::uint64_t id) {
    return std::ranges::any_of(
        states, [&](const State& state) { return state.member() == id && Rank(state) <= Rank(proposer); });
  });
}

bool CanSucceed(const Ballot& ballot, const std::vector<State>& states) {
  return ballot != Ballot() && std::ranges::any_of(states, [&](const State& state) {
           return BallotOf(state.origin()) == ballot ||
                  (state.member() == ballot.second && CanPropose(state, states));
         });
}

bool IsBestProposer(const State& own, const std::vector<State>& states) {
  return CanPropose(own, states) && std::ranges::none_of(states, [&](const State& other) {
           return std::pair(Rank(other), other.member()) > std::pair(Rank(own), own.member()) &&
                  CanPropose(other, states);
         });
}

}  // namespace

bool IsQuorum(const v1::StoreOrigin& origin, absl::FunctionRef<bool(std::uint64_t)> counts) {
  return !origin.quorum().empty() &&
         std::all_of(origin.quorum().begin(), origin.quorum().end(), [&](const auto& voters) {
           return 2 * std::count_if(voters.ids().begin(), voters.ids().end(), counts) > voters.ids_size();
         });
}

bool MayAccept(const State& own, const v1::StoreOrigin& origin) {
  return BallotOf(origin) >= PromisedBy(own) && BallotOf(origin) > BallotOf(own.origin());
}

// Decides the next step of the Paxos that chooses one converted store (docs/internals/migration.md). Members
// that started on different stores would differ from the first entry on, so a member commits only what a
// quorum has accepted under one ballot. Every later proposer then meets that store, and must propose it
// again.
//
// A member promises the highest ballot before it copies a store, so that it never accepts below a promise
// that another has relied on. It begins a ballot only if the highest one cannot succeed among those present,
// and if it is the best proposer. Otherwise members would keep outbidding each other, and each attempt
// converts the whole database.
Agreement::Action Agreement::Next(const State& own, std::vector<State> present) {
  present.push_back(own);
  const Ballot accepted = BallotOf(own.origin());
  Ballot highest;
  for (const State& state : present) {
    accepted_[state.member()] = std::max(accepted_[state.member()], BallotOf(state.origin()));
    highest = std::max({highest, PromisedBy(state), BallotOf(state.origin())});
  }
  if (accepted != Ballot() &&
      IsQuorum(own.origin(), [&](std::uint64_t id) { return accepted_[id] == accepted; }))
    return {.kind = Action::Kind::kCommit};
  if (highest > PromisedBy(own)) return {.kind = Action::Kind::kPromise, .ballot = highest};
  for (const State& state : present) {
    if (MayAccept(own, state.origin())) return {.kind = Action::Kind::kCopy, .member = state.member()};
  }
  if (!CanSucceed(highest, present) && IsBestProposer(own, present))
    return {.kind = Action::Kind::kPromise, .ballot = {highest.first + 1, own.member()}};
  std::erase_if(present, [&](const State& state) { return PromisedBy(state) != highest; });
  if (highest.second == own.member() && accepted != highest && CanPropose(own, present))
    return {.kind = Action::Kind::kPropose};
  return {};
}

}  // namespace cairn::kv::etcd::swap
