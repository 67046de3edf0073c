// Slow disks and lines that last: the cluster must make progress before they are healed.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include "jepsen/nemesis/disaster/survivors.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "jepsen/nemesis/transfer.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

// The bounds are multiples of a step, which is the slowest sync plus the longest round trip. An election
// takes four syncs in a row, each of which may queue behind another, and a vote may split. Later, a slow
// leader may hand over to a faster member, and expiry takes several commits after each change.
constexpr int kStepsPerElection = 20;
constexpr int kStepsPerCommit = 10;
constexpr int kStepsPerExpiry = 16;
constexpr int kStepsPerSnapshot = 20;
// Added to each bound, for the election timeout and a busy machine.
constexpr milliseconds kBusyMachine{5000};
constexpr milliseconds kProgressPoll{50};

constexpr std::chrono::seconds kDeadHolderTtl{3};
constexpr milliseconds kExpiryDelay{1000};  // Beyond the TTL and the commits that expiry needs.
constexpr char kDeadHolderKey[] = "cairn-torture/dead-holder";

// The lagging member's line. The leader takes puts at twice this rate, so the lag grows by a second a second.
constexpr std::int64_t kThinLineRate = 250'000;
constexpr milliseconds kBacklogTime{7000};
constexpr milliseconds kBacklogInterval{100};
constexpr std::size_t kBacklogValueBytes = 2 * kThinLineRate * kBacklogInterval.count() / 1000;
constexpr std::int64_t kWorkloadEntryBytes = 256;  // An estimate.

enum class LeaderEnd : std::uint8_t { kNone, kKill, kIsolate };

struct SlowConditions {
  std::vector<milliseconds> syncs;  // By member.
  milliseconds delay{0};            // Of every link, each way.
  std::optional<std::size_t> lagging = {};
  bool lagging_restarts = false;  // It is down while the backlog grows, and may then need a snapshot.
  LeaderEnd leader_end = LeaderEnd::kNone;

  milliseconds step() const { return std::ranges::max(syncs) + 2 * delay; }
};

SlowConditions DrawSlowSyncs(const TortureCluster& cluster, std::size_t leader, Rng& rng) {
  constexpr std::array kSyncsMs = {400, 800, 2000};
  const milliseconds sync(kSyncsMs[rng.Below(kSyncsMs.size())]);
  SlowConditions conditions{.syncs = std::vector(cluster.size(), sync), .leader_end = LeaderEnd::kKill};
  if (rng.Chance(1, 2)) {
    std::ranges::fill(conditions.syncs, milliseconds(0));
    conditions.syncs[PickOther(cluster, leader, rng)] = sync;
  }
  return conditions;
}

SlowConditions DrawBacklog(const TortureCluster& cluster, std::size_t leader, Rng& rng) {
  return {.syncs = std::vector(cluster.size(), milliseconds(0)), .lagging = PickOther(cluster, leader, rng)};
}

SlowConditions DrawMix(const TortureCluster& cluster, std::size_t leader, Rng& rng) {
  constexpr std::array kSyncsMs = {1, 10, 50, 200, 700, 2000};
  SlowConditions conditions;
  for (std::size_t node = 0; node < cluster.size(); ++node)
    conditions.syncs.emplace_back(kSyncsMs[rng.Below(kSyncsMs.size())]);
  conditions.delay = milliseconds(rng.Below(41));
  conditions.leader_end = std::array{LeaderEnd::kNone, LeaderEnd::kKill, LeaderEnd::kIsolate}[rng.Below(3)];
  if (rng.Chance(1, 2)) {
    conditions.lagging = PickOther(cluster, leader, rng);
    conditions.lagging_restarts = rng.Chance(1, 2);
  }
  return conditions;
}

std::string DescribeConditions(const SlowConditions& conditions, std::size_t leader) {
  std::vector<std::string> syncs;
  for (const milliseconds sync : conditions.syncs) syncs.push_back(fmt::to_string(sync.count()));
  std::string text = fmt::format("syncs of {} ms, a round trip of {} ms", JoinText(syncs, "/"),
                                 2 * conditions.delay.count());
  if (conditions.lagging) {
    text += fmt::format(", n{} {} on a thin line", *conditions.lagging + 1,
                        conditions.lagging_restarts ? "returns" : "lags");
  }
  if (conditions.leader_end == LeaderEnd::kNone) return text;
  return fmt::format("{}, the leader n{} {}", text, leader + 1,
                     conditions.leader_end == LeaderEnd::kKill ? "killed" : "isolated");
}

