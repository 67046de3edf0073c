#include "tests/sim/supervised/bystander.h"

#include <chrono>
#include <utility>

#include "raft/base/assert.h"
#include "tests/sim/cluster.h"
#include "tests/sim/supervised/supervised_cluster.h"

namespace cairn::sim {
namespace {

kv::supervisor::Facts BystanderFacts(SupervisedCluster& supervised, Bystander::Kind kind,
                                     std::uint64_t original, const std::string& url) {
  kv::supervisor::Facts facts = supervised.Of(original)->TakeFacts();
  facts.streams.clear();
  facts.raft.leader.reset();
  facts.raft.followers.clear();
  facts.raft.lost_acknowledged.clear();
  if (kind == Bystander::Kind::kCopy) return facts;
  kv::Members alone{.members = {{.id = raft::NodeId{1000}, .name = "drill", .peer_urls = {url}}},
                    .declared_size = 1};
  alone.config.voters = {alone.members.front().id};
  facts.raft.cluster = Bystander::kRestoredCluster;
  facts.raft.leader = facts.raft.self = alone.members.front().id;
  facts.raft.config = alone.config;
  facts.members = std::make_shared<const kv::Members>(std::move(alone));
  return facts;
}

kv::supervisor::Options BystanderOptions(SupervisedCluster& supervised, std::uint64_t original,
                                         const std::string& url, raft::RunId run) {
  kv::supervisor::Options options = supervised.OptionsOf(original);
  options.run = run;
  if (supervised.cluster().rng().Chance(1, 2)) options.name = "drill";
  options.peer_urls = {url};
  return options;
}

raft::RestoredState StateAt(const raft::GroupStatus& status) {
  raft::RestoredState state;
  state.base.last = {.term = raft::Term{}, .index = status.commit};
  state.applied = status.commit;
  return state;
}

}  // namespace

Bystander::Bystander(SupervisedCluster& supervised, Kind kind, std::uint64_t original, const std::string& url,
                     raft::RunId run)
    : supervised_(supervised),
      kind_(kind),
      facts_(BystanderFacts(supervised, kind, original, url)),
      lineage_(facts_.raft.self,
               kind == Kind::kCopy ? supervised.cluster().member(original).files().lineage : raft::Lineage(),
               StateAt(facts_.raft)),
      supervisor_(BystanderOptions(supervised, original, url, run), Now(), lineage_),
      run_(run) {}

const kv::supervisor::Facts& Bystander::Now() {
  facts_.now = kv::supervisor::Time(std::chrono::microseconds(supervised_.cluster().clock().now()));
  return facts_;
}

absl::StatusOr<kv::v1::PeerReport> Bystander::Respond(const kv::v1::PeerReport& caller) {
  if (has_ended_) return absl::UnavailableError("connection refused");
  return supervisor_.Respond(Now(), caller);
}

// A copy that is admitted would become the member, so it ends there.
void Bystander::Dial() {
  const raft::NodeId self = facts_.raft.self;
  for (const kv::MemberInfo& member : facts_.members->members) {
    SimSupervisor* const peer = supervised_.Of(member.id.value());
    if (peer == nullptr || member.id == self) continue;
    const kv::supervisor::Facts facts = peer->TakeFacts();
    const raft::Hello hello{.cluster = facts.raft.cluster,
                            .member = self,
                            .receiver = member.id,
                            .incarnation = *facts_.members->Find(self)->incarnation,
                            .run = run_,
                            .last = facts_.raft.last};
    const kv::MemberInfo* const known = facts.members->Find(self);
    if (known == nullptr || !known->incarnation ||
        !peer->supervisor().AdmitsStream(facts, hello, /*dialled=*/false))
      continue;
    CAIRN_ASSERT(!facts.streams.contains(self), "member {} admits a copy of the connected member {}",
                 member.id, self);
    raft::Lineage recorded = supervised_.cluster().member(member.id.value()).files().lineage;
    CAIRN_ASSERT(hello.last >= recorded.acknowledged[self], "member {} admits an older copy of member {}",
                 member.id, self);
    supervised_.Note("a copy is admitted");
    has_ended_ = true;
  }
}

void Bystander::Step() {
  Cluster& cluster = supervised_.cluster();
  const kv::supervisor::Facts& facts = Now();
  const kv::supervisor::Acts acts = supervisor_.RunStep(facts, kv::supervisor::Sample{.time = facts.now});
  has_ended_ = acts.stop.has_value();
  if (const auto* const rejected = std::get_if<kv::supervisor::Rejected>(&supervisor_.state())) {
    supervised_.Note(rejected->evidence.starts_with("its log") ? "an older copy waits" : "a copy waits");
  } else if (kind_ == Kind::kCopy) {
    Dial();
  }
  if (has_ended_) return;
  for (const kv::supervisor::Acts::Call& call : acts.calls) {
    supervised_.Call(
        0, call.url, call.request,
        [this, alive = weak_from_this(), url = call.url](absl::StatusOr<kv::v1::PeerReport> result) {
          if (alive.expired()) return;
          supervisor_.OnResult(Now(), url, std::move(result));
        });
  }
  cluster.clock().After(100 * kMillisecond, [this, alive = weak_from_this()] {
    if (!alive.expired()) Step();
  });
}

}  // namespace cairn::sim
