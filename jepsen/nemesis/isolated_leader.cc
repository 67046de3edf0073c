#include <fmt/format.h>

#include <future>
#include <vector>

#include "jepsen/cluster/cluster.h"
#include "jepsen/cluster/prober.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/nemesis.h"
#include "jepsen/nemesis/transfer.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// An isolated leader appends entries that never commit, while the others move on (Raft, Figure 7).

using std::chrono::milliseconds;

constexpr std::chrono::seconds kStepDown{20};
constexpr milliseconds kElection{1000};

}  // namespace

absl::StatusOr<FaultRecord> InjectDeposedLeader(TortureCluster& cluster, Rng& rng) {
  const auto old = cluster.FindLeader(kElection);
  if (!old.ok()) return Missed({}, "there was no leader", ThenHealLinks(cluster));
  const bool delivers = rng.Chance(1, 2);
  StallLinksOf(cluster, *old);
  Prober(cluster, Prober::Only{*old}).FirstAcknowledgement(milliseconds(400)).IgnoreError();
  const bool stepped_down = PollUntil(kStepDown, [&] {
    const auto status = cluster.StatusOf(*old);
    return !status.ok() || !IsLeader(*status);
  });
  if (!stepped_down && !interrupted) {
    return absl::InternalError(
        fmt::format("n{} still leads after {} s without a quorum", *old + 1, kStepDown.count()));
  }
  // After a second leader change, the first probe is at an index where the old leader has a conflicting
  // entry.
  if (const auto next = cluster.FindLeader(kElection); next.ok()) {
    std::size_t third = 0;
    while (third == *old || third == *next) ++third;
    TransferLeadership(cluster, *next, third, kElection);
  }
  if (delivers) {
    // Isolate all members, so that they have no leader when the delayed messages arrive.
    for (std::size_t node = 0; node < cluster.size(); ++node) StallLinksOf(cluster, node);
    Pause(kElection);
  } else {
    SetLinksOf(cluster, *old, {.reset = true});
    Pause(milliseconds(50));
  }
  SetLinksOf(cluster, *old, {});
  return FaultAt({*old}, delivers ? "deposed; its messages arrive late" : "deposed; its messages are lost",
                 ThenHealLinks(cluster));
}

namespace {

// A leader is isolated with messages in flight, and a slow clock keeps it from stepping down. Reads are timed
// for the two moments at which a stale one is likeliest: before the next leader has committed, and when
// delayed heartbeat responses reach the old one.

constexpr milliseconds kInFlight{60};  // More than a heartbeat interval.
constexpr int kSlowRate = 50;          // Per mille.

// 0 if the member does not respond.
std::int64_t AppliedRevision(TortureCluster& cluster, std::size_t node) {
  const auto status = cluster.StatusOf(node);
  return status.ok() ? status->header().revision() : 0;
}

// The read may fail, but must not return less than a revision that was applied before it began.
std::future<absl::Status> StartCheckedRead(TortureCluster& cluster, std::size_t node, std::int64_t applied) {
  return std::async(std::launch::async, [&cluster, node, applied] {
    kv::client::pb::RangeRequest request;
    request.set_key("any");
    const auto response = cluster.client().kv().GetAt(
        node, request,
        {.timeout = milliseconds(2000), .backoff = {.first = milliseconds(5), .last = milliseconds(20)}});
    if (!response.ok() || response->header().revision() >= applied) return absl::OkStatus();
    return absl::DataLossError(
        fmt::format("stale read: n{} returned revision {} after another node had applied {}", node + 1,
                    response->header().revision(), applied));
  });
}

absl::Status IsolateAndReadAtOthers(TortureCluster& cluster, std::size_t old) {
  const std::int64_t applied = AppliedRevision(cluster, old);
  StallLinksOf(cluster, old);
  absl::Status status = cluster.node(old).clock().SetRate(kSlowRate);
  std::vector<std::future<absl::Status>> reads;
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    if (node == old) continue;
    cluster.node(node).gate().Delay(kInFlight);  // Delays the next leader's first commit.
    reads.push_back(StartCheckedRead(cluster, node, applied));
  }
  for (std::future<absl::Status>& read : reads) status.Update(read.get());
  for (std::size_t node = 0; node < cluster.size(); ++node) cluster.node(node).gate().Open();
  return status;
}

}  // namespace

absl::StatusOr<FaultRecord> InjectStaleLeader(TortureCluster& cluster, Rng& rng) {
  const auto old = cluster.FindLeader(milliseconds(1000));
  if (!old.ok()) return Missed({}, "there was no leader");
  SetLinksOf(cluster, *old, {.delay = kInFlight});
  Pause(milliseconds(rng.Between(300, 600)));
  cluster.clock_gain().Begin(kSlowRate, std::chrono::steady_clock::now());
  absl::Status status = IsolateAndReadAtOthers(cluster, *old);
  Pause(milliseconds(300));  // For the clients to write.
  const std::size_t other = PickOther(cluster, *old, rng);
  std::future<absl::Status> read = StartCheckedRead(cluster, *old, AppliedRevision(cluster, other));
  Pause(kInFlight);
  cluster.network().SetLink(other, *old, {});
  Pause(kInFlight);
  cluster.network().Heal();
  status.Update(cluster.node(*old).clock().SetRate(1000));
  cluster.clock_gain().End(std::chrono::steady_clock::now());
  status.Update(read.get());
  CAIRN_RETURN_IF_ERROR(status);
  return FaultAt({*old}, "isolated as leader, with a slow clock");
}

}  // namespace cairn::jepsen
