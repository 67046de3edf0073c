#include "kv/convert/participant.h"

#include <absl/time/clock.h>
#include <fmt/format.h>

#include <algorithm>

#include "kv/telemetry/log/log.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::node::convert {
namespace {

constexpr absl::Duration kPollInterval = absl::Milliseconds(100);

}  // namespace

absl::StatusOr<std::string> Participant::Run() {
  CAIRN_RETURN_IF_ERROR(Recover());
  if (!deps_.settings.force_new_cluster)
    CAIRN_RETURN_IF_ERROR(Annotate(server_.Start(deps_.environment), "peer port"));
  while (!chosen_) {
    if (absl::Status status = Step(); !status.ok()) {
      files::RemoveTree(deps_.layout.new_store());  // It may have filled the disk.
      return status;
    }
  }
  return *chosen_;
}

absl::Status Participant::Recover() {
  files::RemoveTree(deps_.layout.new_store());
  CAIRN_ASSIGN_OR_RETURN(const Ballot promised, deps_.layout.ReadPromise());
  SetPromised(promised, state_);
  CAIRN_RETURN_IF_ERROR(OfferAcceptedStore());
  server_.Publish(state_);
  return absl::OkStatus();
}

absl::StatusOr<Peers::Poll> Participant::Exchange() {
  if (deps_.settings.force_new_cluster) {
    state_.mutable_origin()->clear_quorum();
    state_.mutable_origin()->add_quorum()->add_ids(state_.member());
    return Peers::Poll();
  }
  deps_.environment.reload_tls();
  server_.Publish(state_);
  return peers_.Exchange(state_, server_);
}

absl::Status Participant::Step() {
  using Kind = Agreement::Action::Kind;
  CAIRN_ASSIGN_OR_RETURN(const Peers::Poll poll, Exchange());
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
      Wait();
  }
  return absl::OkStatus();
}

// Peers rely on this member's log from its first promise on. Until then etcd may simply be started again.
absl::Status Participant::Promise(const Ballot& ballot) {
  CAIRN_RETURN_IF_ERROR(deps_.layout.TakeOver());
  CAIRN_RETURN_IF_ERROR(deps_.layout.WritePromise(ballot));
  SetPromised(ballot, state_);
  return absl::OkStatus();
}

absl::Status Participant::Propose(const Peers::Poll& poll) {
  kv::v1::StoreOrigin origin = state_.origin();
  *origin.mutable_ballot() = state_.promised();
  if (const std::optional<std::string> accepted = deps_.layout.AcceptedStore()) {
    server_.Offer(nullptr);
    CAIRN_RETURN_IF_ERROR(StoreIn(*accepted).WriteOrigin(origin));
    return OfferAcceptedStore();
  }
  // Clients such as Patroni take a lower term under the same cluster ID for a stale member.
  std::uint64_t term = state_.term();
  for (const State& peer : poll.converting) term = std::max(term, peer.term());
  const ConvertedStore store = StoreIn(deps_.layout.new_store());
  CAIRN_RETURN_IF_ERROR(store.Build(deps_.etcd, deps_.settings, deps_.progress));
  CAIRN_RETURN_IF_ERROR(
      store.WriteApplied({.term = raft::Term{term}, .index = raft::Index{origin.applied_index()}}));
  CAIRN_RETURN_IF_ERROR(store.WriteOrigin(origin));
  CAIRN_RETURN_IF_ERROR(deps_.layout.AcceptNewStore(BallotOf(origin)));
  return OfferAcceptedStore();
}

absl::Status Participant::Copy(std::uint64_t member, bool is_chosen) {
  CAIRN_RETURN_IF_ERROR(deps_.layout.TakeOver());
  LogInfo("copying the converted store", {{"step", "import"}, {"from", fmt::format("{:x}", member)}});
  const ConvertedStore store = StoreIn(deps_.layout.new_store());
  if (absl::Status copied = peers_.CopyStore(member, store.directory, deps_.progress); !copied.ok()) {
    if (absl::IsResourceExhausted(copied)) return copied;
    LogWarning("the copy failed and will be repeated", {{"reason", std::string(MessageOf(copied))}});
    files::RemoveTree(store.directory);
    absl::SleepFor(absl::Seconds(1));
    return absl::OkStatus();
  }
  CAIRN_ASSIGN_OR_RETURN(const kv::v1::StoreOrigin origin, store.ReadOrigin());
  if (origin.applied_index() < deps_.etcd.committed()) {
    return absl::FailedPreconditionError(
        fmt::format("member {:x} was converted at index {}, but etcd has committed index {} here, so it has "
                    "run since. To keep etcd's writes: {}. To keep cairn's: replace this member",
                    member, origin.applied_index(), deps_.etcd.committed(), deps_.layout.HowToGoBack()));
  }
  if (is_chosen) {
    chosen_ = store.directory;
  } else if (MayAccept(state_, origin)) {
    server_.Offer(nullptr);
    CAIRN_RETURN_IF_ERROR(deps_.layout.AcceptNewStore(BallotOf(origin)));
    return OfferAcceptedStore();
  } else {
    files::RemoveTree(store.directory);
  }
  return absl::OkStatus();
}

absl::Status Participant::OfferAcceptedStore() {
  const std::optional<std::string> accepted = deps_.layout.AcceptedStore();
  if (!accepted) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(*state_.mutable_origin(), StoreIn(*accepted).ReadOrigin());
  CAIRN_ASSIGN_OR_RETURN(auto store, kv::KvDatabase::Open(*accepted, deps_.environment.database, {}));
  server_.Offer(std::move(store));
  return absl::OkStatus();
}

// Waits a little for the copies in flight, which would have to start again.
absl::Status Participant::Commit() {
  const auto copies = [this](const State& peer) { return MayAccept(peer, state_.origin()); };
  for (const absl::Time end = absl::Now() + absl::Seconds(3); absl::Now() < end;
       absl::SleepFor(kPollInterval)) {
    CAIRN_ASSIGN_OR_RETURN(const Peers::Poll poll, Exchange());
    if (std::ranges::none_of(poll.converting, copies)) break;
  }
  chosen_ = deps_.layout.AcceptedStore();
  return absl::OkStatus();
}

void Participant::Wait() {
  if (absl::Now() >= next_report_) {
    next_report_ = absl::Now() + absl::Seconds(5);
    if (PromisedBy(state_) == Ballot()) {
      LogInfo("waiting for cairnd on a majority of etcd's members", {{"missing", peers_.DescribeMissing()}});
    } else {
      LogInfo("waiting until a majority has the converted store",
              {{"source", fmt::format("{:x}", state_.promised().proposer())},
               {"missing", peers_.DescribeMissing()}});
    }
  }
  absl::SleepFor(kPollInterval);
}

}  // namespace cairn::node::convert
