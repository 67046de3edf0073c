#include "tests/sim/slow_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/model/command.h"
#include "tests/sim/holder.h"

namespace cairn::sim {
namespace {

using Micros = SimClock::Micros;

constexpr std::int64_t kHolderTtl = 10;
constexpr std::size_t kBacklogValueBytes = 10 << 10;
constexpr std::size_t kBacklogValues = 20;
// The most that a member may have to receive: the backlog in a snapshot, and the clients' writes.
constexpr std::size_t kCatchUpBytes = 3 * kBacklogValues * kBacklogValueBytes;
// The bulk data ahead of an entry on a paced stream: two windows, and one value.
constexpr std::size_t kQueuedBytes = 48 << 10;

class SlowRun {
 public:
  explicit SlowRun(Cluster& cluster) : cluster_(cluster), rng_(cluster.rng()) {}

  void Run() {
    cluster_.oracle().AssumeExactClocks();
    cluster_.StartAll();
    Require("a first leader", 5 * kSecond + 4 * ElectionTimeout(),
            [&] { return cluster_.Leader().has_value(); });
    cluster_.AddClients(2);
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id)
      AddHolder(static_cast<std::int64_t>(rng_.Between(2, kHolderTtl)), id);
    cluster_.Run(kSecond);
    DrawConditions();
    BuildBacklog();
    FailMinority();
    CheckCommits();
    CheckLeases();
    CheckStall();
  }

 private:
  [[nodiscard]] Micros ElectionTimeout() const {
    return static_cast<Micros>(cluster_.options().replica.core.election_ticks) * 10 * kMillisecond;
  }
  // A commit waits for the sync and the batch in flight, and then for its own.
  [[nodiscard]] Micros CommitTime() const {
    return 2 * (sync_ + apply_ + round_trip_) + TransferTime(kQueuedBytes);
  }
  // Followers notice a silent leader within two timeouts, or a stalled one within ten. The election takes
  // four syncs. The bound allows for one that fails.
  [[nodiscard]] Micros ElectionTime() const { return 12 * ElectionTimeout() + 8 * (sync_ + round_trip_); }
  [[nodiscard]] Micros TransferTime(std::size_t bytes) const { return bytes * kSecond / bytes_per_second_; }

  void Require(std::string_view what, Micros limit, const std::function<bool()>& condition) {
    CAIRN_ASSERT(cluster_.RunUntil(condition, limit), "no progress while slow: not {} within {} ms; {}", what,
                 limit / kMillisecond, conditions_);
  }

  Holder& AddHolder(std::int64_t ttl, std::uint64_t member) {
    holders_.emplace_back(cluster_, holders_.size() + 1, ttl, member).Start();
    return holders_.back();
  }

  template <std::size_t kCount>
  Micros OneOf(const std::array<Micros, kCount>& milliseconds) {
    return milliseconds.at(rng_.Below(kCount)) * kMillisecond;
  }

  void DrawConditions() {
    constexpr std::array<Micros, 8> kSyncs = {1, 1, 20, 100, 200, 400, 1500, 2000};
    constexpr std::array<Micros, 6> kApplies = {0, 0, 0, 20, 200, 500};
    const bool shared_storage = rng_.Chance(1, 3);
    const Micros shared_sync = OneOf(kSyncs);
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id) {
      const Micros sync = shared_storage ? shared_sync : OneOf(kSyncs);
      const Micros apply = OneOf(kApplies);
      cluster_.member(id).SlowDown(sync, apply);
      sync_ = std::max(sync_, sync);
      apply_ = std::max(apply_, apply);
      conditions_ += fmt::format("member {}: sync {} ms, apply {} ms", id, sync / 1000, apply / 1000);
      if (rng_.Chance(1, 3)) DrawLine(id);
      conditions_ += "; ";
    }
  }

