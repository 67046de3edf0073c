#include "kv/feature/etcd/swap/participant.h"

#include <absl/time/clock.h>
#include <fmt/format.h>

#include <algorithm>

#include "kv/feature/etcd/swap/compared_data.h"
#include "kv/feature/etcd/swap/etcd_log.h"
#include "kv/model/monotonic_time.h"
#include "kv/store/schema/schema.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/assert.h"
#include "raft/base/files.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::swap {
namespace {

constexpr absl::Duration kPollInterval = absl::Milliseconds(100);
constexpr absl::Duration kRetryPause = absl::Seconds(1);
constexpr std::size_t kMaxFailureBytes = 1000;

bool EndAtSameEntry(const auto& one, const auto& other) {
  return one.last_term() == other.last_term() && one.last_index() == other.last_index();
}

v1::DataSummary SummaryFor(const State& proposer, v1::DataSummary summary) {
  summary.set_last_term(proposer.origin().last_term());
  summary.set_last_index(proposer.origin().last_index());
  return summary;
}

}  // namespace

absl::StatusOr<std::string> Participant::Run() {
  CAIRN_RETURN_IF_ERROR(Recover());
  if (!deps_.settings.force_new_cluster)
    CAIRN_RETURN_IF_ERROR(Annotate(server_.Start(deps_.environment), "peer port"));
  while (!chosen_) {
    if (absl::Status status = Step(); !status.ok()) {
      WithdrawCandidate();
      files::RemoveTree(deps_.layout.new_store());  // The new store may have filled the disk.
      return status;
    }
  }
  return *chosen_;
}

absl::Status Participant::Recover() {
  files::RemoveTree(deps_.layout.new_store());
  CAIRN_ASSIGN_OR_RETURN(const Ballot promised, deps_.layout.ReadPromise());
  SetPromised(promised, state_);
  state_.set_compares(true);
  state_.set_trusted(deps_.settings.trusted_etcd_member);
  CAIRN_RETURN_IF_ERROR(OfferAcceptedStore());
  server_.Publish(state_);
  return absl::OkStatus();
}

absl::StatusOr<SwapPeers::Poll> Participant::Exchange() {
  if (deps_.settings.force_new_cluster) {
    state_.mutable_origin()->clear_quorum();
    state_.mutable_origin()->add_quorum()->add_ids(state_.member());
    return SwapPeers::Poll();
  }
  deps_.environment.ports.ReloadTls();
  server_.Publish(state_);
  return peers_.Exchange(state_, server_);
}

absl::Status Participant::Step() {
  using Kind = Agreement::Action::Kind;
  CAIRN_ASSIGN_OR_RETURN(const SwapPeers::Poll poll, Exchange());
  const Agreement::Action action = agreement_.Next(state_, poll.converting);
  if (action.kind != Kind::kCommit && !poll.running.empty())
    return Copy(poll.running.front(), /*is_chosen=*/true);
  switch (action.kind) {
    case Kind::kPromise:
      return Promise(action.ballot);
    case Kind::kPropose:
      return Propose(poll);
    case Kind::kCopy:
      return Copy(action.member, /*is_chosen=*/false);
    case Kind::kCommit:
      return Commit();
    case Kind::kWait:
      if (const State* proposer = ProposerToAnswer(state_, poll.converting)) return Answer(*proposer);
      Wait(poll);
  }
  return absl::OkStatus();
}

// Peers rely on this member's log from its first promise on. Until then etcd may simply be started again.
absl::Status Participant::Promise(const Ballot& ballot) {
  CAIRN_ASSERT(ballot != PromisedBy(state_), "round {} is already promised", ballot.first);
  state_.clear_problem();
  CAIRN_RETURN_IF_ERROR(deps_.layout.TakeOver());
  CAIRN_RETURN_IF_ERROR(deps_.layout.WritePromise(ballot));
  SetPromised(ballot, state_);
  return absl::OkStatus();
}

