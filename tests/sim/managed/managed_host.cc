#include "tests/sim/managed/managed_host.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "raft/base/assert.h"
#include "tests/sim/cluster.h"
#include "tests/sim/managed/managed_cluster.h"

namespace cairn::sim {
namespace {

using kv::v1::MemberProbe;

constexpr SimClock::Micros kHostStep = 100 * kMillisecond;
constexpr SimClock::Micros kHostCallLatency = 5 * kMillisecond;
constexpr SimClock::Micros kHostCallTimeout = 2 * kSecond;

}  // namespace

// The names cross from one digit to two.
ManagedHost::ManagedHost(ManagedCluster& managed, std::uint64_t number)
    : managed_(managed),
      cluster_(managed.cluster()),
      number_(number),
      url_(fmt::format("http://m{}:2380", number)),
      name_(fmt::format("cairn-{}", number + 6)),
      id_(number) {
  cluster_.DisableRestart(id_);
  cluster_.clock().After(cluster_.rng().Below(kHostStep), [this] { Tick(); });
}

std::string ManagedHost::Describe() const {
  return fmt::format("host {} ({}) {}, {}", number_, name_,
                     is_waiting()                ? "waits"
                     : cluster_.member(id_).up() ? "runs"
                                                 : "is down",
                     has_files_ ? fmt::format("with the files of member {}", id_) : "empty");
}

// A removed member starts from its files too, and has to learn of the removal again.
void ManagedHost::Start() {
  if (state_ != State::kStopped) return;
  if (!has_files_) return Wait();
  Enter(State::kMember);
  cluster_.Reinstate(id_);
  cluster_.Start(id_);
}

void ManagedHost::Stop() {
  cluster_.DisableRestart(id_);
  if (cluster_.member(id_).up())
    cluster_.Crash(id_, cluster_.rng().Chance(1, 2) ? CrashKind::kPower : CrashKind::kProcess);
  Enter(State::kStopped);
}

void ManagedHost::Wipe() {
  Stop();
  cluster_.trace().Add(cluster_.clock().now(), TraceEvent::kMembership, id_, 2);
  has_files_ = false;
  recorded_urls_.clear();
  stored_contacts_.clear();
}

void ManagedHost::Enter(State state) {
  state_ = state;
  ++epoch_;
  seen_start_ = 0;
  duties_.reset();
}

void ManagedHost::Refresh() {
  if (state_ != State::kMember) return;
  if (cluster_.IsRetired(id_)) return Wait();
  const std::uint64_t start = cluster_.member(id_).up() ? cluster_.member(id_).starts() : 0;
  if (start == seen_start_) return;
  Enter(State::kMember);
  seen_start_ = start;
  if (start == 0) return;
  duties_ = std::make_shared<ManagedLeader>(managed_, id_);
  After(0, [this] { ProbePeers(); });
}

void ManagedHost::Tick() {
  cluster_.clock().After(kHostStep, [this] { Tick(); });
  Refresh();
  if (duties_ != nullptr && !cluster_.member(id_).paused()) duties_->Step();
}

void ManagedHost::After(SimClock::Micros delay, SimClock::Event event) {
  cluster_.clock().After(delay, [this, epoch = epoch_, event = std::move(event)]() mutable {
    Refresh();
    if (epoch != epoch_) return;
    if (cluster_.member(id_).paused()) return After(kHostStep, std::move(event));
    event();
  });
}

// ---- Probes ----

bool ManagedHost::Reaches(const ManagedHost& peer) const {
  return !cluster_.net().IsCut(raft::NodeId{id_}, raft::NodeId{peer.id_}) &&
         !cluster_.member(peer.id_).paused();
}

MemberProbe ManagedHost::OwnProbe() const {
  if (is_waiting()) return waiting_probe_;
  SimProcess& process = cluster_.process(id_);
  const raft::LineageTracker& lineage = process.peer_port().lineage();
  const bool founds = lineage.log_is_empty() && lineage.known().committed.index == raft::Index{} &&
                      process.database().members()->Find(raft::NodeId{id_}) != nullptr;
  MemberProbe probe;
  probe.set_state(founds ? MemberProbe::FOUNDING : MemberProbe::RUNNING);
  probe.add_peer_urls(url_);
  probe.set_cluster(managed_.founders());
  probe.set_member(id_);
  return probe;
}

absl::StatusOr<MemberProbe> ManagedHost::Respond(const MemberProbe& caller) {
  Refresh();
  if (is_waiting()) {
    if (kv::HasPast(caller)) contacts_.insert(caller.peer_urls(0));
    return waiting_probe_;
  }
  if (duties_ == nullptr) return absl::UnavailableError("connection refused");
  const std::shared_ptr<const kv::Members> members = cluster_.process(id_).database().members();
  const std::optional<raft::NodeId> leader = cluster_.process(id_).replica().core().leader();
  const raft::NodeId id{caller.member()};
  MemberProbe response = OwnProbe();
  if (const kv::MemberInfo* const info = leader ? members->Find(*leader) : nullptr)
    response.add_leader_urls(info->peer_urls.at(0));
  response.set_caller_known(cluster_.member(id_).files().seen_peers.contains(id));
  if (caller.state() != MemberProbe::RUNNING) return response;
  duties_->NoteRunning(id);
  response.set_caller_removed(members->WasRemoved(id));
  return response;
}

void ManagedHost::ProbeAll(const std::set<std::string>& urls, OnRound then) {
  const auto round = std::make_shared<kv::ProbeRound>();
  SimClock::Micros duration = kHostCallLatency;
  for (const std::string& url : urls) {
    if (url == url_) continue;
    round->emplace(url, absl::DeadlineExceededError("no response"));
    ManagedHost& peer = managed_.HostAt(url);
    if (!Reaches(peer) || managed_.LosesResponse(30)) {
      duration = kHostCallTimeout;
      continue;
    }
    After(cluster_.rng().Below(kHostCallLatency),
          [round, &peer, own = OwnProbe()] { round->at(peer.url_) = peer.Respond(own); });
  }
  After(duration, [this, round, then] { (this->*then)(*round); });
}

// ---- While it waits ----

void ManagedHost::Wait() {
  Enter(State::kWaiting);
  waiting_since_ = cluster_.clock().now();
  urls_ = managed_.ListedUrls();
  waiting_probe_ = {};
  waiting_probe_.set_state(has_files_ ? MemberProbe::FORMER : MemberProbe::EMPTY);
  waiting_probe_.add_peer_urls(url_);
  waiting_probe_.set_incarnation(cluster_.rng().Next() | 1);
  if (!has_files_ && urls_.contains(url_)) {
    waiting_probe_.set_cluster(urls_.size());  // The length identifies the list.
    waiting_probe_.set_member(number_);
  }
  urls_.insert(recorded_urls_.begin(), recorded_urls_.end());
  urls_.insert(stored_contacts_.begin(), stored_contacts_.end());
  contacts_.clear();
  After(0, [this] { Attempt(); });
}

void ManagedHost::Attempt() {
  committed_before_round_ = cluster_.oracle().applied();
  ProbeAll(urls_, &ManagedHost::OnAttemptRound);
}

void ManagedHost::Retry() {
  ++epoch_;
  const bool is_early = cluster_.clock().now() - waiting_since_ < 5 * kSecond;
  After((is_early ? 200 * kMillisecond : kSecond) + cluster_.rng().Below(kHostCallLatency),
        [this] { Attempt(); });
}

void ManagedHost::OnAttemptRound(const kv::ProbeRound& round) {
  const bool has_new_contacts = !std::ranges::includes(urls_, contacts_);
  urls_.merge(contacts_);
  if (has_new_contacts) stored_contacts_ = urls_;
  std::vector<std::string> leaders;
  for (const auto& [url, peer] : round) {
    if (peer.ok() && !peer->leader_urls().empty()) leaders.push_back(peer->leader_urls(0));
  }
  if (!leaders.empty()) return EnrollAt(managed_.HostAt(leaders[cluster_.rng().Below(leaders.size())]));
  const std::chrono::milliseconds listened((cluster_.clock().now() - waiting_since_) / kMillisecond);
  if (has_new_contacts || !kv::CheckMayFound(waiting_probe_, round, listened).ok()) return Retry();
  // If a founder has voted before anything was committed, StorageInvariants reports the lost vote.
  CAIRN_ASSERT(committed_before_round_ == 0, "host {} founds a second cluster; the first has {} entries",
               number_, committed_before_round_);
  BecomeMember(number_);
  managed_.MaybeCrashAt("founding", this);
}

void ManagedHost::EnrollAt(ManagedHost& leader) {
  leader.Refresh();
  if (leader.duties_ == nullptr) return Retry();
  After(kHostCallTimeout, [this] { Retry(); });
  if (!Reaches(leader)) return;
  const kv::MemberInfo self{
      .name = name_, .peer_urls = {url_}, .incarnation = raft::Incarnation{waiting_probe_.incarnation()}};
  leader.duties_->Enroll({.member = self}, [this, &leader, epoch = epoch_](std::optional<raft::NodeId> id) {
    if (epoch != epoch_ || !Reaches(leader) || (id && managed_.LosesResponse(5))) return;
    if (id) managed_.MaybeCrashAt("admission", this);
    // Such a crash comes before the ID is stored.
    After(ManagedCluster::kCrashWindow, [this, id] { OnEnrolled(id); });
  });
}

void ManagedHost::OnEnrolled(std::optional<raft::NodeId> id) {
  if (!id) return Retry();
  CAIRN_ASSERT(cluster_.member(id->value()).starts() == 0, "host {} would vote as member {}, without its log",
               number_, *id);
  if (has_files_) managed_.Note("a removed member returns");
  BecomeMember(id->value());
  managed_.MaybeCrashAt("learner", this);
}

void ManagedHost::BecomeMember(std::uint64_t id) {
  Enter(State::kStopped);
  cluster_.Retire(std::exchange(id_, id));
  cluster_.trace().Add(cluster_.clock().now(), TraceEvent::kJoin, number_, id);
  SimMember& member = cluster_.member(id);
  member.disk().Repair();
  member.ReplaceVolume({.files = {.incarnation = raft::Incarnation{waiting_probe_.incarnation()}}});
  member.SetNameAndUrl(name_, url_);
  has_files_ = true;
  Start();
}

// ---- As a member ----

void ManagedHost::ProbePeers() {
  const std::shared_ptr<const kv::Members> members = cluster_.process(id_).database().members();
  const raft::Core& core = cluster_.process(id_).replica().core();
  std::set<std::string> urls;
  if (!core.leader()) urls = managed_.ListedUrls();
  recorded_urls_.clear();
  for (const kv::MemberInfo& peer : members->members) {
    recorded_urls_.insert(peer.peer_urls.at(0));
    const SimMember& machine = cluster_.member(peer.id.value());
    const bool has_stream = machine.up() && !cluster_.net().IsCut(raft::NodeId{id_}, peer.id) &&
                            !machine.process().database().members()->WasRemoved(raft::NodeId{id_});
    if (!has_stream || (core.is_leader() && members->declared_size == 0)) urls.insert(peer.peer_urls.at(0));
  }
  ProbeAll(urls, &ManagedHost::OnPeerRound);
}

void ManagedHost::OnPeerRound(const kv::ProbeRound& round) {
  for (const auto& [url, peer] : round) {
    if (!peer.ok() || peer->state() != MemberProbe::RUNNING) continue;
    duties_->NoteRunning(raft::NodeId{peer->member()});
    if (peer->caller_removed()) return cluster_.Retire(id_);
  }
  const SimProcess& process = cluster_.process(id_);
  if (process.replica().core().is_leader() && process.database().members()->declared_size == 0 &&
      std::ranges::all_of(round, [](const auto& each) { return each.second.ok(); }))
    cluster_.Propose(id_, DeclareSizeCommand(managed_.founders(), /*initial=*/true));
  After(500 * kMillisecond, [this] { ProbePeers(); });
}

}  // namespace cairn::sim