  void DrawLine(std::uint64_t id) {
    const Micros delay = rng_.Between(kMillisecond, 40 * kMillisecond);
    const std::uint64_t bytes_per_second = std::uint64_t{32'000} << rng_.Below(5);
    cluster_.net().SetLine(raft::NodeId{id}, {.delay = delay, .bytes_per_second = bytes_per_second});
    round_trip_ = std::max(round_trip_, 4 * delay);  // The other end may have such a line too.
    bytes_per_second_ = std::min(bytes_per_second_, bytes_per_second);
    conditions_ += fmt::format(", line of {} ms and {} B/s", delay / 1000, bytes_per_second);
  }

  void WriteBacklog() {
    for (std::size_t i = 0; i < kBacklogValues; ++i) {
      etcdserverpb::PutRequest put;
      put.set_key("backlog");
      put.set_value(fmt::format("{:.<{}}", ++values_, kBacklogValueBytes));
      if (const auto leader = cluster_.Leader())
        cluster_.Propose(*leader, kv::EncodeCommand(kv::CommandKind::kPut, put.SerializeAsString()));
    }
  }

  // Members on thin lines fall behind. One that is down meanwhile may need a snapshot.
  void BuildBacklog() {
    const std::uint64_t absent = rng_.Between(1, cluster_.size());
    const bool stops = rng_.Chance(1, 3) && cluster_.Leader() != absent;
    if (stops) cluster_.Crash(absent, CrashKind::kProcess);
    WriteBacklog();
    cluster_.Run(rng_.Between(kSecond / 2, 8 * kSecond));
    cluster_.Start(absent);
    cluster_.Run(rng_.Below(kSecond));
    if (stops) conditions_ += fmt::format("member {} was down; ", absent);
  }

  void FailMinority() {
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id) majority_.push_back(id);
    const std::uint64_t failures = rng_.Chance(1, 5) ? 0 : (cluster_.size() - 1) / 2;
    for (std::uint64_t count = 0; count < failures; ++count) {
      const std::optional<std::uint64_t> leader = cluster_.Leader();
      const std::uint64_t victim =
          count == 0 && leader && rng_.Chance(4, 5) ? *leader : majority_.at(rng_.Below(majority_.size()));
      std::erase(majority_, victim);
      conditions_ += fmt::format("member {} {}; ", victim, Fail(victim));
    }
  }

  std::string_view Fail(std::uint64_t id) {
    switch (rng_.Below(5)) {
      case 0:
        cluster_.Crash(id, CrashKind::kProcess);
        return "is killed";
      case 1:
        cluster_.Crash(id, CrashKind::kPower);
        return "loses power";
      case 2:
        cluster_.Isolate(id);
        return "is isolated";
      case 3:
        cluster_.member(id).StallDisk(3600 * kSecond);
        return "has a stalled disk";
      default:
        cluster_.member(id).Pause(3600 * kSecond);
        return "is paused";
    }
  }

  void CheckCommits() {
    std::vector<std::shared_ptr<Cluster::Response>> puts;
    puts.reserve(majority_.size());
    for (const std::uint64_t id : majority_) puts.push_back(cluster_.Put(id, "slow"));
    Require("a write through each member of the majority",
            ElectionTime() + TransferTime(kCatchUpBytes) + 2 * kBacklogValues * apply_ + 4 * CommitTime(),
            [&] {
              for (std::size_t i = 0; i < puts.size(); ++i) {
                if (puts[i]->calls > 0 && !puts[i]->status.ok()) puts[i] = cluster_.Put(majority_[i], "slow");
              }
              return std::ranges::all_of(puts, [](const auto& put) { return put->status.ok(); });
            });
  }

  [[nodiscard]] raft::Term Term() const {
    raft::Term term;
    for (const std::uint64_t id : majority_)
      term = std::max(term, cluster_.process(id).replica().core().term());
    return term;
  }