absl::Status Participant::Propose(const SwapPeers::Poll& poll) {
  CAIRN_ASSERT(state_.promised().proposer() == state_.member(), "ballot of {:x}",
               state_.promised().proposer());
  if (const std::optional<std::string> accepted = deps_.layout.AcceptedStore()) {
    v1::StoreOrigin origin = state_.origin();
    *origin.mutable_ballot() = state_.promised();
    WithdrawCandidate();
    files::RemoveTree(deps_.layout.new_store());
    CAIRN_RETURN_IF_ERROR(StoreIn(*accepted).WriteOrigin(origin));
    return OfferAcceptedStore();
  }
  if (!HasSummaryFor(state_, state_) || state_.summary().outcome() != v1::DataSummary::COMPLETE)
    return OfferCandidate(state_);
  const DataComparison::Verdict verdict = comparison_.Decide(state_, poll.converting);
  if (verdict.kind == DataComparison::Verdict::Kind::kTake) return AcceptCandidate(verdict, poll);
  NoteProblem(verdict);
  Wait(poll);
  return absl::OkStatus();
}

absl::StatusOr<v1::DataSummary> Participant::BuildCandidate(const ConvertedStore& store,
                                                            const State& proposer) {
  EtcdFiles& etcd = deps_.etcd;
  const bool own_log = proposer.member() == etcd.log.member();
  const std::uint64_t imported = etcd.database.consistent_index();
  const std::uint64_t last = own_log ? etcd.log.last().index : proposer.origin().last_index();
  const std::uint64_t term = own_log ? etcd.log.last().term : proposer.origin().last_term();
  const auto build = [&](const Members& after, absl::FunctionRef<absl::Status(EtcdLog::Visit)> entries) {
    return store.Build(etcd.database,
                       {.members = after, .last_term = term, .last_index = last, .scan = entries},
                       deps_.settings, deps_.progress);
  };
  if (own_log) {
    LogInfo("importing etcd's database",
            {{"step", "import"}, {"bytes", fmt::to_string(etcd.database.file().bytes())}});
    return build(etcd.members, [&](EtcdLog::Visit visit) {
      LogInfo("applying the rest of etcd's log",
              {{"step", "replay"}, {"entries", fmt::to_string(std::max(last, imported) - imported)}});
      return etcd.log.ScanAfter(imported, visit);
    });
  }
  // The proposer's log may have replaced the entries that are not known to be committed.
  const std::uint64_t shared = std::max(imported, std::min(etcd.log.commit(), last));
  CAIRN_ASSIGN_OR_RETURN(const SwapPeers::Connection ask, peers_.Connect(proposer.member()));
  v1::ComparisonRequest request;
  request.set_entries_after(shared);
  CAIRN_ASSIGN_OR_RETURN(const v1::ComparisonResponse first, ask(request));
  // The log of a restored cluster starts at index 1, but does not hold the restored data.
  if (first.compacted() || shared == 0) {
    v1::DataSummary summary;
    summary.set_outcome(v1::DataSummary::BEHIND);
    return summary;
  }
  CAIRN_ASSIGN_OR_RETURN(const Members members, schema::DecodeMembers(first.members()));
  LogInfo("importing etcd's database, to compare it with the other members'",
          {{"step", "compare"}, {"bytes", fmt::to_string(etcd.database.file().bytes())}});
  const auto scan = [&](EtcdLog::Visit visit) -> absl::Status {
    CAIRN_RETURN_IF_ERROR(etcd.log.Scan(imported, shared, visit));
    return ScanPeerLog(ask, shared, last, visit);
  };
  return build(members, scan);
}

// A candidate is not kept across a restart: the same files and log give the same one again.
absl::Status Participant::OfferCandidate(const State& proposer) {
  const ConvertedStore store = StoreIn(deps_.layout.new_store());
  WithdrawCandidate();
  files::RemoveTree(store.directory);
  CAIRN_ASSIGN_OR_RETURN(const v1::DataSummary summary, BuildCandidate(store, proposer));
  if (summary.outcome() == v1::DataSummary::COMPLETE) {
    v1::StoreOrigin origin = proposer.origin();
    CAIRN_ASSERT(BallotOf(origin) == Ballot(), "a peer could take the candidate for an accepted store");
    origin.set_digest(summary.digest());
    CAIRN_RETURN_IF_ERROR(store.WriteOrigin(origin));
    CAIRN_ASSIGN_OR_RETURN(auto opened, KvDatabase::Open(store.directory, store.options, {}));
    server_.Offer(std::move(opened));
  }
  *state_.mutable_summary() = SummaryFor(proposer, summary);
  return absl::OkStatus();
}

