"""CPU time that one member takes to remove a million revisions.

/usr/bin/python3 tests/bench/compaction_cost.py [--revisions N] [--keys N] [--rounds N] [--skewed] CAIRND...

Like Kubernetes, each round compacts to the revision at which the round before it ended. RocksDB may postpone a part of the
removal until more is written, so the time of the store's background threads during the writes is printed too.
"""

import argparse
import json
import pathlib
import statistics
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/integration"))

from cluster import Cluster  # noqa: E402
from side_by_side import threads_of  # noqa: E402

PUTS_PER_MESSAGE = 100
BACKGROUND = ("cairn-store", "rocksdb:low")  # Without the flushes, which do not depend on the removal.


def run(*command: object) -> bytes:
    return subprocess.check_output([str(word) for word in command], timeout=3600)


def background_seconds(cluster: Cluster) -> float:
    """Of the store's threads and RocksDB's compactions, once they are idle."""
    before = -1
    while (now := sum(t for name, t, _ in threads_of(cluster).values() if name.startswith(BACKGROUND))) != before:
        before = now
        time.sleep(1.5)
    return now / 100


def measure(cairnd: str, options: argparse.Namespace) -> None:
    with Cluster(cairnd, 1, [f"--quota-backend-bytes={64 << 30}"]) as cluster:
        ctl = [ROOT / "build/release/bin/cairnctl", "--endpoints", cluster.endpoints, "--command-timeout=1h"]
        put = [options.bench, "put", "--endpoints", cluster.endpoints, f"--pipeline={PUTS_PER_MESSAGE}", "--clients=4",
               "--warm-up=0", "--timeout=60", "--key-size=32", f"--value-size={options.value_size}"]
        filled, choice = 0, [f"--key-space={options.keys}"]
        if options.skewed:
            run(*put, *choice, "--keys=sequential", f"--total={options.keys // PUTS_PER_MESSAGE}")
            filled, choice = options.keys, [f"--key-space={options.keys * 9 // 10}", "--keys=zipf"]
        rounds = []
        for number in range(options.rounds + 1):
            began = background_seconds(cluster)
            run(*put, *choice, f"--seed={number + 1}", f"--total={options.revisions // PUTS_PER_MESSAGE}")
            written = background_seconds(cluster)
            if number == 0:
                continue
            run(*ctl, "compaction", "--physical", filled + number * options.revisions)
            millions = options.revisions / 1e6
            rounds.append(((background_seconds(cluster) - written) / millions, (written - began) / millions))
        size = json.loads(run(*ctl, "endpoint", "status", "-w", "json"))[0]["Status"]["dbSize"]
    removal, writes = map(statistics.mean, zip(*rounds))
    print(f"{cairnd}: {removal:.2f} s to remove a million revisions, {writes:.2f} s in the background to write them; "
          f"{size / 1e6:.0f} MB left", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bench", default=ROOT / "build/release/bin/cairn-bench")
    parser.add_argument("--revisions", type=int, default=1_500_000, help="written and removed in each round")
    parser.add_argument("--keys", type=int, default=130_000)
    parser.add_argument("--value-size", type=int, default=512)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--skewed", action="store_true", help="write all keys, then mostly a few of them and a tenth never")
    parser.add_argument("cairnd", nargs="+")
    options = parser.parse_args()
    if options.rounds < 1 or options.revisions < 1 or options.revisions % PUTS_PER_MESSAGE:
        parser.error(f"--rounds must be positive, and --revisions a positive multiple of {PUTS_PER_MESSAGE}")
    for cairnd in options.cairnd:
        measure(cairnd, options)


if __name__ == "__main__":
    main()
