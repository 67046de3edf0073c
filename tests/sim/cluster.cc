#include "tests/sim/cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "kv/model/command.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "tests/sim/client.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/supervised/supervised_cluster.h"
#include "tests/sim/watcher.h"

namespace cairn::sim {

using raft::NodeId;
using raft::Replica;

namespace {

// It is full, or does not work.
bool IsDiskError(const absl::Status& status) {
  return absl::IsResourceExhausted(status) || absl::IsUnavailable(status);
}

kv::Members FirstMembers(std::uint64_t count) {
  kv::Members members;
  for (std::uint64_t id = 1; id <= count; ++id) {
    members.config.voters.push_back(NodeId{id});
    members.members.push_back(
        {.id = NodeId{id}, .name = {}, .peer_urls = {fmt::format("http://m{}:2380", id)}});
  }
  return members;
}

}  // namespace

Payload AlarmCommand(etcdserverpb::AlarmRequest::AlarmAction action, etcdserverpb::AlarmType type) {
  etcdserverpb::AlarmRequest request;
  request.set_action(action);
  request.set_alarm(type);
  return kv::EncodeCommand(kv::CommandKind::kAlarm, request.SerializeAsString());
}

MemberOptions Cluster::SmallOptions() {
  MemberOptions options;
  options.replica.request_timeout = std::chrono::milliseconds(1500);
  options.replica.snapshot_count = 40;
  options.replica.snapshot_bytes = 1;
  options.replica.margin_entries = 20;
  options.replica.max_lag_bytes = 4 << 10;
  options.replica.throttled_bytes_per_second = 8 << 10;
  options.replica.core.max_append_entries = 8;
  options.replica.core.max_committed_bytes = 64;
  options.replica.max_sent_bytes = 256;
  options.replica.max_batch_hold = std::chrono::milliseconds(3);
  options.log_segment_bytes = 16 << 10;
  options.database.batch_bytes = 2 << 10;
  options.database.store.key_index_bytes = 8 << 10;
  options.database.store.record_cache_bytes = 128 << 10;
  options.database.store.response_journal_bytes = 512;
  options.database.store.reclaim_bytes = 0;
  // With a single thread, waiting for space in the index would deadlock.
  options.database.store.key_index_frozen_max = 1'000'000;
  return options;
}

Cluster::Cluster(const ClusterOptions& options)
    : rng_(options.seed),
      oracle_(clock_),
      net_(clock_, rng_,
           [this](NodeId from, NodeId to, raft::PeerMessage message) {
             const auto process = ProcessOf(to);
             if (process == nullptr) return;
             trace_.Add(clock_.now(), TraceEvent::kMessage, from.value(), to.value(), message.index());
             process->Receive(from, std::move(message));
           }),
      snapshots_(clock_, rng_, net_, [this](NodeId id) { return ProcessOf(id); }),
      env_{.clock = clock_,
           .rng = rng_,
           .net = net_,
           .oracle = oracle_,
           .triggers = triggers_,
           .trace = trace_,
           .send_snapshot = [this](NodeId from, NodeId to,
                                   raft::Term term) { snapshots_.Send(from, to, term); },
           .on_exit = [this](NodeId id, const absl::Status& why) { OnExit(id, why); },
           .process_of =
               [this](NodeId id) {
                 return id.value() <= size() && member(id.value()).up() ? &process(id.value()) : nullptr;
               },
           .supervise = [this](NodeId id) { supervised_->OnStart(id.value()); }},
      options_(options.member),
      genesis_(FirstMembers(options.members)),
      supervised_(std::make_unique<SupervisedCluster>(*this)) {
  for (std::uint64_t i = 0; i < options.members + options.spares; ++i) AddMachine();
}

Cluster::~Cluster() {
  clients_.clear();
  watchers_.clear();
  repairer_.reset();
  members_.clear();
}

// ---- Members ----

std::uint64_t Cluster::AddMachine() {
  const NodeId id{members_.size() + 1};
  members_.push_back(std::make_unique<SimMember>(id, options_, genesis_, env_));
  machines_.push_back(id.value());
  return id.value();
}

std::shared_ptr<SimProcess> Cluster::ProcessOf(NodeId id) const {
  const SimMember& member = *members_.at(id.value() - 1);
  return member.up() ? member.process().shared_from_this() : nullptr;
}

void Cluster::StartAll() {
  for (std::uint64_t id = 1; id <= size(); ++id) Start(id);
}

void Cluster::Start(std::uint64_t id) {
  const absl::Status status = TryStart(id);
  // No member loses data unless its disk is corrupted.
  CAIRN_ASSERT(status.ok() || IsDiskError(status), "member {}: {}", id, MessageOf(status));
}

absl::Status Cluster::TryStart(std::uint64_t id) {
  if (member(id).up() || IsRetired(id) || restart_disabled_.contains(id) || repairer_->IsRepairing(id))
    return absl::OkStatus();
  absl::Status status = member(id).Start();
  if (status.ok()) return status;
  member(id).disk().KillProcess();
  if (IsDiskError(status)) StartSoon(id);
  return status;
}

void Cluster::StartSoon(std::uint64_t id) {
  clock_.After(rng_.Between(kSecond / 2, 2 * kSecond), [this, id] { Start(id); });
}

void Cluster::Retire(std::uint64_t id) {
  if (member(id).up()) Crash(id, CrashKind::kProcess);
  retired_.insert(id);
}

void Cluster::Reinstate(std::uint64_t id) {
  retired_.erase(id);
  restart_disabled_.erase(id);
  if (std::ranges::count(machines_, id) == 0) machines_.push_back(id);
}

void Cluster::OnExit(NodeId id, const absl::Status& why) {
  trace_.Add(clock_.now(), TraceEvent::kFailure, id.value(), static_cast<std::uint64_t>(why.code()));
  if (why.message() == "removed") return Retire(id.value());
  if (!oracle_.enabled() && absl::IsFailedPrecondition(why)) {
    refusals_[id.value()] = MessageOf(why);
    Crash(id.value(), CrashKind::kProcess);
    return StartSoon(id.value());
  }
  CAIRN_ASSERT(absl::IsCancelled(why) || IsDiskError(why) || restart_disabled_.contains(id.value()),
               "member {} ends for a reason that no fault explains: {}", id, MessageOf(why));
  // Restarts it, as systemd would.
  Crash(id.value(), CrashKind::kProcess);
  StartSoon(id.value());
}

void Cluster::Crash(std::uint64_t id, CrashKind loss) {
  member(id).Crash(loss);
  for (const auto& client : clients_) client->MemberStopped(id);
  for (const auto& watcher : watchers_) watcher->MemberStopped(id);
  if (loss == CrashKind::kPower) return;
  for (const auto& other : members_) {
    if (other->up() && net_.Connected(NodeId{id}, other->id())) NotifyStreamBroken(other->id(), NodeId{id});
  }
}

void Cluster::NotifyStreamBroken(NodeId to, NodeId peer) {
  clock_.After(rng_.Between(kMillisecond, 5 * kMillisecond), [this, to, peer] {
    const auto process = ProcessOf(to);
    if (process == nullptr) return;
    process->Post([peer](Replica& replica) {
      replica.OnPeerUnreachable(peer);
      replica.OnStreamBroken(peer);
    });
  });
}

void Cluster::BreakStreams(std::uint64_t a, std::uint64_t b) {
  if (a == b) return;
  net_.BreakStreams(NodeId{a}, NodeId{b});
  if (member(a).up()) process(a).peer_port().Disconnect(NodeId{b});
  if (member(b).up()) process(b).peer_port().Disconnect(NodeId{a});
  NotifyStreamBroken(NodeId{a}, NodeId{b});
  NotifyStreamBroken(NodeId{b}, NodeId{a});
}

void Cluster::Isolate(std::uint64_t id) {
  for (const auto& other : members_) {
    if (other->id() != NodeId{id}) net_.CutBoth(NodeId{id}, other->id());
  }
}

std::optional<std::uint64_t> Cluster::Leader() const {
  std::optional<std::uint64_t> leader;
  raft::Term term;
  for (const auto& member : members_) {
    if (!member->up()) continue;
    const raft::Core& core = member->process().replica().core();
    if (!core.is_leader() || core.term() <= term) continue;
    leader = member->id().value();
    term = core.term();
  }
  return leader;
}

std::vector<std::uint64_t> Cluster::Members() const {
  std::vector<std::uint64_t> members;
  const auto leader = Leader();
  if (!leader) return members;
  for (const NodeId id : members_.at(*leader - 1)->process().status().config.All()) {
    members.push_back(id.value());
  }
  return members;
}

bool Cluster::RunUntil(const std::function<bool()>& condition, SimClock::Micros limit) {
  const SimClock::Micros end = clock_.now() + limit;
  while (!condition()) {
    if (clock_.now() >= end) return false;
    Run(kMillisecond);
  }
  return true;
}

// ---- Clients ----

std::shared_ptr<Cluster::Response> Cluster::Put(std::uint64_t id, const std::string& key,
                                                std::string* value) {
  etcdserverpb::PutRequest put;
  put.set_key(key);
  put.set_value(fmt::format("test.{}", ++values_));
  if (value != nullptr) *value = put.value();
  return Propose(id, kv::EncodeCommand(kv::CommandKind::kPut, put.SerializeAsString()), put.value());
}

std::shared_ptr<Cluster::Response> Cluster::Propose(std::uint64_t id, Payload command, std::string value) {
  auto response = std::make_shared<Response>();
  if (!member(id).up()) return response;
  if (oracle_.store().auth().has_version()) command = kv::EncodeAsUser({.user = "root"}, command.bytes());
  const Oracle::Write write = oracle_.BeginWrite(command, std::move(value));
  SimProcess& process = this->process(id);
  process.Propose(std::move(command), [this, write, response, &process](const auto& result) {
    CAIRN_ASSERT(++response->calls == 1, "write {} was answered twice", write.value);
    response->status = result.status();
    if (result.ok()) return oracle_.Written(write, process.responding_index(), **result);
    oracle_.NotWritten(write, result.status());
  });
  return response;
}

std::shared_ptr<Cluster::Response> Cluster::Read(std::uint64_t id, const std::string& key) {
  etcdserverpb::RangeRequest range;
  range.set_key(key);
  return Read(id, range);
}

std::shared_ptr<Cluster::Response> Cluster::Read(std::uint64_t id, const etcdserverpb::RangeRequest& range) {
  auto response = std::make_shared<Response>();
  if (!member(id).up()) return response;
  const Oracle::Read read = oracle_.BeginRead(range);
  SimProcess& process = this->process(id);
  process.ReadBarrier([this, read, response, &process](const absl::Status& status) {
    CAIRN_ASSERT(++response->calls == 1, "a read of {} was answered twice", read.request.key());
    response->status = status;
    if (status.ok())
      oracle_.CheckRead(read, process.applied(), process.database().reader().Range(read.request, {}));
  });
  return response;
}

std::shared_ptr<Cluster::Response> Cluster::Change(std::vector<raft::MembershipStep> steps) {
  auto response = std::make_shared<Response>();
  const auto leader = Leader();
  if (!leader) {
    ++response->calls;
    return response;
  }
  process(*leader).ChangeMembership({.steps = std::move(steps), .context = ""},
                                    [response](const auto& result) {
                                      ++response->calls;
                                      response->status = result.status();
                                    });
  return response;
}

void Cluster::AddClients(int clients, int watchers) {
  for (int i = 0; i < clients; ++i) {
    clients_.push_back(std::make_unique<Client>(clients_.size() + 1, *this));
  }
  for (int i = 0; i < watchers; ++i) {
    watchers_.push_back(std::make_unique<Watcher>(watchers_.size() + 1, *this));
  }
  StartClients();
}

void Cluster::StartClients() {
  for (const auto& client : clients_) client->Start();
}

void Cluster::StopClients() {
  for (const auto& client : clients_) client->Stop();
}

// ---- The end ----

// One that is lost may be a member until it has been replaced.
std::vector<std::uint64_t> Cluster::ServingMembers() const {
  std::vector<std::uint64_t> members = Members();
  std::erase_if(members, [this](std::uint64_t id) { return IsRetired(id); });
  return members;
}

void Cluster::CheckServes(std::uint64_t id) {
  const auto put = Put(id, "last");
  CAIRN_ASSERT(RunUntil([&] { return put->calls > 0; }, 3 * kSecond) && put->status.ok(),
               "a write through member {}: {}", id, MessageOf(put->status));
  const auto read = Read(id, "last");
  CAIRN_ASSERT(RunUntil([&] { return read->calls > 0; }, 3 * kSecond) && read->status.ok(),
               "a read through member {}: {}", id, MessageOf(read->status));
}

bool Cluster::AllCaughtUp() {
  return std::ranges::all_of(ServingMembers(), [this](std::uint64_t id) {
    return member(id).up() &&
           process(id).database().state_machine().recovered().last.index.value() == oracle_.applied();
  });
}

void Cluster::Heal() {
  triggers_.CancelAll();
  net_.Heal();
  net_.SetLinkQuality({});
  StopClients();
  for (const auto& member : members_) member->Repair();
  StartAll();
}

std::uint64_t Cluster::AnyMachine() {
  while (true) {
    const std::size_t place = rng_.Below(machines_.size());
    const std::uint64_t id = machines_[place];
    if (member(id).up() || !IsRetired(id)) return id;
    machines_.erase(machines_.begin() + static_cast<std::ptrdiff_t>(place));
  }
}

void Cluster::HealAndCheck() {
  Heal();
  CAIRN_ASSERT(RunUntil([&] { return Leader().has_value(); }, 5 * kSecond),
               "no leader 5 s after all faults ended");
  Run(5 * kSecond);  // Lets pending requests complete.
  CAIRN_ASSERT(Leader().has_value(), "the leader was lost without a fault");
  if (oracle_.store().no_space()) Propose(*Leader(), AlarmCommand(etcdserverpb::AlarmRequest::DEACTIVATE));
  CAIRN_ASSERT(RunUntil([&] { return !oracle_.store().no_space(); }, 3 * kSecond), "NOSPACE stays on");
  for (const std::uint64_t id : ServingMembers()) CheckServes(id);
  CAIRN_ASSERT(RunUntil([&] { return AllCaughtUp(); }, 3 * kSecond), "a member does not catch up");
  for (const std::uint64_t id : ServingMembers()) {
    oracle_.CheckState(NodeId{id}, process(id).database().reader());
  }
  // Renewals have stopped.
  CAIRN_ASSERT(RunUntil([&] { return oracle_.store().leases().empty(); }, 10 * kSecond),
               "{} leases do not end", oracle_.store().leases().size());
  for (const auto& watcher : watchers_) {
    CAIRN_ASSERT(RunUntil([&] { return watcher->CaughtUp(); }, 5 * kSecond),
                 "watcher {} waits for revision {} of {}", watcher->number(), watcher->next(),
                 oracle_.store().revision());
  }
}

}  // namespace cairn::sim
