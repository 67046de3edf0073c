"""Three nodes under three times the puts that they can take: do they keep their leader, their memory and their rate, and do
renewals of leases and probes of health still get through? Ends with 1, and says why, if not.

/usr/bin/python3 tests/bench/overload.py [--minutes 10] [--large] [--memory-limit 256MiB] [--cairnd PATH]

The caches of a new node fill under any load, that of blocks for eight million small puts or an hour of large ones. So
--history puts come first, and reads across the keys: what grows after them does so because of the overload.

On two cores small puts pile up in the client. Those of --large wait in the members until their deadline.

Small puts are sent with --lean. The generator shares the members' cores, and the gRPC library takes twice the CPU time for a
call with 20,000 in flight as with 256, which would count as the members' loss of rate.
"""

import argparse
import concurrent.futures
import json
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "integration"))

from harness.cluster import Cluster, wait_for  # noqa: E402

BIN = ROOT / "build" / "release" / "bin"
KEYS = ["--key-size", "32", "--channels", "8"]
PUTS = ["put", *KEYS]
LINES = 10
LEASES = 30
PIPELINE = 100
LEAST_RATE = 0.9  # Of the peak; not with --large.
MOST_GROWTH = 15  # Megabytes, of any node's mean from the first half of the time to the second: a memtable is twice that.
LARGE = {"clients": 1500, "value_size": 200_000, "key_space": 1000, "history": 0, "retention": "10s"}  # Or any disk fills.
BYTES_ON_DISK = 1000  # For a small put, on three nodes.


def bench(cluster, seconds, *arguments):
    command = [BIN / "cairn-bench", *arguments, "--endpoints", cluster.endpoints, "--duration", seconds, "--json"]
    # It ends with 1 where requests failed, which is the point here.
    return json.loads(subprocess.run(map(str, command), capture_output=True, timeout=seconds + 120, check=False).stdout)


def require_disk(cluster, puts):
    if shutil.disk_usage(cluster.directory).free < puts * BYTES_ON_DISK:
        sys.exit(f"{puts * BYTES_ON_DISK / 1e9:.0f} GB are needed in {cluster.directory.parent}: free them, or set TMPDIR")