// A member that cannot convert its own data can still copy that of a majority.
absl::Status Participant::Answer(const State& proposer) {
  absl::Status status = OfferCandidate(proposer);
  if (status.ok() || absl::IsResourceExhausted(status)) return status;
  files::RemoveTree(deps_.layout.new_store());
  LogWarning("cannot compare this member's data", {{"reason", std::string(MessageOf(status))}});
  if (absl::IsUnavailable(status)) {
    absl::SleepFor(kRetryPause);
  } else {
    *state_.mutable_summary() = SummaryFor(proposer, {});
    state_.mutable_summary()->set_failure(std::string(MessageOf(status).substr(0, kMaxFailureBytes)));
  }
  return absl::OkStatus();
}

// Also closes an accepted store. No peer needs it once a higher ballot is promised.
void Participant::WithdrawCandidate() {
  state_.clear_summary();
  state_.clear_problem();
  server_.Publish(state_);
  server_.Offer(nullptr);
}

absl::Status Participant::AcceptCandidate(const DataComparison::Verdict& verdict,
                                          const SwapPeers::Poll& poll) {
  if (!verdict.problem.empty())
    LogWarning(verdict.problem, {{"using_data_of", NameOfMember(state_, verdict.member)}});
  v1::StoreOrigin origin = state_.origin();
  *origin.mutable_ballot() = state_.promised();
  origin.set_digest(verdict.digest);
  if (verdict.member == state_.member()) {
    CAIRN_ASSERT(verdict.digest == state_.summary().digest(), "the own data was not chosen");
    WithdrawCandidate();
  } else {
    CAIRN_ASSIGN_OR_RETURN(const auto fetched, Fetch(verdict.member));
    // The member may have turned to another proposer.
    if (!fetched || BallotOf(*fetched) != Ballot() || fetched->digest() != verdict.digest ||
        !EndAtSameEntry(*fetched, origin))
      return absl::OkStatus();
  }
  // Clients such as Patroni take a lower term under the same cluster ID for a stale member.
  std::uint64_t term = state_.term();
  for (const State& peer : poll.converting) term = std::max(term, peer.term());
  CAIRN_ASSERT(origin.applied_index() >= deps_.etcd.committed(), "applied={} committed={}",
               origin.applied_index(), deps_.etcd.committed());
  const ConvertedStore store = StoreIn(deps_.layout.new_store());
  CAIRN_RETURN_IF_ERROR(
      store.WriteApplied({.term = raft::Term{term}, .index = raft::Index{origin.applied_index()}}));
  CAIRN_RETURN_IF_ERROR(store.WriteOrigin(origin));
  CAIRN_ASSERT(MayAccept(state_, origin), "round {} is outdated", origin.ballot().round());
  CAIRN_RETURN_IF_ERROR(deps_.layout.AcceptNewStore(BallotOf(origin)));
  return OfferAcceptedStore();
}

// Finding the differences reads both stores, so it is done once for a verdict.
void Participant::NoteProblem(const DataComparison::Verdict& verdict) {
  if (verdict.member == 0) return state_.set_problem(verdict.problem);
  if (state_.problem().starts_with(verdict.problem)) return;
  const absl::StatusOr<SwapPeers::Connection> ask = peers_.Connect(verdict.member);
  if (!ask.ok()) return state_.set_problem(verdict.problem);
  const auto own = [&](const std::string& after) { return server_.ListOfferedItems(after); };
  const auto theirs = [&](const std::string& after) {
    v1::ComparisonRequest request;
    request.set_items_after(after);
    return (*ask)(request);
  };
  const auto names = FirstDifferences(own, theirs);
  state_.set_problem(fmt::format(
      "{}. First differences between {} and {}: {}", verdict.problem, NameOfMember(state_, state_.member()),
      NameOfMember(state_, verdict.member),
      names.ok() ? JoinText(*names, ", ") : fmt::format("unknown ({})", MessageOf(names.status()))));
}

