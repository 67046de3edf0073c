"""The figures of docs/applications/client.md: loading a cache, and increments of one key, on three members.

./dev build release cairnd client_bench && .ci/unpack-etcd35 && .ci/unpack-etcd35 --go
/usr/bin/python3 tests/bench/client_calls.py [--keys 100000] [--threads 32]

The C++ cache loads from cairn and from etcd, in turns with etcd's Go package `mirror`. Each time is the median of five loads.
"""

import argparse
import os
import pathlib
import statistics
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "integration"))

from harness.cluster import Cluster  # noqa: E402
from harness.programs import run  # noqa: E402

BIN = ROOT / "build/release/bin"
GO = ROOT / "build/etcd-3.5-go"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=100_000)
    parser.add_argument("--threads", type=int, default=32)
    options = parser.parse_args()
    with Cluster(BIN / "cairnd") as cairn, Cluster(ROOT / "build/etcd-3.5/usr/bin/etcd") as etcd:
        bench, mirror = BIN / "client_bench", etcd.directory / "mirror_load"
        run(GO / "usr/bin/go", "build", "-o", mirror, ROOT / "tests/bench/mirror_load.go", env={"PATH": os.environ["PATH"]},
            GO111MODULE="off", GOTOOLCHAIN="local", CGO_ENABLED="0", GOPATH=str(GO / "usr/share/gocode"),
            GOCACHE=str(GO / "cache"))
        for cluster in (cairn, etcd):
            run(bench, cluster.endpoints, "fill", options.keys)
        loads = {"Cache on cairn": (bench, cairn.endpoints, "cache"), "Cache on etcd": (bench, etcd.endpoints, "cache"),
                 "mirror on etcd": (mirror, etcd.endpoints)}
        rounds = [{name: float(run(*command, options.keys)) for name, command in loads.items()} for _ in range(5)]
        for name in loads:
            print(f"{name}: {statistics.median(each[name] for each in rounds):.1f} ms for {options.keys} keys")
        for mode in ("shared", "separate"):
            rate, mean, longest = map(float, run(bench, cairn.endpoints, mode, options.threads).split())
            print(f"{options.threads} threads with {mode} clients: {rate:.0f} increments/s, mean {mean} ms, "
                  f"longest {longest} ms ({longest / mean:.1f} times the mean)")


if __name__ == "__main__":
    main()
