"""The load from which `./dev build --pgo` learns: three nodes of a cairnd that counts its branches, and some seconds of each kind of request.

/usr/bin/python3 tests/bench/train.py PATH/cairnd
"""

import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "integration"))

from harness.cluster import Cluster  # noqa: E402
from harness.pki import TlsCluster, client_files  # noqa: E402
from harness.programs import run  # noqa: E402

BENCH = ROOT / "build" / "release" / "bin" / "cairn-bench"
# By numbers, not by time: a slow machine is to learn the same.
LOADS = [
    "put --clients 8 --pipeline 100 --total 4500",  # So many that the index is written behind.
    "put --clients 256 --total 60000",
    "put --clients 256 --session --total 20000",
    "put --clients 1 --total 3000",
    "put --clients 4 --watchers 100 --total 1000",
    "txn --clients 100 --total 30000",
    "get --clients 256 --total 60000",
    "get --clients 256 --serializable --total 30000",
    "range --clients 16 --range-size 1000 --total 1000",
]
# The compiler places functions in the order of their first use. Lone writes come first, because they find the CPU's caches cold.
TLS_LOADS = [
    "put --lean --clients 3 --channels 3 --rate 500 --total 10000",
    "kubernetes --lean --nodes 130000 --rate 5000 --compact-every 10 --timeout 120 --total 200000",
    "kubernetes --compact-every 2 --total 20000",
]


def train(cluster: Cluster, loads: list[str]) -> None:
    tls = [f"--{flag}={file}" for flag, file in zip(("cacert", "cert", "key"), client_files(cluster) or ())]
    for load in loads:
        print(load, flush=True)
        keys = [] if load.startswith("kubernetes") else ["--key-size", "32"]
        run(BENCH, *load.split(), *keys, *tls, "--endpoints", cluster.endpoints, "--warm-up", "0", timeout=600)
    for node in cluster.nodes:  # Only a process that ends by itself writes its counts.
        node.process.terminate()
        if node.process.wait(timeout=60) != 0:
            sys.exit(f"{node.name} did not end well")


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for kind, loads in ((TlsCluster, TLS_LOADS), (Cluster, LOADS)):
        with kind(binary=pathlib.Path(sys.argv[1]).resolve()) as cluster:
            train(cluster, loads)


if __name__ == "__main__":
    main()
