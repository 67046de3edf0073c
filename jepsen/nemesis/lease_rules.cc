// A lease whose last renewal reaches no disk, and whose holder then dies while leaders keep changing
// (docs/internals/leases.md).
#include <fmt/format.h>

#include "jepsen/nemesis/disaster/survivors.h"
#include "jepsen/nemesis/faults.h"
#include "jepsen/nemesis/transfer.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::seconds;
using std::chrono::steady_clock;

constexpr seconds kHolderTtl{10};
constexpr seconds kRenewedAfter{7};
// From the renewal. The slack allows a TTL, and the rest is for the restart, the elections and a busy
// machine.
constexpr seconds kLatestEnd{30};
constexpr char kHolderKey[] = "cairn-torture/unlogged-holder";

absl::Status OpenGatesAndStartAll(TortureCluster& cluster) {
  for (std::size_t node = 0; node < cluster.size(); ++node) cluster.node(node).gate().Open();
  return cluster.StartAll();
}

}  // namespace

absl::StatusOr<FaultRecord> InjectUnloggedRenewal(TortureCluster& cluster, Rng& rng) {
  kv::client::Client& client = cluster.client();
  CAIRN_RETURN_IF_ERROR(cluster.WaitAllServing(kDisasterTimeout));
  CAIRN_ASSIGN_OR_RETURN(const auto lease, client.lease().Grant(kHolderTtl));
  kv::client::pb::PutRequest put;
  put.set_key(kHolderKey);
  put.set_lease(lease.id());
  CAIRN_RETURN_IF_ERROR(client.kv().Put(put).status());
  CAIRN_RETURN_IF_ERROR(cluster.RunFor(kRenewedAfter - seconds(1)));
  // A log that waits for an earlier sync does not even write the renewal.
  for (std::size_t node = 0; node < cluster.size(); ++node) cluster.node(node).gate().Close();
  CAIRN_RETURN_IF_ERROR(cluster.RunFor(seconds(1)));
  const auto renewed = steady_clock::now();
  CAIRN_ASSIGN_OR_RETURN(const auto renewal, client.lease().KeepAliveOnce(lease.id()));
  const seconds told(renewal.ttl());
  if (told + std::chrono::ceil<seconds>(steady_clock::now() - renewed) < kHolderTtl)
    return absl::InternalError(fmt::format("a renewal without disks got a TTL of {} s", told.count()));
  cluster.KillAll();
  CAIRN_RETURN_IF_ERROR(OpenGatesAndStartAll(cluster));

  kv::client::pb::RangeRequest range;
  range.set_key(kHolderKey);
  CAIRN_RETURN_IF_ERROR(cluster.Await("the end of a lease during elections", kLatestEnd, [&] {
    if (const auto leader = cluster.FindLeader(kDisasterTimeout); leader.ok() && Pause(seconds(1)))
      TransferLeadership(cluster, *leader, PickOther(cluster, *leader, rng), seconds(2));
    const auto read = client.kv().Get(range);
    return read.ok() && read->kvs().empty();
  }));
  const auto lasted = std::chrono::floor<seconds>(steady_clock::now() - renewed);
  const std::string detail =
      fmt::format("a lease with a TTL of {} s lasted {} s", told.count(), lasted.count());
  if (lasted < told) return absl::InternalError(detail);
  return FaultAt({}, detail, [&cluster] { return OpenGatesAndStartAll(cluster); });
}

}  // namespace cairn::jepsen
