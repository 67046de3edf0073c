#include "kv/etcd/swap/candidate.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/etcd/swap/log_transfer.h"
#include "kv/store/schema/schema.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::swap {
namespace {

absl::StatusOr<v1::DataSummary> BuildFromOwnLog(const ConvertedStore& store, EtcdFiles& etcd,
                                                const Settings& settings, const Progress& progress) {
  LogInfo("importing etcd's database",
          {{"step", "import"}, {"bytes", fmt::to_string(etcd.database.file().bytes())}});
  const std::uint64_t imported = etcd.database.consistent_index();
  const std::uint64_t last = etcd.log.last().index;
  const auto scan = [&](EtcdLog::Visit visit) {
    LogInfo("applying the rest of etcd's log",
            {{"step", "replay"}, {"entries", fmt::to_string(std::max(last, imported) - imported)}});
    return etcd.log.ScanAfter(imported, visit);
  };
  return store.Build(etcd.database, {.members = etcd.members, .last_index = last, .scan = scan}, settings,
                     progress);
}

}  // namespace

absl::StatusOr<v1::DataSummary> BuildCandidate(const ConvertedStore& store, EtcdFiles& etcd,
                                               const State& proposer, const Peers& peers,
                                               const Settings& settings, const Progress& progress) {
  if (proposer.member() == etcd.log.member()) return BuildFromOwnLog(store, etcd, settings, progress);
  const std::uint64_t imported = etcd.database.consistent_index();
  const std::uint64_t last = proposer.origin().last_index();
  // The proposer's log may have replaced the entries that are not known to be committed.
  const std::uint64_t shared = std::max(imported, std::min(etcd.log.commit(), last));
  CAIRN_ASSIGN_OR_RETURN(const Peers::Connection ask, peers.Connect(proposer.member()));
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
  return store.Build(etcd.database, {.members = members, .last_index = last, .scan = scan}, settings,
                     progress);
}

}  // namespace cairn::kv::etcd::swap
