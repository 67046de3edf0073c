#include <utility>

#include "tests/raft/core/trace_cluster.h"
#include "tests/raft/core/trace_describe.h"

namespace cairn::raft {

// disk, sync, apply, flush, crash, restart.

bool RunDiskCommand(TraceCluster& trace, const std::string& command, const TraceArguments& arguments) {
  TestCluster& cluster = trace.cluster();
  const NodeId id = arguments.Node(0);
  if (command == "disk") {
    // disk N manual|auto
    trace.SetManualDisk(id, arguments.Word(1) == "manual");
  } else if (command == "sync") {
    // sync N [writes=K]
    cluster.Sync(id, arguments.Number("writes", cluster.member(id).unsynced()));
    trace.DoAutomaticWork();
  } else if (command == "apply") {
    // apply N [entries=K]
    cluster.Apply(id, arguments.Number("entries", cluster.member(id).unapplied()));
    trace.DoAutomaticWork();
    trace.Print("{}: has applied up to {}", id, cluster.core(id).status().applied);
  } else if (command == "flush") {
    cluster.member(id).Flush();
  } else if (command == "crash") {
    // crash N [kept=K]: the first K writes in flight still reached the disk. kept=all: all of them did.
    const auto kept = arguments.named.find("kept");
    const bool all = kept != arguments.named.end() && kept->second == "all";
    cluster.Crash(id, all ? cluster.member(id).unsynced() : arguments.Number("kept", 0));
  } else if (command == "restart") {
    trace.ForgetStatus(id);
    cluster.Restart(id, 1000 + ++trace.restarts);
    trace.DoAutomaticWork();
    trace.Print("{}", DescribeMember(cluster.core(id)));
  } else {
    return false;
  }
  return true;
}

namespace {

// compact, snapshot, give, install.

// snapshot 1->2 [fails] [unreported]: the transfer in flight ends; unreported: the sender is not notified.
void EndTransfer(TraceCluster& trace, const TraceArguments& arguments) {
  TestCluster& cluster = trace.cluster();
  const auto link = TraceCluster::LinkOf(arguments.Word(0));
  auto& transits = cluster.snapshots();
  const auto at = std::find_if(transits.begin(), transits.end(), [&](const SnapshotTransit& transit) {
    return link && transit.from == link->first && transit.to == link->second;
  });
  if (at == transits.end()) return trace.Print("no snapshot is on its way");
  const SnapshotTransit transit = std::move(*at);
  transits.erase(at);
  trace.Print("{}->{}: snapshot {}", transit.from, transit.to, Describe(transit.meta.last));
  if (arguments.Word(1) == "unreported") return;
  cluster.FinishSnapshot(transit, arguments.Word(1) != "fails");
  trace.DoAutomaticWork();
}

// give 2 from=1 at=5 entry-term=1 term=1 voters=1,2,3 [learners=] [outgoing=]: a snapshot made by hand.
void Give(TraceCluster& trace, const TraceArguments& arguments) {
  const NodeId id = arguments.Node(0);
  SnapshotMeta meta{
      .last = {.term = Term{arguments.Number("entry-term", 1)}, .index = Index{arguments.Number("at", 0)}},
      .config = {},
      .time = trace.now};
  for (const std::uint64_t voter : arguments.Numbers("voters")) meta.config.voters.emplace_back(voter);
  for (const std::uint64_t voter : arguments.Numbers("outgoing")) meta.config.outgoing.emplace_back(voter);
  for (const std::uint64_t learner : arguments.Numbers("learners"))
    meta.config.learners.emplace_back(learner);
  trace.cluster().core(id).Step(
      NodeId{arguments.Number("from", 1)},
      {.term = Term{arguments.Number("term", 1)}, .body = InstallSnapshot{.meta = meta}});
  trace.After(id);
}

}  // namespace

bool RunSnapshotCommand(TraceCluster& trace, const std::string& command, const TraceArguments& arguments) {
  TestCluster& cluster = trace.cluster();
  const NodeId id = arguments.Node(0);
  if (command == "compact") {
    // compact N [to=INDEX]: flushes, and drops the log up to there; else all that is applied.
    cluster.member(id).Flush();
    cluster.member(id).Compact(
        Index{arguments.Number("to", cluster.member(id).store().flushed.last.index.value())});
    trace.After(id);
  } else if (command == "snapshot") {
    EndTransfer(trace, arguments);
  } else if (command == "give") {
    Give(trace, arguments);
  } else if (command == "install") {
    // install N [store]: a manual disk finishes it; store: only the first half, before the log is reset.
    if (arguments.Word(1) == "store") {
      cluster.member(id).InstallStore();
    } else {
      cluster.FinishInstall(id);
      trace.DoAutomaticWork();
    }
  } else {
    return false;
  }
  return true;
}

}  // namespace cairn::raft
