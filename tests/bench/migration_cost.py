"""Measures a live takeover from etcd and the conversion of etcd's data directory; a part of publish.py."""

import argparse
import concurrent.futures
import contextlib
import datetime
import json
import math
import os
import pathlib
import re
import sys
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("CAIRN_BIN", ROOT / "build" / "release" / "bin"))
sys.path.insert(0, str(ROOT / "tests" / "integration"))
os.environ.update(CAIRND=str(BIN / "cairnd"), CAIRNCTL=str(BIN / "cairnctl"), GRPC_ENABLE_FORK_SUPPORT="0")

import migration  # noqa: E402
import replace_etcd  # noqa: E402
from cluster import Cluster, wait_for  # noqa: E402
from rpc import Rpc  # noqa: E402

VALUE_BYTES = 1000
REVISIONS_PER_GB = 900_000
TIMEOUT = 1800
PROBE_INTERVAL = 0.01


def report(name, text):
    print(f"  {name:<32}{text}", flush=True)


def distribution(seconds):
    ordered = sorted(seconds)
    if not ordered:
        return "no calls"
    return ", ".join(f"{name} {1000 * ordered[round(quantile * (len(ordered) - 1))]:.1f} ms"
                     for name, quantile in (("p50", 0.5), ("p99", 0.99), ("max", 1)))


def peak_memory(cluster):
    statuses = (pathlib.Path(f"/proc/{node.process.pid}/status").read_text() for node in cluster.nodes)
    kib = max(int(re.search(r"VmHWM:\s*(\d+)", status)[1]) for status in statuses)
    return f"peak RSS {kib // 1024} MiB"


def timed(function, *arguments, **keywords):
    start = time.monotonic()
    function(*arguments, **keywords)
    return time.monotonic() - start


@contextlib.contextmanager
def repeating(function):
    """Calls the function in a background loop, and yields the growing list of its results."""
    results, stopped = [], threading.Event()

    def loop():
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


def put(cluster, *flags):
    return json.loads(migration.run(BIN / "cairn-bench", "put", "--endpoints", cluster.endpoints, "--value-size", VALUE_BYTES,
                                    "--warm-up=0", "--json", *flags).stdout)


@contextlib.contextmanager
def writes(name, cluster, rate):
    """An open-loop load in consecutive runs, because its duration is not known in advance."""
    with repeating(lambda: put(cluster, "--rate", rate, "--clients=1000", "--channels=3", "--duration=10")) as runs:
        yield
    operations, seconds, errors = (sum(run[field] for run in runs) for field in ("operations", "seconds", "errors"))
    report(name, f"{operations / seconds:.0f}/s, {errors} errors, max {max(run['max_us'] for run in runs) / 1000:.0f} ms")


def start(cluster):
    for node in cluster.nodes:
        node.start()
    cluster.wait_ready(seconds=TIMEOUT)


@contextlib.contextmanager
def new_cluster(binary, members, flags):
    with contextlib.ExitStack() as stack:
        yield stack.push(Cluster(binary, members, flags))  # Entering it would start it, with too short a timeout.


@contextlib.contextmanager
def filled_etcd(gigabytes, members):
    with new_cluster(migration.ETCD, members, [f"--quota-backend-bytes={int((gigabytes + 8) * 1e9)}"]) as etcd:
        if gigabytes:
            snapshot = etcd.directory / "generated.db"
            migration.run(BIN / "make_etcd_snapshot", snapshot, int(gigabytes * REVISIONS_PER_GB), VALUE_BYTES)
            migration.restore(snapshot, etcd)
            snapshot.unlink()
            os.sync()
        start(etcd)
        yield etcd


def measure_lag(etcd, cairn, seconds):
    leader = cairn.leader()
    source, follower = Rpc(etcd.nodes[0].client), next(node for node in cairn.nodes if node is not leader)
    watch = Rpc(follower.client, seconds=TIMEOUT).stream("Watch")
    watch.send(create_request={"key": b"lag"}).read()

    def lag():
        source.start("Put", key=b"lag").result()
        return timed(watch.read)

    with contextlib.closing(watch), repeating(lag) as lags:
        time.sleep(seconds)
    report("lag", distribution(lags))


