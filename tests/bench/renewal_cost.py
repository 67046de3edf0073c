"""What lease renewals cost three members of cairn and of etcd, which run in turns.

/usr/bin/python3 tests/bench/renewal_cost.py ETCD [--rounds 3] [--seconds 10] [--streams 10000] [--cairnd PATH]

One stream renews without a pause, at the leader and at a follower. Then many streams each renew every 3.3 s,
at all members. The syncs are those of one member's log. Each figure is the median of the rounds.
"""

import argparse
import collections
import json
import pathlib
import statistics
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "integration"))

from cluster import Cluster  # noqa: E402

BIN = ROOT / "build" / "release" / "bin"
WARM_UP_SECONDS = 6  # The streams grant their leases first.


def cpu_seconds(cluster: Cluster) -> float:
    threads = (stat for node in cluster.nodes for stat in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/schedstat"))
    return sum(int(stat.read_text().split()[0]) for stat in threads) / 1e9


def measure(cluster: Cluster, endpoints: str, seconds: int, *load: object) -> tuple[float, float, float]:
    """Returns the median latency and the members' CPU time for a renewal in microseconds, and the syncs per second."""
    def counters() -> tuple[float, float, float]:
        syncs = cluster.nodes[0].metric("etcd_disk_wal_fsync_duration_seconds_count")
        return sum(node.metric("etcd_debugging_lease_renewed_total") for node in cluster.nodes), cpu_seconds(cluster), syncs

    command = [BIN / "cairn-bench", "keep-alive", "--endpoints", endpoints, "--json", *load]
    with subprocess.Popen(map(str, [*command, "--duration", WARM_UP_SECONDS + seconds + 1]), stdout=subprocess.PIPE) as bench:
        time.sleep(WARM_UP_SECONDS)
        before = counters()
        time.sleep(seconds)
        renewals, cpu, syncs = (after - first for first, after in zip(before, counters(), strict=True))
        report = json.load(bench.stdout)
    return report["p50_us"], 1e6 * cpu / renewals, syncs / seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("etcd")
    parser.add_argument("--cairnd", default=BIN / "cairnd")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--streams", type=int, default=10_000)
    options = parser.parse_args()
    results = collections.defaultdict(list)
    for _ in range(options.rounds):
        for name, binary in (("cairn", options.cairnd), ("etcd", options.etcd)):
            with Cluster(binary) as cluster:
                follower, _, leader = sorted(cluster.nodes, key=lambda node: node.metric("etcd_server_is_leader"))
                for where, node in (("leader", leader), ("follower", follower)):
                    costs = measure(cluster, node.client, options.seconds, "--clients", 1)
                    results[f"in turn at the {where}", name].append(costs)
                crowd = ("--clients", options.streams, "--channels", 102, "--rate", options.streams * 0.3)
                results[f"{options.streams} streams", name].append(measure(cluster, cluster.endpoints, options.seconds, *crowd))
    print(f"{'':32}{'median, us':>12}{'CPU, us':>12}{'syncs/s':>12}")
    for (load, name), rounds in sorted(results.items()):
        print(f"{load:26}{name:6}" + "".join(f"{statistics.median(column):12.1f}" for column in zip(*rounds, strict=True)))


if __name__ == "__main__":
    main()
