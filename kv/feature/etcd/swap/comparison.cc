#include "kv/feature/etcd/swap/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "raft/base/assert.h"
#include "raft/base/join_text.h"

// In `states`, the proposer comes first.
namespace cairn::kv::etcd::swap {
namespace {

using Summary = v1::DataSummary;
using VerdictKind = DataComparison::Verdict::Kind;

// Names need not be unique.
std::set<std::uint64_t> MembersCalled(const State& own, const std::string& name) {
  std::set<std::uint64_t> ids;
  for (const State::Peer& peer : own.peers()) {
    if (name == peer.name() || name == fmt::format("{:x}", peer.id()) ||
        name == fmt::format("{:016x}", peer.id()))
      ids.insert(peer.id());
  }
  return ids;
}

std::string DescribeSummary(const Summary& summary) {
  if (summary.outcome() == Summary::FAILED) return "cannot convert its data: " + summary.failure();
  if (summary.outcome() != Summary::COMPLETE) return "is too far behind to be compared";
  return fmt::format("has {} keys at revision {} with digest {:016x}", summary.keys(), summary.revision(),
                     summary.digest());
}

}  // namespace

bool HasSummaryFor(const State& state, const State& proposer) {
  return state.has_summary() && state.summary().last_term() == proposer.origin().last_term() &&
         state.summary().last_index() == proposer.origin().last_index();
}

const State* ProposerToAnswer(const State& own, const std::vector<State>& present) {
  if (BallotOf(own.origin()) >= PromisedBy(own)) return nullptr;
  const auto found = std::ranges::find_if(present, [&](const State& state) {
    return state.member() == own.promised().proposer() && PromisedBy(state) == PromisedBy(own) &&
           state.compares() && BallotOf(state.origin()) == Ballot() && !HasSummaryFor(own, state);
  });
  return found == present.end() ? nullptr : &*found;
}

std::string NameOfMember(const State& own, std::uint64_t member) {
  for (const State::Peer& peer : own.peers()) {
    if (peer.id() == member && !peer.name().empty()) return fmt::format("{} ({:x})", peer.name(), member);
  }
  return fmt::format("{:x}", member);
}

// Decides whose data survives the swap. etcd's members can differ without knowing it, so the most complete
// log does not prove that the proposer's database is right. All members copy the store that is taken, which
// hides any other for good.
//
// The operator's --trust-etcd-member therefore comes first, because only a person can know that a minority is
// right. Next is a digest that a quorum has. Without either, the members wait, unless no voter can have other
// data: a wait leaves etcd's files usable, and a wrong choice would serve wrong data as current.
DataComparison::Verdict DataComparison::Decide(const State& own, std::vector<State> present) {
  CAIRN_ASSERT(BallotOf(own.origin()) == Ballot(), "an accepted store must be proposed unchanged");
  CAIRN_ASSERT(HasSummaryFor(own, own), "no summary at index {}", own.origin().last_index());
  CAIRN_ASSERT(own.summary().outcome() == Summary::COMPLETE, "the proposer has no digest");
  std::erase_if(present, [&](const State& state) {
    return std::none_of(own.peers().begin(), own.peers().end(),
                        [&](const State::Peer& peer) { return peer.id() == state.member(); });
  });
  present.insert(present.begin(), own);
  for (const State& state : present) {
    if (HasSummaryFor(state, own)) summaries_[state.member()] = state.summary();
  }
  for (const State& state : present) {
    if (!state.trusted().empty()) return ByTrust(state.trusted(), present);
  }
  for (const auto& each : summaries_) {
    const std::uint64_t digest = each.second.digest();
    if (IsQuorum(own.origin(), [&](std::uint64_t id) { return Holds(id, digest); }))
      return Take(digest, present);
  }
  return WithoutQuorum(present);
}

bool DataComparison::Holds(std::uint64_t member, std::uint64_t digest) const {
  const auto found = summaries_.find(member);
  return found != summaries_.end() && found->second.outcome() == Summary::COMPLETE &&
         found->second.digest() == digest;
}

// A member that cannot convert its data may be the one that is right.
bool DataComparison::Differ(const State& own) const {
  return std::ranges::any_of(summaries_, [&](const auto& each) {
    return each.second.outcome() != Summary::BEHIND && !Holds(each.first, own.summary().digest());
  });
}

std::string DataComparison::Describe(const State& own) const {
  std::vector<std::string> parts;
  for (const auto& [id, summary] : summaries_)
    parts.push_back(fmt::format("{} {}", NameOfMember(own, id), DescribeSummary(summary)));
  return JoinText(parts, "; ");
}

DataComparison::Verdict DataComparison::Take(std::uint64_t digest, const std::vector<State>& states) const {
  const State& own = states.front();
  for (const State& state : states) {
    // A member that has restarted must build its store again.
    if (!HasSummaryFor(state, own) || !Holds(state.member(), digest)) continue;
    return {.kind = VerdictKind::kTake,
            .member = state.member(),
            .digest = digest,
            .problem = Differ(own) ? "etcd's members differ: " + Describe(own) : ""};
  }
  return {};
}

DataComparison::Verdict DataComparison::ByTrust(const std::string& name,
                                                const std::vector<State>& states) const {
  const State& own = states.front();
  const auto stop = [&](const std::string& why) {
    return Verdict{.kind = VerdictKind::kStop,
                   .problem = fmt::format("--trust-etcd-member is '{}', {}", name, why)};
  };
  const std::set<std::uint64_t> ids = MembersCalled(own, name);
  if (ids.size() != 1) return stop("which is not the name or ID of exactly one member");
  for (const State& state : states) {
    if (!state.trusted().empty() && MembersCalled(own, state.trusted()) != ids)
      return stop(fmt::format("but '{}' on {}", state.trusted(), NameOfMember(own, state.member())));
  }
  const auto found = summaries_.find(*ids.begin());
  if (found == summaries_.end()) {
    const bool runs = std::ranges::any_of(
        states, [&](const State& state) { return ids.contains(state.member()) && state.compares(); });
    return runs ? Verdict() : stop("which does not run this version of cairnd yet");
  }
  if (found->second.outcome() == Summary::COMPLETE) return Take(found->second.digest(), states);
  return stop("which " + DescribeSummary(found->second));
}

DataComparison::Verdict DataComparison::WithoutQuorum(const std::vector<State>& states) const {
  const State& own = states.front();
  const std::uint64_t digest = own.summary().digest();
  std::set<std::uint64_t> missing;
  for (const State::Peer& peer : own.peers()) missing.insert(peer.id());
  std::uint64_t other = 0;
  for (const State& state : states) {
    if (state.compares() && !HasSummaryFor(state, own)) return {};
    missing.erase(state.member());
    if (state.summary().outcome() == Summary::COMPLETE && state.summary().digest() != digest)
      other = std::max(other, state.member());
  }
  if (Differ(own)) {
    return {.kind = VerdictKind::kStop,
            .member = other,
            .problem = fmt::format("etcd's members differ, and no majority has the same data. {} all members "
                                   "with --trust-etcd-member=NAME to keep that member's data: {}",
                                   missing.empty() ? "Restart" : "Start the missing members, or restart",
                                   Describe(own))};
  }
  return WithEqualMinority(states);
}

DataComparison::Verdict DataComparison::WithEqualMinority(const std::vector<State>& states) const {
  const State& own = states.front();
  CAIRN_ASSERT(!Differ(own), "{}", Describe(own));
  std::set<std::string> unknown;
  for (const auto& voters : own.origin().quorum()) {
    for (const std::uint64_t id : voters.ids()) {
      if (!summaries_.contains(id)) unknown.insert(NameOfMember(own, id));
    }
  }
  // No voter has other data to choose: etcd too would overwrite those that are behind with a snapshot.
  if (unknown.empty()) {
    return {.kind = VerdictKind::kTake,
            .member = own.member(),
            .digest = own.summary().digest(),
            .problem = "only a minority of etcd's members has the current data: " + Describe(own)};
  }
  return {.kind = VerdictKind::kStop,
          .problem =
              fmt::format("only a minority of etcd's members could be compared. Start this version of cairnd "
                          "on {}, or restart with --trust-etcd-member={:x} to keep that member's data: {}",
                          JoinText(unknown, ", "), own.member(), Describe(own))};
}

}  // namespace cairn::kv::etcd::swap
