"""The trials of a store with much data."""

import concurrent.futures
import time
from collections.abc import Callable, Iterator

from figures import Figure
from harness import footprint
from harness.cluster import wait_for, wait_for_port
from harness.rpc import Rpc
from load_trials import CROWD, counted_quotas
from servers import TIMEOUT, Members, Turn, timed


def memory(turn: Turn) -> Iterator[Figure]:
    """The memory of one member with a million keys, and its restart."""
    keys = turn.size(1_000_000)
    with turn.members(nodes=1, auth=False, tuned=False) as members:
        node, = members.cluster.nodes
        # Unlike fill(), this is the same load for every server.
        members.load(f"put --lean {CROWD} --keys=sequential --key-space={keys} --total={keys}")
        # File pages can be reclaimed: etcd maps its whole database, and cairn does not.
        yield Figure(f"Memory of a member with {keys:,} keys, without file-backed pages",
                     (footprint.memory(node, "RssAnon") + footprint.memory(node, "RssShmem")) / 1e6, "MB")
        node.process.terminate()
        node.wait(TIMEOUT)
        began = time.monotonic()
        node.start()
        wait_for_port(int(node.client.rpartition(":")[2]))  # A refused connection would add gRPC's backoff to the result.
        rpc = Rpc(node.client, seconds=TIMEOUT)
        rpc.start("Range", key=b"any").result()
        yield Figure("Its restart, to the first linearizable read", time.monotonic() - began, "s")
        began = time.monotonic()
        page = rpc.Range(key=b"0" * 32, range_end=b"%032d" % (keys // 2), limit=500)  # Its response counts them all.
        yield Figure("Then the first page of 500 out of half of the keys", time.monotonic() - began, "s")
        assert page.count == keys // 2, f"a list counted {page.count} keys instead of {keys // 2}"


def maintain(members: Members) -> None:
    """Returns when the backup is read and the learner has caught up; the compaction may still be running."""
    cluster, root = members.cluster, members.root()
    root.Compact(revision=members.revision())
    with concurrent.futures.ThreadPoolExecutor() as pool:
        chunks = root.channel.unary_stream("/etcdserverpb.Maintenance/Snapshot")(b"", TIMEOUT)
        backup = pool.submit(sum, map(len, chunks))
        learner = cluster.new_node("learner")
        cluster.nodes.remove(learner)  # Loads go to the voters.
        root.MemberAdd(peerURLs=[learner.peer_url], isLearner=True)
        learner.join(f"{cluster.founders},{learner.name}={learner.peer_url}")
        try:
            wanted, applied = members.revision(), "etcd_debugging_mvcc_current_revision"
            wait_for(lambda: (learner.metric(applied) or 0) >= wanted, "the learner to catch up", TIMEOUT)
            backup.result()
        finally:
            learner.kill()


def slowest_put_during(action: Callable[[], object], rpc: Rpc) -> tuple[float, float]:
    """The seconds of the action, and of the slowest put meanwhile."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        seconds, slowest = pool.submit(timed, action), 0.0
        while concurrent.futures.wait([seconds], 0.002).not_done:
            slowest = max(slowest, timed(lambda: rpc.start("Put", key=b"other").result()))
    return seconds.result(), slowest


def maintenance(turn: Turn) -> Iterator[Figure]:
    """Puts into a million keys, also beside a compaction, a backup, a new learner and a new quota."""
    keys = turn.size(1_000_000)
    with turn.members(auth=False) as members, concurrent.futures.ThreadPoolExecutor() as pool:
        members.fill(keys)
        load = f"put {CROWD} --key-space={keys}"
        load += f" --rate={members.load(load, 3)['per_second'] / 4:.0f}"  # This also creates the history to compact.
        # The warm-up drains the backlog of the fill.
        quiet = members.load(f"{load} --warm-up={turn.seconds(5)}", 8)
        yield quiet.rate(f"A quarter of the highest rate of puts into {keys:,} keys")
        yield quiet.latency("p99 latency at that rate", "p99")
        during = pool.submit(members.load, load, 8)
        maintain(members)
        yield during.result().latency("The same in the first seconds of a compaction, a backup and a learner's catch-up", "p99")

        def set_quota() -> None:
            members.root().SetQuota(prefix=b"0", limit_bytes=1 << 40)
            assert counted_quotas(members) == [keys]

        seconds, slowest = slowest_put_during(set_quota, members.root())
        yield Figure("Counting those keys for a new quota", seconds, "s")
        yield Figure("Another client's slowest put meanwhile", slowest, "s")


def large_store(turn: Turn) -> Iterator[Figure]:
    """One member with 4 GB of 4 KB values, of which half are updated."""
    keys = turn.size(1_000_000, 1000)
    with turn.members(nodes=1, auth=False) as members:
        node, = members.cluster.nodes
        load = f"put --lean --clients=256 --channels=1 --key-space={keys} --value-size=4000"
        members.load(f"{load} --keys=sequential --total={keys}")
        disk = max(sum(footprint.file_sizes(node.data)) for _ in members.parts(10, f"{load} --total={keys // 20}"))
        yield Figure(f"Peak memory with {keys * 4 / 1e6:g} GB", footprint.memory(node, "VmHWM") / 2**20, "MiB")
        yield Figure("Peak disk use ÷ live data", disk / (keys * 4032))


def growth(turn: Turn) -> Iterator[Figure]:
    """Puts into a hundred thousand keys and into ten million; needs 15 GB of disk."""
    with turn.members() as members:
        for keys in (turn.size(100_000), turn.size(10_000_000)):
            members.fill(keys)
            for order in ("zipf", "uniform"):
                # The warm-up excludes the fill's backlog and cold reads of the index. The run is long enough for its flushes.
                load = f"put {CROWD} --key-space={keys} --keys={order} --warm-up={turn.seconds(20)}"
                yield members.load(load, 20).rate(f"Puts per second into {keys:,} keys, {order}")
