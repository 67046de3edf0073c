"""What tracing one request in a hundred costs: three members' CPU time per request, with a 95 % confidence interval.

/usr/bin/python3 tests/bench/tracing_cost.py [--baseline PATH/cairnd]

The clusters take their loads at the same time, so they share the noise of the machine. Each trial starts new ones, because two
processes of one program differ too.
With --baseline, a build that takes no timings, it also reports the cost while tracing is off.
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import math
import os
import random
import shutil
import statistics
import sys
import tempfile

from side_by_side import LOADS, ROOT, bench, fill

os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"

from cluster import Cluster, free_ports  # noqa: E402
from otlp_receiver import receiver  # noqa: E402

TRIALS = 10
STUDENT_T = 2.262  # 95 %, for TRIALS - 1 degrees of freedom.
MEASURES = {"CPU per request": lambda result: sum(server["cpu_us_per_op"] for server in result["servers"]),
            "throughput": lambda result: result["per_second"]}


def trial(variants, options):
    """cairn-bench's results by load and variant."""
    results = {load: {name: [] for name in variants} for load in ("get", "put")}
    with contextlib.ExitStack() as stack:
        # Copies, because clusters that run one file share its code in the CPU's caches.
        copies = stack.enter_context(tempfile.TemporaryDirectory())
        clusters = {name: stack.enter_context(Cluster(shutil.copy(program, tempfile.mkdtemp(dir=copies)), extra=flags))
                    for name, (program, flags) in random.sample(list(variants.items()), len(variants))}
        os.sync()
        for cluster in clusters.values():
            fill(cluster, options, "sequential", options.keys)
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(clusters)))
        for load, _ in itertools.product(results, range(options.rounds)):
            running = {name: pool.submit(bench, clusters[name], options, 256, *LOADS[load], "--duration=2")
                       for name in random.sample(list(clusters), len(clusters))}
            for name, result in running.items():
                results[load][name].append(result.result())
        if not all(node.metric("cairn_trace_spans_exported_total") for node in clusters["on"].nodes):
            sys.exit("a member exported no spans")
    return results


def report(trials, load, before, after):
    for name, measure in MEASURES.items():
        changes = [100 * statistics.median(measure(b) / measure(a) - 1 for a, b in zip(one[load][before], one[load][after]))
                   for one in trials]
        margin = STUDENT_T * statistics.stdev(changes) / math.sqrt(TRIALS)
        typical = statistics.median(measure(result) for one in trials for result in one[load][before])
        print(f"{load}, {after} against {before}: {name} {statistics.mean(changes):+.1f} ± {margin:.1f} % of {typical:.0f}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cairn", default=str(ROOT / "build/release/bin/cairnd"))
    parser.add_argument("--baseline")
    parser.add_argument("--bench", default=str(ROOT / "build/release/bin/cairn-bench"))
    parser.add_argument("--rounds", type=int, default=5, help="per trial")
    parser.add_argument("--keys", type=int, default=10_000, help="whole hundreds")
    options = parser.parse_args()
    address = f"127.0.0.1:{free_ports(1)[0]}"
    variants = {"baseline": (options.baseline, [])} if options.baseline else {}
    variants["off"] = (options.cairn, [])
    variants["on"] = (options.cairn, ["--enable-distributed-tracing", f"--distributed-tracing-address={address}",
                                      "--distributed-tracing-sampling-rate=10000"])
    with receiver(address, lambda request: None):
        trials = [trial(variants, options) for _ in range(TRIALS)]
    for load, (before, after) in itertools.product(trials[0], itertools.pairwise(variants)):
        report(trials, load, before, after)


if __name__ == "__main__":
    main()
