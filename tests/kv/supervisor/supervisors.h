#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kv/supervisor/supervisor.h"

namespace cairn::kv::supervisor {

// The supervisors of three members, without Raft. Calls and transfers succeed at once. Two processes get a
// stream as the transport would give it: one dials the other's recorded URL, and neither has one with that
// ID.
class Supervisors : public testing::Test {
 protected:
  struct Trouble {
    bool stalled = false;
    bool log_stalled = false;
    int delay_ms = 0;
    int cpu_ms = 10;  // Per sample.
    int run_queue_ms = 0;
  };

  // What outlasts a power cut.
  struct Disk {
    raft::ClusterId cluster;
    raft::Index last;
    raft::Lineage lineage;
  };

  static raft::RestoredState StateOf(const Disk& disk) {
    raft::RestoredState state;
    state.base.last.index = state.applied = disk.last;
    return state;
  }

  struct Process {
    Process(Options given, const Disk& disk, Facts first)
        : id(first.raft.self),
          options(std::move(given)),
          cluster(disk.cluster),
          last(disk.last),
          lineage(id, disk.lineage, StateOf(disk)),
          facts(std::move(first)),
          supervisor(options, facts, lineage) {}

    [[nodiscard]] Disk disk() const { return {.cluster = cluster, .last = last, .lineage = lineage.known()}; }

    const raft::NodeId id;
    const Options options;
    const raft::ClusterId cluster;
    raft::Index last;
    raft::LineageTracker lineage;
    Facts facts;
    Supervisor supervisor;
    Trouble trouble = {};
    Sample sample = {.duties = {{.name = "logging", .blocks_requests = false}, {.name = "applying"}}};
    std::set<Process*> connected = {};
    std::map<std::string, Process*> hosts = {};  // Where its own name resolution differs.
    std::vector<std::pair<std::string, Time>> hanging_calls = {};
    std::uint64_t frames_sent = 0;
    bool runs = true;
    bool is_paused = false;     // With `runs` off: calls to it hang.
    bool streams_last = false;  // With `runs` off: its peers do not notice.
    bool is_hidden = false;     // Only `hosts` leads to it.
    bool dials = true;
    Degradation::Level level = Degradation::Level::kNone;
    std::vector<SupervisorEvent> events = {};
    std::set<raft::NodeId> early_dials = {};
    int calls = 0;
  };

  Supervisors() {
    Members members;
    for (std::uint64_t id = 1; id <= 3; ++id) {
      const Options options = OptionsOf(id);
      members.config.voters.emplace_back(id);
      members.members.push_back({.id = raft::NodeId{id},
                                 .name = options.name,
                                 .peer_urls = options.peer_urls,
                                 .incarnation = options.incarnation});
    }
    members_ = std::make_shared<const Members>(std::move(members));
  }

  static Options OptionsOf(std::uint64_t id) {
    return {.run = {},
            .incarnation = raft::Incarnation{id},
            .name = fmt::format("n{}", id),
            .peer_urls = {fmt::format("http://n{}", id)}};
  }

  // It listens at the URL that it advertises.
  Process& Start(std::uint64_t id, Options options,
                 const Disk& disk = {
                     .cluster = raft::ClusterId{1}, .last = raft::Index{100}, .lineage = {}}) {
    options.run = raft::RunId{all_.size() + 1};
    Facts facts{.now = now_, .members = members_, .alarms = std::make_shared<const Alarms>(), .raft = {}};
    facts.raft.self = raft::NodeId{id};
    facts.raft.last = disk.last;
    return all_.emplace_back(std::move(options), disk, std::move(facts));
  }

  void StartAll(const std::function<void(std::uint64_t, Options&)>& change = [](auto, auto&) {}) {
    for (std::uint64_t id = 1; id <= 3; ++id) {
      Options options = OptionsOf(id);
      change(id, options);
      Start(id, std::move(options));
    }
  }

  void Tick() {
    now_ += Timing::kTick;
    for (const bool samples : {true, false}) {
      Connect();
      for (Process* follower : all_[leader_].connected) {
        if (Reaches(all_[leader_], *follower)) follower->last = all_[leader_].last;
      }
      for (Process& process : all_) Run(process, samples);
    }
  }

  void Pass(int seconds) {
    for (int step = 0; step < 4 * seconds; ++step) Tick();
  }

  void Append() { all_[leader_].last = Next(all_[leader_].last); }

  // For a process at `url` that has no member.
  virtual absl::StatusOr<v1::PeerReport> CallWaiting(const std::string& /*url*/,
                                                     const v1::PeerReport& /*request*/) {
    return absl::UnavailableError("no response");
  }

  cairn::v1::MemberDetails Describe(Process& process) {
    cairn::v1::MemberDetails details;
    process.supervisor.Describe(FactsOf(process), details);
    return details;
  }

  std::shared_ptr<const Members> members_;
  std::deque<Process> all_;
  std::set<std::pair<std::size_t, std::size_t>> cut_;  // Indexes into `all_`.
  std::optional<Trouble> of_any_leader_;
  std::optional<std::size_t> lagging_;
  std::size_t leader_ = 0;
  int transfers_ = 0;
  bool ever_degraded_ = false;

 private:
  [[nodiscard]] bool Reaches(const Process& from, const Process& to) const {
    const std::size_t a = from.options.run.value() - 1;
    const std::size_t b = to.options.run.value() - 1;
    return from.runs && to.runs && !cut_.contains({a, b}) && !cut_.contains({b, a});
  }