def time_of_step(cairn, step):
    logs = "".join(node.log_text() for node in cairn.nodes)
    return datetime.datetime.fromisoformat(re.search(rf"^(\S+) .* step={step}\b", logs, re.MULTILINE)[1]).timestamp()


def measure_cutover(cairn):
    """Probes every member. A probe that fails ends the benchmark."""
    def probe(rpc, method, fields):
        return repeating(lambda: (time.time(), timed(lambda: rpc.start(method, **fields).result())))

    members = [Rpc(node.client) for node in cairn.nodes]
    requests = {"Put": {"key": b"probe"}, "Range": {"key": b"probe"}, "LeaseKeepAlive": {"ID": members[0].LeaseGrant(TTL=60).ID}}
    with contextlib.ExitStack() as stack:
        calls = {method: [stack.enter_context(probe(rpc, method, fields)) for rpc in members]
                 for method, fields in requests.items()}
        time.sleep(3)
        seconds = timed(replace_etcd.cut_over, cairn)
        time.sleep(1)
    verify, hold = time_of_step(cairn, "verify"), time_of_step(cairn, "hold")
    for name, first, last in (("before", 0, verify), ("in comparison", verify, hold), ("at takeover", hold, math.inf)):
        for method, by_member in calls.items():
            report(f"{method} {name}", distribution(took for began, took in sum(by_member, []) if first <= began + took < last))
    report("writes held", f"{1000 * (time_of_step(cairn, 'leases') - hold):.0f} ms")
    report("migrate cutover", f"{seconds:.1f} s, {peak_memory(cairn)}")


def measure_takeover(options, gigabytes):
    print(f"Live takeover of {gigabytes:g} GB", flush=True)
    with (filled_etcd(gigabytes, options.etcd_members) as etcd,
          new_cluster(BIN / "cairnd", 3, replace_etcd.follow_flags(etcd)) as cairn):
        with writes("puts to etcd", etcd, options.rate):
            report("load", f"{timed(start, cairn):.1f} s, {peak_memory(cairn)}")
            seconds = timed(wait_for, lambda: 0 <= replace_etcd.status(cairn)["lag_ms"] < 100, "cairn to catch up", TIMEOUT)
            report("catch-up", f"{seconds:.1f} s")
            measure_lag(etcd, cairn, options.seconds)
        with writes("puts to cairn", cairn, options.forwarded_rate):
            measure_cutover(cairn)


def measure_swap(gigabytes):
    print(f"Swap of {gigabytes:g} GB", flush=True)
    with filled_etcd(gigabytes, 1) as cluster:
        put(cluster, "--total=10000")  # A restored member's WAL is empty.
        revision = Rpc(cluster.endpoints).Put(key=b"last").header.revision
        seconds = timed(replace_etcd.swap, cluster, TIMEOUT)
        assert Rpc(cluster.endpoints).Range(key=b"last").kvs[0].mod_revision == revision
        report("conversion", f"{seconds:.1f} s, {peak_memory(cluster)}, {revision} revisions")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--live-gb", type=float, nargs="*", default=[2], help="database size of each live takeover")
    parser.add_argument("--swap-gb", type=float, nargs="*", default=[0.5, 5], help="database size of each conversion")
    parser.add_argument("--rate", type=int, default=2000, help="puts per second to etcd while cairn loads and follows")
    parser.add_argument("--forwarded-rate", type=int, default=500, help="puts per second to cairn during the cut-over")
    parser.add_argument("--seconds", type=float, default=20, help="duration of the lag measurement")
    parser.add_argument("--etcd-members", type=int, default=1, help="size of the etcd cluster in a live takeover")
    options = parser.parse_args()
    if not migration.ETCD:
        parser.error("etcd was not found: install it, or set ETCD_BIN to its directory")
    print(migration.run(migration.ETCD, "--version").stdout.splitlines()[0])
    for gigabytes in options.live_gb:
        measure_takeover(options, gigabytes)
    for gigabytes in options.swap_gb:
        measure_swap(gigabytes)


if __name__ == "__main__":
    main()
