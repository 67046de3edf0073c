"""The trial of a live takeover from etcd and of the conversion of etcd's data directory."""

import concurrent.futures
import contextlib
import os
import statistics
import threading
import time
from collections.abc import Callable, Iterator

from figures import Figure
from harness import footprint, migration, replace_etcd
from harness.cluster import Cluster, wait_for
from harness.programs import run
from harness.rpc import Rpc
from servers import BIN, TIMEOUT, Members, Turn, timed

VALUE_BYTES = 1000
REVISIONS_PER_GB = 900_000
PROBE_INTERVAL = 0.01


def peak_memory(label: str, cluster: Cluster) -> Figure:
    return Figure(label, max(footprint.memory(node, "VmHWM") for node in cluster.nodes) / 2**20, "MiB")


@contextlib.contextmanager
def repeating(function: Callable[[], float]) -> Iterator[list[float]]:
    """Calls the function in a background loop, and yields the growing list of its results."""
    results, stopped = [], threading.Event()

    def loop() -> None:
        results.append(function())
        while not stopped.wait(PROBE_INTERVAL):
            results.append(function())

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        future = pool.submit(loop)
        try:
            yield results
        finally:
            stopped.set()
        future.result()


def writes(turn: Turn, cluster: Cluster, rate: int) -> contextlib.AbstractContextManager[None]:
    return Members(turn, cluster).background(f"put --rate={rate} --clients=1000 --channels=3 --value-size={VALUE_BYTES}")


def start(cluster: Cluster) -> None:
    """Entering a cluster would start it too, but with too short a timeout."""
    for node in cluster.nodes:
        node.start()
    cluster.wait_ready(seconds=TIMEOUT)


@contextlib.contextmanager
def filled_etcd(gigabytes: float) -> Iterator[Cluster]:
    with contextlib.ExitStack() as stack:
        etcd = stack.push(Cluster(migration.ETCD, 1, [f"--quota-backend-bytes={int((gigabytes + 8) * 1e9)}"]))
        snapshot = etcd.directory / "generated.db"
        run(BIN / "make_etcd_snapshot", snapshot, int(gigabytes * REVISIONS_PER_GB), VALUE_BYTES)
        migration.restore(snapshot, etcd)
        snapshot.unlink()
        os.sync()
        start(etcd)
        yield etcd


def lag(etcd: Cluster, cairn: Cluster, seconds: float) -> Iterator[Figure]:
    leader = cairn.leader()
    source, follower = Rpc(etcd.nodes[0].client), next(node for node in cairn.nodes if node is not leader)
    watch = Rpc(follower.client, seconds=TIMEOUT).stream("Watch")
    watch.send(create_request={"key": b"lag"}).read()

    def one() -> float:
        source.start("Put", key=b"lag").result()
        return timed(watch.read)

    with contextlib.closing(watch), repeating(one) as lags:
        time.sleep(seconds)
    yield Figure("Their lag at 2,000 writes/s: median", statistics.median(lags), "s")
    yield Figure("Their lag at 2,000 writes/s: p99", sorted(lags)[round(0.99 * (len(lags) - 1))], "s")


def cutover(cairn: Cluster) -> Iterator[Figure]:
    """Probes every member. A probe that fails ends the trial."""
    def probe(rpc: Rpc, method: str, fields: dict[str, object]) -> contextlib.AbstractContextManager[list[float]]:
        return repeating(lambda: timed(lambda: rpc.start(method, **fields).result()))

    members = [Rpc(node.client) for node in cairn.nodes]
    requests = {"Put": {"key": b"probe"}, "Range": {"key": b"probe"}, "LeaseKeepAlive": {"ID": members[0].LeaseGrant(TTL=60).ID}}
    with contextlib.ExitStack() as stack:
        calls = [stack.enter_context(probe(rpc, method, fields)) for rpc in members for method, fields in requests.items()]
        seconds = timed(replace_etcd.cut_over, cairn)
        time.sleep(1)
    yield Figure("`migrate cutover` at 500 writes/s, with the comparison", seconds, "s")
    yield Figure("The slowest put, get or renewal meanwhile", max(map(max, calls)), "s")


def takeover(turn: Turn, gigabytes: float) -> Iterator[Figure]:
    with filled_etcd(gigabytes) as etcd, contextlib.ExitStack() as stack:
        cairn = stack.push(turn.cluster(*replace_etcd.follow_flags(etcd), nodes=3))
        with writes(turn, etcd, 2000):
            yield Figure(f"Live takeover of {gigabytes:g} GB, until three members serve", timed(start, cairn), "s")
            wait_for(lambda: 0 <= replace_etcd.status(cairn)["lag_ms"] < 100, "cairn to catch up", TIMEOUT)
            yield from lag(etcd, cairn, turn.seconds(10))
        with writes(turn, cairn, 500):
            yield from cutover(cairn)
        yield peak_memory("Peak memory of a member in the takeover", cairn)


def swap(turn: Turn, gigabytes: float) -> Iterator[Figure]:
    with filled_etcd(gigabytes) as cluster:
        Members(turn, cluster).load("put --total=10000")  # A restored member's WAL is empty.
        revision = Rpc(cluster.endpoints).Put(key=b"last").header.revision
        cluster.nodes[0].kill()
        cluster.binary = turn.server.program
        yield Figure(f"Swap of one member with {gigabytes:g} GB, until it serves", timed(start, cluster), "s")
        assert Rpc(cluster.endpoints).Range(key=b"last").kvs[0].mod_revision == revision
        yield peak_memory("Its peak memory", cluster)


def migrate(turn: Turn) -> Iterator[Figure]:
    """A swap and a live takeover from the etcd in ETCD_BIN."""
    yield from swap(turn, 2 * turn.settings.scale)
    yield from takeover(turn, 0.5 * turn.settings.scale)
