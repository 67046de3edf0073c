"""Whether a compaction and a restart cost one member more when it holds more keys that do not change.

/usr/bin/python3 tests/bench/compaction_scale.py [--keys N,N...] [--compactions N] [--overwrites N] [--pause SECONDS] CAIRND...

The target is a factor of two between a million keys and ten million, for the mean compaction and for the whole restart.

No compaction is physical. Each counts from its request until the member is idle. A round adds the overwrites before it and any
work that was put off. Scans and merges can be over a thousand compactions apart, so a shorter run may miss their share.
Release 0.6.0 waits a second between scans for each 4 MiB of the index. It scans for each compaction only with such a --pause.
The restart is a clean one. It counts the stop, the start up to the first read, and the background work that follows.
"""

import argparse
import pathlib
import random
import resource
import signal
import statistics
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/integration"))

from client import Client  # noqa: E402
from cluster import Cluster, Node  # noqa: E402
from footprint import bytes_read, cpu_seconds, settle  # noqa: E402
from rpc import Rpc  # noqa: E402

BATCH = 1000  # Keys in one transaction of the load.
VALUE = b"v" * 16
SECONDS = 3600  # The deadline of each step.
BRIEFLY, FULLY = 0.01, 1.5  # Seconds of quiet: longer than the pause between two steps of the compactor, and than its timers.
AFTER_START = 5  # Seconds. A timer may begin work that the start has put off, after the member has seemed idle.


def prefix(batch: int) -> bytes:
    return b"/key/%08d/" % batch


def key(number: int) -> bytes:
    return prefix(number // BATCH) + b"%03d" % (number % BATCH)


def load(client: Client, keys: int) -> None:
    """Encodes one transaction and changes its prefix, since encoding each would take longer than the member does."""
    first = Rpc.encode("Txn", success=[{"request_put": {"key": key(number), "value": VALUE}} for number in range(BATCH)])
    send = client.channel.unary_unary("/etcdserverpb.KV/Txn")
    batches = range(keys // BATCH)
    for start in batches[::8]:
        for call in [send.future(first.replace(prefix(0), prefix(batch)), SECONDS) for batch in batches[start:start + 8]]:
            call.result()


def used(node: Node) -> tuple[float, float]:
    return 1e3 * cpu_seconds(node), bytes_read(node) / 1e3


def since(node: Node, before: tuple[float, float]) -> tuple[float, float]:
    cpu, read = used(node)
    return cpu - before[0], read - before[1]


def compact(node: Node, client: Client, keys: int, options: argparse.Namespace) -> dict[str, float]:
    rpc, choice, alone = Rpc(node.client, seconds=SECONDS), random.Random(1), []
    # The first compaction after a load has work that no later one has.
    rpc.Compact(revision=client.status().header.revision)
    settle(node, FULLY, SECONDS)
    began = used(node)
    for _ in range(options.compactions):
        revision = client.put_many((key(number), VALUE) for number in choice.sample(range(keys), options.overwrites))
        settle(node, BRIEFLY, SECONDS)
        before = used(node)
        rpc.Compact(revision=revision)
        time.sleep(options.pause)
        settle(node, BRIEFLY, SECONDS)
        alone.append(since(node, before))
    settle(node, FULLY, SECONDS)
    cpu, read = zip(*alone)
    return {
        "compaction, mean CPU ms": statistics.mean(cpu),
        "  median": statistics.median(cpu),
        "  maximum": max(cpu),
        "compaction, mean kB read": statistics.mean(read),
        "round, mean CPU ms": since(node, began)[0] / options.compactions,
    }


def restart(node: Node) -> dict[str, float]:
    def of_ended_children() -> float:
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    before = of_ended_children() + cpu_seconds(node)
    node.signal(signal.SIGTERM)
    if (code := node.wait(SECONDS)) != 0:
        raise AssertionError(f"the member ended with {code}")
    stop = 1e3 * (of_ended_children() - before)
    node.start()
    node.cluster.wait_ready(seconds=SECONDS)
    start, _ = used(node)
    time.sleep(AFTER_START)
    settle(node, FULLY, SECONDS)
    cpu, read = used(node)
    return {
        "restart, CPU ms": stop + cpu,
        "  stop": stop,
        "  start": start,
        "  background afterwards": cpu - start,
        "restart, kB read since the stop": read,
    }


def measure(cairnd: str, keys: int, options: argparse.Namespace) -> dict[str, float]:
    flags = ["--auto-compaction-retention=0", f"--max-txn-ops={max(BATCH, options.overwrites)}"]
    with Cluster(cairnd, 1, flags) as cluster, Client(cluster.nodes[0]) as client:
        node = cluster.nodes[0]
        load(client, keys)
        figures = compact(node, client, keys, options) | restart(node)
        if (found := node.metric("etcd_debugging_mvcc_keys_total")) != keys:
            raise AssertionError(f"the member has {found} of {keys} keys")
        return figures


def print_figures(title: str, figures: dict[str, float], first: dict[str, float]) -> None:
    print(title)
    for name, figure in figures.items():
        ratio = f"{figure / first[name]:8.2f} x" if first.get(name) else ""
        print(f"  {name:32}{figure:12,.1f}{ratio}", flush=True)


def sizes(text: str) -> list[int]:
    return [int(word) for word in text.split(",")]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=sizes, default=[1_000_000, 10_000_000], help="the sizes; ratios are to the first")
    parser.add_argument("--compactions", type=int, default=2000)
    parser.add_argument("--overwrites", type=int, default=1000, help="of random keys, before each compaction")
    parser.add_argument("--pause", type=float, default=0, help="seconds after each compaction")
    parser.add_argument("cairnd", nargs="+")
    options = parser.parse_args()
    if any(keys < 1 or keys % BATCH for keys in options.keys):
        parser.error(f"--keys must be positive multiples of {BATCH}")
    if options.compactions < 1 or options.pause < 0 or not 1 <= options.overwrites <= min(*options.keys, 10_000):
        parser.error("--compactions must be positive, --pause at least 0, and --overwrites from 1 to 10,000 and at most --keys")
    for cairnd in options.cairnd:
        first: dict[str, float] = {}
        for keys in options.keys:
            figures = measure(cairnd, keys, options)
            print_figures(f"{cairnd}, {keys:,} keys", figures, first)
            first = first or figures


if __name__ == "__main__":
    main()
