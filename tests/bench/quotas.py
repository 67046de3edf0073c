"""What quotas cost: put throughput with none and with 1,000, and another client's latency while one is set on a million keys.

/usr/bin/python3 tests/bench/quotas.py build/release/bin [--before CAIRND]

Each round has a new cluster of three for each variant. All run at the same time, in turns of 2 s, so that drift cancels.
A ratio is the median over all turns, followed by the range of the rounds' medians. With --keys 0, a run takes about 90 s.
"""

import argparse
import concurrent.futures
import contextlib
import json
import pathlib
import statistics
import subprocess
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from cluster import Cluster, wait_for  # noqa: E402
from rpc import Rpc  # noqa: E402

TURN_SECONDS = 2


def puts(programs, cluster, *flags):
    return json.loads(subprocess.check_output([programs / "cairn-bench", "put", "--lean", "--json", "--clients=1024",
                                               f"--endpoints={cluster.endpoints}", *flags]))


def counted(rpc):
    wait_for(lambda: not any(each.counting for each in rpc.ListQuotas().quotas), "the recount", 300)
    return rpc.ListQuotas().quotas


def set_quotas(cluster, count):
    """The keys are the numbers below 100,000 in 16 digits, so with 1,000 quotas each has one."""
    rpc = Rpc(cluster.nodes[0].client)
    for call in [rpc.start("SetQuota", prefix=b"%014d" % number, limit_bytes=1 << 40) for number in range(count)]:
        call.result()
    counted(rpc)


def measure_round(programs, variants, seconds):
    """For each turn, the puts per second of each variant."""
    with contextlib.ExitStack() as stack:
        clusters = {name: stack.enter_context(Cluster(cairnd)) for name, (cairnd, _) in variants.items()}
        for name, (_, count) in variants.items():
            set_quotas(clusters[name], count)
            puts(programs, clusters[name], "--keys=sequential", "--total=100000", "--warm-up=0")  # Each turn then overwrites.
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor())

        def turn(names):
            runs = pool.map(lambda name: puts(programs, clusters[name], f"--duration={TURN_SECONDS}", "--warm-up=0.2"), names)
            return {name: run["per_second"] for name, run in zip(names, runs)}

        turns = [turn(sorted(variants, reverse=number % 2 == 0)) for number in range(max(1, round(seconds / TURN_SECONDS)))]
        assert all(each.bytes > 0 for cluster in clusters.values() for each in counted(Rpc(cluster.nodes[0].client)))
        return turns


def median_ratio(turns, name):
    return statistics.median(each[name] / each["no quota"] for each in turns)


def slowest_put_during(action, rpc):
    stopped = threading.Event()

    def measure():
        slowest = 0
        while not stopped.wait(0.002):
            began = time.perf_counter()
            rpc.start("Put", key=b"other").result()
            slowest = max(slowest, time.perf_counter() - began)
        return 1000 * slowest

    with concurrent.futures.ThreadPoolExecutor() as pool:
        slowest, began = pool.submit(measure), time.monotonic()
        try:
            action()
        finally:
            stopped.set()
    return f"{time.monotonic() - began:.1f} s, slowest put {slowest.result():.0f} ms"


def large_prefix(programs, keys):
    with Cluster(programs / "cairnd") as cluster:
        puts(programs, cluster, "--keys=sequential", f"--key-space={keys}", f"--total={keys}")
        rpc = Rpc(cluster.leader().client, seconds=300)

        def set_quota():
            rpc.SetQuota(prefix=b"0", limit_bytes=1 << 40)
            assert counted(rpc)[0].keys == keys
            rpc.RemoveQuota(prefix=b"0")

        for state in ("with history", "compacted"):
            time.sleep(10)
            print(f"{keys} keys, {state}: idle for", slowest_put_during(lambda: time.sleep(3), rpc))
            print(f"{keys} keys, {state}: counted in", slowest_put_during(set_quota, rpc))
            rpc.Compact(revision=rpc.Range(key=b"other").header.revision, physical=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=pathlib.Path)
    parser.add_argument("--before", help="a cairnd without the code for quotas")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=14, help="of each round")
    parser.add_argument("--keys", type=int, default=1_000_000)
    options = parser.parse_args()
    variants = {"no quota": (options.programs / "cairnd", 0), "1,000 quotas": (options.programs / "cairnd", 1000)}
    if options.before:
        variants["before"] = (options.before, 0)
    rounds = [measure_round(options.programs, variants, options.seconds) for _ in range(options.rounds)]
    turns = [turn for each in rounds for turn in each]
    for name in variants if rounds else ():
        ratios = [median_ratio(each, name) for each in rounds]
        print(f"{name}: {statistics.median(each[name] for each in turns):.0f} puts/s, "
              f"ratio {median_ratio(turns, name):.3f} ({min(ratios):.2f} to {max(ratios):.2f})")
    if options.keys:
        large_prefix(options.programs, options.keys)


if __name__ == "__main__":
    main()
