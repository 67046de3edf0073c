"""Paged lists as Kubernetes requests them: 500 keys per page, each page with the exact count of the remaining keys.

/usr/bin/python3 tests/bench/paged_list.py etcd=/usr/bin/etcd cairn=build/release/bin/cairnd

Each server is one node. Ratios are to the first. Every count is checked. A listing that would exceed --seconds is
estimated from evenly spaced pages, and marked as sampled.
"""

import argparse
import math
import pathlib
import random
import signal
import statistics
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from etcd3 import etcdrpc  # noqa: E402

from client import Client, filler, prefix_end  # noqa: E402
from cluster import Cluster  # noqa: E402

PAGE = 500
TXN_PUTS = 2000
LARGE, SMALL = b"/registry/pods/default/", b"/registry/jobs/default/"


def key(prefix, number):
    return b"%s%09d" % (prefix, number)


def fill(client, prefix, keys):
    for first in range(0, keys, TXN_PUTS):
        names = [key(prefix, number) for number in range(first, min(keys, first + TXN_PUTS))]
        client.put_many((name, filler(name, 256)) for name in names)


def page(client, prefix, keys, first=0, revision=0):
    """Milliseconds for the page that starts with key number `first`."""
    request = etcdrpc.RangeRequest(key=key(prefix, first), range_end=prefix_end(prefix), limit=PAGE, revision=revision)
    start = time.perf_counter()
    response = client.kv.Range(request, timeout=60)
    elapsed = time.perf_counter() - start
    assert (response.count, len(response.kvs)) == (keys - first, min(PAGE, keys - first)), (first, response.count)
    return 1000 * elapsed


def page_after_restart(cluster, keys, signal_number):
    node = cluster.nodes[0]
    node.signal(signal_number)
    node.wait()
    node.start()
    cluster.wait_ready()
    with Client(node) as client:
        client.status()  # Connects.
        return page(client, LARGE, keys)


def churn(node, keys, stop):
    """Creates and deletes keys in the listed range, in up to 200 transactions a second."""
    rng = random.Random(1)
    with Client(node) as client:
        while not stop.wait(0.005):
            create = etcdrpc.PutRequest(key=key(LARGE, rng.randrange(keys)) + b"-new", value=b"v" * 256)
            delete = etcdrpc.DeleteRangeRequest(key=key(LARGE, rng.randrange(keys)))
            operations = [etcdrpc.RequestOp(request_put=create), etcdrpc.RequestOp(request_delete_range=delete)]
            client.kv.Txn(etcdrpc.TxnRequest(success=operations), timeout=60)


def listing(node, client, keys, step):
    """Milliseconds for all pages at one revision, from every `step`th page."""
    revision = client.status().header.revision
    pages = range(0, keys, PAGE)
    stop = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(churn, node, keys, stop)
        try:
            times = [page(client, LARGE, keys, first, revision) for first in pages[step // 2::step]]
        finally:
            stop.set()
        writer.result()
    return statistics.mean(times) * len(pages)


def measure(program, keys, seconds):
    """Rows of (label, milliseconds)."""
    with Cluster(program, nodes=1, extra=["--max-txn-ops", str(TXN_PUTS)]) as cluster, Client(cluster.nodes[0]) as client:
        fill(client, SMALL, keys // 10)
        fill(client, LARGE, keys)
        cold = page(client, LARGE, keys)
        killed, stopped = (page_after_restart(cluster, keys, number) for number in (signal.SIGKILL, signal.SIGTERM))
        rounds = [(page(client, LARGE, keys), page(client, SMALL, keys // 10)) for _ in range(15)]
        large, small = (statistics.median(times) for times in zip(*rounds))
        pages = math.ceil(keys / PAGE)
        step = min(pages, math.ceil(pages * large / 2 / 1000 / seconds))
        total = listing(cluster.nodes[0], client, keys, step)
    return [(f"cold first page of {keys} keys", cold), ("first page after a crash", killed),
            ("first page after a restart", stopped),
            (f"page of {keys} keys", large), (f"page of {keys // 10} keys", small),
            ("all pages beside writes" + (f", sampled 1 in {step}" if step > 1 else ""), total)]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("servers", nargs="+", metavar="NAME=PROGRAM")
    parser.add_argument("--keys", type=int, default=500_000)
    parser.add_argument("--seconds", type=float, default=3, help="approximate time limit of one listing")
    options = parser.parse_args()
    if options.keys < 1 or options.seconds <= 0 or not all("=" in server for server in options.servers):
        parser.error("--keys and --seconds must be positive, and each server must be NAME=PROGRAM")
    baseline = None
    for server in options.servers:
        name, program = server.split("=", 1)
        rows = measure(program, options.keys, options.seconds)
        baseline = baseline or rows
        for (label, milliseconds), (_, reference) in zip(rows, baseline):
            print(f"{name:10} {label:44} {milliseconds:10.2f} ms {milliseconds / reference:7.3f} x", flush=True)


if __name__ == "__main__":
    main()