absl::StatusOr<std::optional<v1::StoreOrigin>> Participant::Fetch(std::uint64_t member) {
  LogInfo("copying the converted store", {{"step", "import"}, {"from", fmt::format("{:x}", member)}});
  const ConvertedStore store = StoreIn(deps_.layout.new_store());
  if (state_.has_summary()) WithdrawCandidate();
  files::RemoveTree(store.directory);
  if (absl::Status copied = peers_.CopyStore(member, store.directory, deps_.progress); !copied.ok()) {
    if (absl::IsResourceExhausted(copied)) return copied;
    LogWarning("the copy failed and will be repeated", {{"reason", std::string(MessageOf(copied))}});
    files::RemoveTree(store.directory);
    absl::SleepFor(kRetryPause);
    return std::nullopt;
  }
  return store.ReadOrigin();
}

absl::Status Participant::Copy(std::uint64_t member, bool is_chosen) {
  CAIRN_RETURN_IF_ERROR(deps_.layout.TakeOver());
  const v1::DataSummary own = state_.summary();
  CAIRN_ASSIGN_OR_RETURN(const auto fetched, Fetch(member));
  if (!fetched || BallotOf(*fetched) == Ballot()) return absl::OkStatus();
  const v1::StoreOrigin& origin = *fetched;
  if (own.outcome() == v1::DataSummary::COMPLETE && EndAtSameEntry(own, origin) && origin.digest() != 0 &&
      origin.digest() != own.digest())
    LogWarning("etcd's members differ: this member's data is not used, and stays in etcd's files");
  if (is_chosen && !state_.trusted().empty() && PromisedBy(state_) == Ballot())
    LogWarning("--trust-etcd-member has no effect here: the other members have already chosen the data");
  if (origin.applied_index() < deps_.etcd.committed()) {
    return absl::FailedPreconditionError(
        fmt::format("member {:x} was converted at index {}, but etcd has committed index {} here, so it has "
                    "run since. To keep etcd's writes: {}. To keep cairn's: replace this member",
                    member, origin.applied_index(), deps_.etcd.committed(), deps_.layout.HowToGoBack()));
  }
  if (is_chosen) {
    chosen_ = deps_.layout.new_store();
  } else if (MayAccept(state_, origin)) {
    server_.Offer(nullptr);
    CAIRN_RETURN_IF_ERROR(deps_.layout.AcceptNewStore(BallotOf(origin)));
    return OfferAcceptedStore();
  }
  return absl::OkStatus();
}

absl::Status Participant::OfferAcceptedStore() {
  const std::optional<std::string> accepted = deps_.layout.AcceptedStore();
  if (!accepted) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(*state_.mutable_origin(), StoreIn(*accepted).ReadOrigin());
  CAIRN_ASSIGN_OR_RETURN(auto store, KvDatabase::Open(*accepted, deps_.environment.database, {}));
  server_.Offer(std::move(store));
  return absl::OkStatus();
}

// Waits a little for the copies in flight, which would have to start again.
absl::Status Participant::Commit() {
  CAIRN_ASSERT(BallotOf(state_.origin()) != Ballot(), "no store is accepted");
  const auto copies = [this](const State& peer) { return MayAccept(peer, state_.origin()); };
  for (const MonotonicTime end = MonotonicNow() + absl::Seconds(3); MonotonicNow() < end;
       absl::SleepFor(kPollInterval)) {
    CAIRN_ASSIGN_OR_RETURN(const SwapPeers::Poll poll, Exchange());
    if (std::ranges::none_of(poll.converting, copies)) break;
  }
  chosen_ = deps_.layout.AcceptedStore();
  return absl::OkStatus();
}

void Participant::Wait(const SwapPeers::Poll& poll) {
  std::string problem = state_.problem();
  for (const State& peer : poll.converting) {
    if (peer.member() == state_.promised().proposer()) problem = peer.problem();
  }
  if (MonotonicNow() >= next_report_ || (!problem.empty() && problem != reported_problem_)) {
    reported_problem_ = problem;
    next_report_ = MonotonicNow() + absl::Seconds(5);
    if (!problem.empty()) {
      LogError("the conversion cannot continue",
               {{"reason", problem}, {"missing", peers_.DescribeMissing()}});
    } else if (PromisedBy(state_) == Ballot()) {
      LogInfo("waiting for cairnd on a majority of etcd's members", {{"missing", peers_.DescribeMissing()}});
    } else {
      LogInfo("waiting until a majority has the converted store",
              {{"source", fmt::format("{:x}", state_.promised().proposer())},
               {"missing", peers_.DescribeMissing()}});
    }
  }
  absl::SleepFor(kPollInterval);
}

}  // namespace cairn::kv::etcd::swap