  // A leader that is slower than the others hands over, which may cost a lease and delays the others. So this
  // needs a period without an election, and a second one must come.
  void CheckLeases() {
    constexpr int kAttempts = 3;
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
      if (CheckLeasesIn(Term())) return;
      CheckCommits();
    }
    CAIRN_ASSERT(false, "no progress while slow: the leader keeps changing; {}", conditions_);
  }

  // As Require(), but returns false if the term ends first.
  bool RequireIn(raft::Term term, std::string_view what, Micros limit,
                 const std::function<bool()>& condition) {
    Require(what, limit, [&] { return Term() != term || condition(); });
    return Term() == term;
  }

  // Starts a holder at each member of the majority. Once all have a lease, `disturb` runs, and they must keep
  // their leases for `duration`. Returns them, dead, or none if the term ends.
  std::vector<Holder*> HoldLeases(raft::Term term, Micros duration, const std::function<void()>& disturb) {
    std::vector<Holder*> holders;
    holders.reserve(majority_.size());
    for (const std::uint64_t id : majority_) holders.push_back(&AddHolder(kHolderTtl, id));
    const auto has_lease = [](const Holder* holder) { return holder->lease().has_value(); };
    if (RequireIn(term, "a lease for each holder", 15 * kSecond + 4 * CommitTime(),
                  [&] { return std::ranges::all_of(holders, has_lease); })) {
      disturb();
      static_cast<void>(cluster_.RunUntil([&] { return Term() != term; }, duration));
    }
    for (Holder* holder : holders) holder->Die();
    if (Term() != term) return {};
    for (const Holder* holder : holders)
      CAIRN_ASSERT(holder->leases_lost() == 0, "a live holder lost its lease under one leader; {}",
                   conditions_);
    return holders;
  }

  [[nodiscard]] bool HaveExpired(const std::vector<Holder*>& holders) const {
    return std::ranges::all_of(
        holders, [this](const Holder* holder) { return cluster_.oracle().HasExpired(*holder->lease()); });
  }

  // Returns false if the term ends.
  bool CheckLeasesIn(raft::Term term) {
    const std::vector<Holder*> holders =
        HoldLeases(term, 2 * kHolderTtl * kSecond, [this] { WriteBacklog(); });
    // A clock entry may be in flight. The next one shows the deadline, and a third ends the lease.
    return !holders.empty() &&
           RequireIn(term, "the end of the dead holders' leases",
                     (kHolderTtl + 1) * kSecond + 3 * CommitTime(), [&] { return HaveExpired(holders); });
  }

  // All disks hang for longer than the TTL. Then a power loss takes the renewals of that time, and a fast
  // cluster ends the leases as early as it may. The Oracle compares that with what the holders were told.
  void CheckStall() {
    // A leader whose write was late before the stall would rightly hand over.
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id) cluster_.member(id).SlowDown(0, 0);
    cluster_.Run(CommitTime());
    CheckCommits();
    const raft::Term term = Term();
    const Micros duration = rng_.Between(kHolderTtl * kSecond, 2 * kHolderTtl * kSecond);
    const std::vector<Holder*> holders = HoldLeases(term, duration, [this] {
      for (std::uint64_t id = 1; id <= cluster_.size(); ++id) cluster_.member(id).StallDisk(3600 * kSecond);
    });
    for (std::uint64_t id = 1; id <= cluster_.size(); ++id) {
      if (cluster_.member(id).up()) cluster_.Crash(id, CrashKind::kPower);
    }
    cluster_.Heal();
    Require("the end of the leases after a restart", 2 * kHolderTtl * kSecond + 4 * ElectionTimeout(),
            [&] { return HaveExpired(holders); });
  }

  Cluster& cluster_;
  Rng& rng_;
  std::deque<Holder> holders_;
  std::vector<std::uint64_t> majority_;
  std::uint64_t values_ = 0;
  std::string conditions_;  // For the report of a violation.
  // The worst of all members.
  Micros sync_ = 0;
  Micros apply_ = 0;
  Micros round_trip_ = 2 * kMillisecond;
  std::uint64_t bytes_per_second_ = UINT64_MAX;
};

}  // namespace

ClusterOptions SlowRunOptions(std::uint64_t seed, std::uint64_t members) {
  MemberOptions member;
  member.replica.core.reconnect_ticks = 150;
  member.replica.request_timeout = std::chrono::milliseconds(6400);
  if (seed % 8 == 0) {
    member.replica.core.election_ticks = 500;
    member.replica.core.heartbeat_ticks = 25;
  }
  // Sizes are no part of the timing. These let a short absence lead to a snapshot.
  member.replica.snapshot_count = 20;
  member.replica.snapshot_bytes = 1;
  member.replica.margin_entries = 10;
  member.database = Cluster::SmallOptions().database;
  return {.members = members, .seed = seed, .member = member};
}

void RunSlowly(Cluster& cluster) { SlowRun(cluster).Run(); }

}  // namespace cairn::sim