def write_history(cluster, puts):
    require_disk(cluster, puts)
    if puts >= PIPELINE:
        command = [BIN / "cairn-bench", *PUTS, "--endpoints", cluster.endpoints, "--clients", 8, "--pipeline", PIPELINE]
        subprocess.run(map(str, [*command, "--total", puts // PIPELINE]), stdout=subprocess.DEVNULL, timeout=3600, check=True)


def megabytes(node, field):
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
    return int(re.search(field + r":\s*(\d+)", status).group(1)) * 1024 / 1e6


def watch(cluster, seconds):
    """Probes every node's health each second, and prints a line about that stretch. Returns how many probes failed, and the
    mean megabytes of each node."""
    began = time.monotonic()
    applied = cluster.nodes[0].metric("etcd_server_proposals_applied_total")
    slowest = unhealthy = 0
    memory = {node: [] for node in cluster.nodes}
    while time.monotonic() < began + seconds:
        for node in cluster.nodes:
            asked = time.monotonic()
            unhealthy += not cluster.healthy(node)
            slowest = max(slowest, time.monotonic() - asked)
            memory[node].append(megabytes(node, "RssAnon"))
        time.sleep(1)
    rate = (cluster.nodes[0].metric("etcd_server_proposals_applied_total") - applied) / (time.monotonic() - began)
    means = [round(statistics.mean(samples)) for samples in memory.values()]
    print(f"{rate:7.0f} entries/s; MB of the nodes {means}, at most {max(map(max, memory.values())):4.0f}; "
          f"/health at most {slowest * 1000:5.0f} ms, {unhealthy} failed", flush=True)
    return unhealthy, means


def leaders_seen(cluster):
    return max(node.metric("etcd_server_leader_changes_seen_total") for node in cluster.nodes)


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=10)
    parser.add_argument("--clients", type=int, default=20000, help="the most requests under way")
    parser.add_argument("--value-size", type=int, default=256)
    parser.add_argument("--key-space", type=int, default=100_000)
    parser.add_argument("--retention", default="1h", help="of the nodes' history")
    parser.add_argument("--history", type=int, default=9_000_000, help="small puts before anything is measured")
    parser.add_argument("--peak-seconds", type=float, default=40, help="long enough for the index to be written behind")
    parser.add_argument("--memory-limit", help="of each node; its peak resident memory must stay below")
    parser.add_argument("--cairnd", default=BIN / "cairnd")
    parser.add_argument("--large", action="store_true", help=f"other defaults: {LARGE}")
    if parser.parse_args().large:
        parser.set_defaults(**LARGE)
    return parser.parse_args()


def main():
    options = parse_options()
    load = [*PUTS, "--value-size", options.value_size, "--key-space", options.key_space]
    if not options.large:
        load.append("--lean")
    flags = ["--auto-compaction-retention", options.retention]
    if options.memory_limit:
        flags += ["--memory-limit", options.memory_limit]
    seconds = options.minutes * 60
    with concurrent.futures.ThreadPoolExecutor() as pool, Cluster(options.cairnd, extra=flags) as cluster:
        write_history(cluster, options.history)
        peak_seconds = min(options.peak_seconds, seconds / 4)
        # What the history has left to do would make the peak look low.
        peak = bench(cluster, peak_seconds, *load, "--clients", 256, "--warm-up", peak_seconds / 2)["per_second"]
        print(f"256 clients: {peak:.0f} puts/s; now {3 * peak:.0f} are wanted", flush=True)
        require_disk(cluster, peak * seconds)
        bench(cluster, 5, "get", *KEYS, "--key-space", options.key_space, "--clients", 24)
        leaders = leaders_seen(cluster)
        # Before the flood: to be granted a lease is a write like any other.
        renewals = pool.submit(bench, cluster, seconds + 3, "keep-alive", "--clients", LEASES, "--rate", 10)
        wait_for(lambda: cluster.nodes[0].metric("etcd_debugging_lease_granted_total") >= LEASES, "the leases")
        flood = pool.submit(bench, cluster, seconds, *load, "--clients", options.clients, "--rate", 3 * peak)
        unhealthy, memory = zip(*(watch(cluster, seconds / LINES) for _ in range(LINES)))
        puts, renewed = flood.result(), renewals.result()
        print(f"puts: {puts['per_second']:.0f}/s, {puts['per_second'] / peak:.2f} of the peak; failed: {puts['error_texts']}")
        print(f"renewals: p50 {renewed['p50_us'] / 1000:.0f} ms, max {renewed['max_us'] / 1000:.0f} ms, "
              f"{renewed['errors']} failed")
        growth = max(statistics.mean(node[LINES // 2:]) - statistics.mean(node[:LINES // 2]) for node in zip(*memory))
        print(f"memory from the first half to the second: at most {growth:+.0f} MB")
        resident = [megabytes(node, "VmHWM") * 1e6 for node in cluster.nodes]
        print(f"peak resident memory: {[round(each / 2**20) for each in resident]} MiB")
        limit = cluster.nodes[0].metric("cairn_memory_limit_bytes")
        elections = leaders_seen(cluster) - leaders
        print(f"elections, or times that a member lost sight of its leader: {elections:.0f}")
        if elections > 0:
            cluster.print_logs()
        failures = {
            "the leader was lost": elections > 0,
            "a member was degraded": any("is degraded" in node.log_text() for node in cluster.nodes),
            "renewals failed": renewed["errors"] > 0,
            "probes of health failed": any(unhealthy),
            "memory grew": growth > MOST_GROWTH,
            "memory exceeded the limit": limit and max(resident) > limit,
            "the rate fell": not options.large and puts["per_second"] < LEAST_RATE * peak,
        }
        return "; ".join(what for what, happened in failures.items() if happened) or 0


if __name__ == "__main__":
    sys.exit(main())
