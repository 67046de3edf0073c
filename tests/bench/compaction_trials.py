"""The trials of what the removal of history costs one member."""

import random
import resource
import signal
import statistics
import time
from collections.abc import Iterator

from figures import Figure
from harness.client import Client
from harness.cluster import Node
from harness.footprint import bytes_read, cpu_seconds, settle
from harness.rpc import Rpc
from servers import Turn, threads_of

BACKGROUND = ("cairn-store", "rocksdb:low")  # Without the flushes, which do not depend on the removal.
BATCH = 1000  # Keys in one transaction of the load, and overwrites before each compaction.
VALUE = b"v" * 16
SECONDS = 3600  # The deadline of each step.
BRIEFLY, FULLY = 0.01, 1.5  # Seconds of quiet: longer than the pause between two steps of the compactor, and than its timers.
AFTER_START = 5  # Seconds. A timer may begin work that the start has put off, after the member has seemed idle.


def prefix(batch: int) -> bytes:
    return b"/key/%08d/" % batch


def key(number: int) -> bytes:
    return prefix(number // BATCH) + b"%03d" % (number % BATCH)


def load(client: Client, keys: int) -> None:
    """Encodes one transaction and changes its prefix, since encoding each would take longer than the member does."""
    first = Rpc.encode("Txn", success=[{"request_put": {"key": key(number), "value": VALUE}} for number in range(BATCH)])
    send = client.channel.unary_unary("/etcdserverpb.KV/Txn")
    batches = range(keys // BATCH)
    for start in batches[::8]:
        for call in [send.future(first.replace(prefix(0), prefix(batch)), SECONDS) for batch in batches[start:start + 8]]:
            call.result()


def used(node: Node) -> tuple[float, float]:
    return cpu_seconds(node), bytes_read(node) / 1e3


def since(node: Node, before: tuple[float, float]) -> tuple[float, float]:
    cpu, read = used(node)
    return cpu - before[0], read - before[1]


def compact(node: Node, client: Client, keys: int, compactions: int) -> Iterator[Figure]:
    """None is physical. Each counts from its request until the member is idle. A round adds the overwrites before it and any
    work that was put off. Scans and merges can be over a thousand compactions apart, so a shorter run may miss their share."""
    rpc, choice, alone = Rpc(node.client, seconds=SECONDS), random.Random(1), []
    # The first compaction after a load has work that no later one has.
    rpc.Compact(revision=client.status().header.revision)
    settle(node, FULLY, SECONDS)
    began = used(node)
    for _ in range(compactions):
        revision = client.put_many((key(number), VALUE) for number in choice.sample(range(keys), BATCH))
        settle(node, BRIEFLY, SECONDS)
        before = used(node)
        rpc.Compact(revision=revision)
        settle(node, BRIEFLY, SECONDS)
        alone.append(since(node, before))
    settle(node, FULLY, SECONDS)
    cpu, read = zip(*alone)
    yield Figure(f"{keys:,} keys: mean CPU of a compaction", statistics.mean(cpu), "s")
    yield Figure(f"{keys:,} keys: its most CPU", max(cpu), "s")
    yield Figure(f"{keys:,} keys: its mean reads", statistics.mean(read), "kB")
    yield Figure(f"{keys:,} keys: mean CPU of a round", since(node, began)[0] / compactions, "s")


def restart(node: Node, keys: int) -> Iterator[Figure]:
    """Counts a clean stop, the start up to the first read, and the background work that follows."""
    def of_ended_children() -> float:
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    before = of_ended_children() + cpu_seconds(node)
    node.signal(signal.SIGTERM)
    if (code := node.wait(SECONDS)) != 0:
        raise AssertionError(f"the member ended with {code}")
    stop = of_ended_children() - before
    node.start()
    node.cluster.wait_ready(seconds=SECONDS)
    time.sleep(AFTER_START)
    settle(node, FULLY, SECONDS)
    cpu, read = used(node)
    yield Figure(f"{keys:,} keys: CPU of a restart", stop + cpu, "s")
    yield Figure(f"{keys:,} keys: its reads", read, "kB")


def compaction_scale(turn: Turn) -> Iterator[Figure]:
    """A compaction and a restart beside a million and ten million keys that do not change.

    The target is a factor of two between the sizes, for the mean compaction and for the whole restart.
    """
    for keys in (turn.size(1_000_000, BATCH), turn.size(10_000_000, BATCH)):
        with (turn.cluster("--auto-compaction-retention=0", f"--max-txn-ops={BATCH}", nodes=1) as cluster,
              Client(cluster.nodes[0]) as client):
            node = cluster.nodes[0]
            load(client, keys)
            yield from compact(node, client, keys, turn.size(2000, 1))
            yield from restart(node, keys)
            if (found := node.metric("etcd_debugging_mvcc_keys_total")) != keys:
                raise AssertionError(f"the member has {found} of {keys} keys")


def background_seconds(node: Node) -> float:
    """Of the store's threads and RocksDB's compactions, once the member is idle."""
    settle(node, FULLY, SECONDS)
    return sum(time for (name, kind), time in threads_of(node).items() if kind == "seconds" and name.startswith(BACKGROUND))


def removal(turn: Turn) -> Iterator[Figure]:
    """The background CPU for each version of a million keys, of which few get most puts and a tenth none.

    Like Kubernetes, each part compacts to the revision at which the one before it ended. RocksDB may postpone a part of the
    removal until more is written, so the time during the writes counts too.
    """
    keys, versions = turn.size(1_000_000), turn.size(600_000)
    with turn.members(nodes=1, auth=False) as members:
        node, = members.cluster.nodes
        members.fill(keys)
        for part in range(3):
            revision, began = members.revision(), background_seconds(node)
            members.load(f"put --pipeline=100 --clients=4 --keys=zipf --key-space={keys * 9 // 10} --total={versions // 100}")
            written = background_seconds(node)
            if part > 0:
                members.root().Compact(revision=revision, physical=True)
                yield Figure("Background CPU for each put, while it is written", (written - began) / versions, "s")
                yield Figure(f"For each version, when a compaction removes {versions:,}",
                             (background_seconds(node) - written) / versions, "s")