  static bool HasStreamWith(const Process& process, raft::NodeId id) {
    return std::ranges::count(process.connected, id, &Process::id) > 0;
  }

  Process* Resolve(const Process& from, const std::string& url) {
    if (from.hosts.contains(url)) return from.hosts.at(url);
    Process* found = nullptr;
    for (Process& to : all_) {
      if (to.options.peer_urls.front() == url && !to.is_hidden) found = &to;
    }
    return found;
  }

  bool Admits(Process& judge, const Process& other, bool dialled) {
    const raft::Hello hello{.cluster = other.cluster,
                            .member = other.id,
                            .receiver = judge.id,
                            .incarnation = other.options.incarnation,
                            .run = other.options.run,
                            .last = other.last,
                            .token_checksum = members_->HasPeerUrl(other.options.peer_urls.front(), {})
                                                  ? 0
                                                  : other.options.token_checksum};
    const MemberInfo* const member = members_->Find(other.id);
    return judge.supervisor.AdmitsStream(FactsOf(judge), hello, dialled) && !HasStreamWith(judge, other.id) &&
           member != nullptr && member->incarnation.value_or(hello.incarnation) == hello.incarnation;
  }

  void Connect() {
    for (Process& from : all_) {
      std::erase_if(from.connected, [&](Process* to) { return !Reaches(from, *to) && !to->streams_last; });
      from.frames_sent += from.runs ? 1 : 0;
    }
    for (Process& from : all_) {
      for (const MemberInfo& member : members_->members) {
        Process* const to = Resolve(from, member.peer_urls.front());
        if (!from.dials || to == nullptr || from.id == to->id || from.cluster != to->cluster ||
            !Reaches(from, *to) || HasStreamWith(from, to->id) || !Admits(*to, from, /*dialled=*/false) ||
            !Admits(from, *to, /*dialled=*/true))
          continue;
        from.connected.insert(to);
        to->connected.insert(&from);
      }
    }
  }

  const Facts& FactsOf(Process& process) {
    Process& leader = all_[leader_];
    Facts& facts = process.facts;
    facts.now = now_;
    facts.members = members_;
    facts.raft = {};
    facts.raft.self = process.id;
    facts.raft.cluster = process.cluster;
    facts.raft.term = facts.raft.last_term = raft::Term{1u + transfers_};
    facts.raft.config = members_->config;
    facts.raft.last = facts.raft.commit = facts.raft.applied = facts.raft.durable = process.last;
    if (leader.runs && (&process == &leader || process.connected.contains(&leader)))
      facts.raft.leader = leader.id;
    facts.streams.clear();
    for (const Process* peer : process.connected) {
      facts.streams[peer->id] = {.run = peer->options.run, .frames_received = peer->frames_sent};
      if (&process != &leader) continue;
      const bool lags = lagging_ && peer == &all_[*lagging_];
      facts.raft.followers.push_back(
          {.id = peer->id, .match = lags ? raft::Index{1} : peer->last, .active = true});
    }
    return facts;
  }

  Sample NextSample(Process& process) {
    const Trouble trouble =
        &process == &all_[leader_] ? of_any_leader_.value_or(process.trouble) : process.trouble;
    Sample& sample = process.sample;
    sample.time = now_;
    sample.duties[0].progress += trouble.log_stalled ? 0 : 1;
    sample.duties[1].progress += trouble.stalled ? 0 : 1;
    ++sample.timer_wakeups;
    ++sample.time_slices;
    sample.run_queue_wait += std::chrono::milliseconds(trouble.run_queue_ms);
    sample.timer_delay += std::chrono::milliseconds(trouble.delay_ms);
    sample.cpu_time += std::chrono::milliseconds(trouble.cpu_ms);
    return sample;
  }

  void Run(Process& process, bool samples) {
    if (!process.runs) return;
    const Acts acts = process.supervisor.RunStep(FactsOf(process),
                                                 samples ? std::optional(NextSample(process)) : std::nullopt);
    process.level = acts.level;
    process.runs = !acts.stop;
    ever_degraded_ |= acts.level != Degradation::Level::kNone;
    process.events.insert(process.events.end(), acts.events.begin(), acts.events.end());
    process.early_dials.insert(acts.dials.begin(), acts.dials.end());
    if (acts.appends_entry) Append();
    for (const raft::NodeId id : acts.disconnects) {
      const auto peer = std::ranges::find(process.connected, id, &Process::id);
      (*peer)->connected.erase(&process);
      process.connected.erase(peer);
    }
    std::erase_if(process.hanging_calls, [&](const auto& call) {
      if (now_ < call.second) return false;
      process.supervisor.OnResult(FactsOf(process), call.first, absl::DeadlineExceededError("timeout"));
      return true;
    });
    for (const Acts::Call& call : acts.calls) {
      ++process.calls;
      Process* const to = Resolve(process, call.url);
      if (to != nullptr && to->is_paused) {
        process.hanging_calls.emplace_back(call.url, now_ + Timing::kCall);
        continue;
      }
      absl::StatusOr<v1::PeerReport> result = CallWaiting(call.url, call.request);
      if (to != nullptr && Reaches(process, *to)) result = to->supervisor.Respond(FactsOf(*to), call.request);
      process.supervisor.OnResult(FactsOf(process), call.url, std::move(result));
    }
    if (!acts.transfer_to) return;
    leader_ = acts.transfer_to->value() - 1;
    ++transfers_;
  }

  Time now_ = Time(std::chrono::hours(1));
};

}  // namespace cairn::kv::supervisor