// One request to `node`, which is not abandoned for another attempt however slow the member is.
template <typename Stub, typename Request, typename Response>
absl::StatusOr<Response> CallMember(TortureCluster& cluster, std::size_t node, milliseconds timeout,
                                    const Request& request,
                                    grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                                 Response*)) {
  const kv::client::CallOptions options{
      .timeout = timeout, .dial_timeout = milliseconds(300), .attempt_timeout = timeout};
  return cluster.client().caller().Call(kv::client::CallKind::kWrite, options, node, request, method);
}

class LastingFault final : public Nemesis {
 public:
  using Draw = SlowConditions (*)(const TortureCluster& cluster, std::size_t leader, Rng& rng);
  explicit LastingFault(Draw draw) : draw_(draw) {}

  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    CAIRN_ASSIGN_OR_RETURN(first_leader_, cluster.FindLeader(kDisasterTimeout));
    conditions_ = draw_(cluster, first_leader_, rng);
    const std::string detail = DescribeConditions(conditions_, first_leader_);
    CAIRN_RETURN_IF_ERROR(Annotate(Impose(cluster, rng), detail));
    const absl::StatusOr<std::string> times = RequireProgress(cluster);
    CAIRN_RETURN_IF_ERROR(Annotate(times.status(), "no progress with " + detail));
    return FaultAt({}, fmt::format("{}: {}", detail, *times));
  }

  absl::Status End(TortureCluster& cluster) override {
    cluster.network().Heal();
    for (std::size_t node = 0; node < cluster.size(); ++node) cluster.node(node).gate().Open();
    return cluster.StartAll();
  }

 private:
  // The disks become slow last, because the backlog and the lease need commits at a known pace.
  absl::Status Impose(TortureCluster& cluster, Rng& rng) {
    if (conditions_.delay > milliseconds(0)) {
      for (std::size_t node = 0; node < cluster.size(); ++node)
        SetLinksOf(cluster, node, {.delay = conditions_.delay});
    }
    if (conditions_.lagging) CAIRN_RETURN_IF_ERROR(BuildBacklog(cluster, *conditions_.lagging, rng));
    CAIRN_RETURN_IF_ERROR(cluster.Retry([&] { return LeaveDeadHolder(cluster); }));
    for (std::size_t node = 0; node < cluster.size(); ++node)
      cluster.node(node).gate().Delay(conditions_.syncs[node]);
    CAIRN_RETURN_IF_ERROR(cluster.RunFor(milliseconds(500)));
    if (conditions_.leader_end == LeaderEnd::kKill) cluster.Kill({first_leader_});
    if (conditions_.leader_end == LeaderEnd::kIsolate) Isolate(cluster, first_leader_);
    return absl::OkStatus();
  }

  absl::Status BuildBacklog(TortureCluster& cluster, std::size_t lagging, Rng& rng) {
    CAIRN_ASSIGN_OR_RETURN(const kv::client::pb::StatusResponse before, LeaderStatus(cluster));
    if (conditions_.lagging_restarts) cluster.Kill({lagging});
    SetLinksOf(cluster, lagging,
               {.delay = conditions_.delay, .bytes_per_second = kThinLineRate, .queue = milliseconds(500)});
    kv::client::pb::PutRequest request;
    request.set_key("cairn-torture/backlog");
    request.mutable_value()->resize(kBacklogValueBytes);
    for (auto next = steady_clock::now(), end = next + kBacklogTime; next < end; next += kBacklogInterval) {
      Pause(std::chrono::duration_cast<milliseconds>(next - steady_clock::now()));
      // Random bytes, since a snapshot's tables are compressed.
      std::ranges::generate(*request.mutable_value(), [&] { return static_cast<char>(rng.Next()); });
      CAIRN_RETURN_IF_ERROR(cluster.Retry([&] { return PutAtLeader(cluster, request).status(); }));
    }
    CAIRN_ASSIGN_OR_RETURN(const kv::client::pb::StatusResponse after, LeaderStatus(cluster));
    // The member may get the entries, and then a snapshot of the whole store.
    const auto entries = static_cast<std::int64_t>(after.raftindex() - before.raftindex());
    const std::int64_t bytes = entries * kWorkloadEntryBytes + after.dbsize();
    catch_up_ = 2 * (kBacklogTime + milliseconds(bytes * 1000 / kThinLineRate)) +
                kStepsPerSnapshot * conditions_.step();
    return cluster.Start(lagging);
  }

  absl::StatusOr<kv::client::pb::StatusResponse> LeaderStatus(TortureCluster& cluster) const {
    return cluster.client().maintenance().Status(first_leader_, {.timeout = kDisasterTimeout});
  }

  absl::StatusOr<kv::client::pb::PutResponse> PutAtLeader(TortureCluster& cluster,
                                                          const kv::client::pb::PutRequest& request) const {
    return CallMember(cluster, first_leader_, kBusyMachine, request, &kv::client::pb::KV::Stub::Put);
  }

  // Puts a key on a lease that nobody renews.
  absl::Status LeaveDeadHolder(TortureCluster& cluster) {
    kv::client::pb::LeaseGrantRequest grant;
    grant.set_ttl(kDeadHolderTtl.count());
    CAIRN_ASSIGN_OR_RETURN(
        const kv::client::pb::LeaseGrantResponse lease,
        CallMember(cluster, first_leader_, kBusyMachine, grant, &kv::client::pb::Lease::Stub::LeaseGrant));
    kv::client::pb::PutRequest request;
    request.set_key(kDeadHolderKey);
    request.set_lease(lease.id());
    CAIRN_ASSIGN_OR_RETURN(const kv::client::pb::PutResponse put, PutAtLeader(cluster, request));
    attached_revision_ = put.header().revision();
    ttl_ = std::max(kDeadHolderTtl, std::chrono::seconds(lease.ttl()));
    return absl::OkStatus();
  }

  // Each bound starts when the one before it is met. Returns the times that were needed.
  absl::StatusOr<std::string> RequireProgress(TortureCluster& cluster) const {
    const milliseconds step = conditions_.step();
    const milliseconds election = kStepsPerElection * step + kBusyMachine;
    const milliseconds commit = kStepsPerCommit * step + kBusyMachine;
    const milliseconds expiry = ttl_ + kExpiryDelay + kStepsPerExpiry * step + kBusyMachine;
    // Without the first leader, a majority may need the lagging member.
    const milliseconds backlog = LeaderEnded() ? catch_up_ : milliseconds(0);
    std::vector<std::string> times;
    const auto require = [&](const std::string& what, milliseconds bound, absl::FunctionRef<bool()> holds) {
      const auto began = steady_clock::now();
      absl::Status status = cluster.Await(what, bound, [&] { return Pause(kProgressPoll) && holds(); });
      times.push_back(fmt::format("{} in {} of {} ms", what, (steady_clock::now() - began) / milliseconds(1),
                                  bound.count()));
      return status;
    };
    CAIRN_RETURN_IF_ERROR(
        require("a leader", election + backlog, [&] { return Leader(cluster).has_value(); }));
    CAIRN_RETURN_IF_ERROR(require("a commit", commit + backlog, [&] { return Commits(cluster, commit); }));
    CAIRN_RETURN_IF_ERROR(require("an expiry", expiry, [&] { return Expired(cluster); }));
    CAIRN_RETURN_IF_ERROR(require("another commit", commit, [&] { return Commits(cluster, commit); }));
    return JoinText(times, ", ");
  }

  bool LeaderEnded() const { return conditions_.leader_end != LeaderEnd::kNone; }

  std::optional<std::size_t> Leader(TortureCluster& cluster) const {
    return LeaderOtherThan(cluster, LeaderEnded() ? std::optional(first_leader_) : std::nullopt);
  }

  bool Commits(TortureCluster& cluster, milliseconds timeout) const {
    const std::optional<std::size_t> leader = Leader(cluster);
    kv::client::pb::DeleteRangeRequest request;
    request.set_key("cairn-torture/absent");  // So it creates no revision.
    return leader &&
           CallMember(cluster, *leader, timeout, request, &kv::client::pb::KV::Stub::DeleteRange).ok();
  }

  // Reads locally, so that the check itself makes the leader write nothing.
  bool Expired(TortureCluster& cluster) const {
    const std::optional<std::size_t> leader = Leader(cluster);
    if (!leader) return false;
    kv::client::pb::RangeRequest request;
    request.set_key(kDeadHolderKey);
    request.set_serializable(true);
    const auto read = CallMember(cluster, *leader, kBusyMachine, request, &kv::client::pb::KV::Stub::Range);
    return read.ok() && read->header().revision() >= attached_revision_ && read->kvs().empty();
  }

  const Draw draw_;
  SlowConditions conditions_;
  std::size_t first_leader_ = 0;
  milliseconds catch_up_{0};  // The bound for the lagging member to get what it lacks.
  std::int64_t attached_revision_ = 0;
  std::chrono::seconds ttl_{0};
};

}  // namespace

std::unique_ptr<Nemesis> MakeLastingSyncs() { return std::make_unique<LastingFault>(DrawSlowSyncs); }
std::unique_ptr<Nemesis> MakeLastingBacklog() { return std::make_unique<LastingFault>(DrawBacklog); }
std::unique_ptr<Nemesis> MakeLastingMix() { return std::make_unique<LastingFault>(DrawMix); }

}  // namespace cairn::jepsen
