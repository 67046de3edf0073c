"""Three nodes under three times the puts that they can take: do they keep their leader, their memory and their rate, and do
renewals of leases and probes of health still get through? Ends with 1 if the leader was lost or one of those failed.

/usr/bin/python3 tests/bench/overload.py [--minutes 10] [--clients 20000] [--value-size 256] [--cairnd PATH]

On two cores small puts pile up in the client. With --clients 1500 --value-size 200000 the nodes have to refuse.
"""

import argparse
import concurrent.futures
import json
import pathlib
import re
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "integration"))

from cluster import Cluster, wait_for  # noqa: E402

BIN = ROOT / "build" / "release" / "bin"
PUTS = ["put", "--key-size", "32", "--channels", "8"]
PEAK_SECONDS = 40  # Long enough for the index to be written behind once.
LINES = 10
LEASES = 30


def bench(cluster, seconds, *arguments):
    command = [BIN / "cairn-bench", *arguments, "--endpoints", cluster.endpoints, "--duration", seconds, "--json"]
    # It ends with 1 where requests failed, which is the point here.
    return json.loads(subprocess.run(map(str, command), capture_output=True, timeout=seconds + 120, check=False).stdout)


def own_megabytes(node):
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
    return int(re.search(r"RssAnon:\s*(\d+)", status).group(1)) * 1024 / 1e6


def watch(cluster, seconds):
    """Probes every node's health each second, and prints a line about that stretch. Returns how many probes failed."""
    began = time.monotonic()
    applied = cluster.nodes[0].metric("etcd_server_proposals_applied_total")
    slowest = unhealthy = memory = 0
    while time.monotonic() < began + seconds:
        for node in cluster.nodes:
            asked = time.monotonic()
            unhealthy += not cluster.healthy(node)
            slowest = max(slowest, time.monotonic() - asked)
            memory = max(memory, own_megabytes(node))
        time.sleep(1)
    rate = (cluster.nodes[0].metric("etcd_server_proposals_applied_total") - applied) / (time.monotonic() - began)
    print(f"{rate:7.0f} entries/s, at most {memory:4.0f} MB a node; /health at most {slowest * 1000:5.0f} ms, {unhealthy} failed", flush=True)
    return unhealthy


def leaders_seen(cluster):
    return max(node.metric("etcd_server_leader_changes_seen_total") for node in cluster.nodes)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=10)
    parser.add_argument("--clients", type=int, default=20000, help="the most requests under way")
    parser.add_argument("--value-size", type=int, default=256)
    parser.add_argument("--cairnd", default=BIN / "cairnd")
    options = parser.parse_args()
    load = [*PUTS, "--value-size", options.value_size]
    seconds = options.minutes * 60
    with concurrent.futures.ThreadPoolExecutor() as pool, Cluster(options.cairnd) as cluster:
        peak = bench(cluster, min(PEAK_SECONDS, seconds / 4), *load, "--clients", 256)["per_second"]
        print(f"256 clients: {peak:.0f} puts/s; now {3 * peak:.0f} are wanted", flush=True)
        leaders = leaders_seen(cluster)
        # Before the flood: to be granted a lease is a write like any other.
        renewals = pool.submit(bench, cluster, seconds + 3, "keep-alive", "--clients", LEASES, "--rate", 10)
        wait_for(lambda: cluster.nodes[0].metric("etcd_debugging_lease_granted_total") >= LEASES, "the leases")
        flood = pool.submit(bench, cluster, seconds, *load, "--clients", options.clients, "--rate", 3 * peak)
        unhealthy = sum(watch(cluster, seconds / LINES) for _ in range(LINES))
        puts, renewed = flood.result(), renewals.result()
        print(f"puts: {puts['per_second']:.0f}/s, {puts['per_second'] / peak:.2f} of the peak; failed: {puts['error_texts']}")
        print(f"renewals: p50 {renewed['p50_us'] / 1000:.0f} ms, max {renewed['max_us'] / 1000:.0f} ms, {renewed['errors']} failed")
        print(f"elections, or times that a member lost sight of its leader: {leaders_seen(cluster) - leaders:.0f}")
        if leaders_seen(cluster) > leaders:
            cluster.print_logs()
            return 1
        return int(renewed["errors"] > 0 or unhealthy > 0)


if __name__ == "__main__":
    sys.exit(main())
