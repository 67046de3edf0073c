"""Times each operation of one caller at a follower, on three members of cairn and of etcd in turns.

A row's ratio is cairn's median time over etcd's. Where a sync, bcrypt or the client sets that time, the members' CPU counts.
With --growth, the ratio is that of cairn with ten times the keys over cairn.
"""

import argparse
import contextlib
import pathlib
import random
import re
import statistics
import time

from operation_callers import ROOT, Cluster, Server
from operation_rows import Inputs, Row, all_rows
from harness.pki import TlsCluster

BIN = ROOT / "build/release/bin"
TURN_SECONDS = 0.05
SETTLE_SECONDS = 0.002  # The other members finish their part of a call, or of its preparation.


def take_turn(row: Row, inputs: Inputs, count: int) -> tuple[float, float]:
    """The median seconds of a call, and the members' CPU seconds for one."""
    calls, times = [row.prepare(inputs) for _ in range(count)], []
    time.sleep(SETTLE_SECONDS)
    cpu = inputs.server.cpu_seconds()
    for call in calls:
        began = time.perf_counter()
        call()
        times.append(time.perf_counter() - began)
    time.sleep(SETTLE_SECONDS)
    return statistics.median(times), (inputs.server.cpu_seconds() - cpu) / count


def measure(row: Row, cairn: Inputs, etcd: Inputs, rounds: int) -> float:
    """Prints the row, and returns its ratio."""
    slowest = max(take_turn(row, each, 1)[0] for each in (cairn, etcd))  # This also warms both up.
    count = min(row.most_calls, 1 + int(TURN_SECONDS / slowest))
    turns: dict[Inputs, list[tuple[float, float]]] = {cairn: [], etcd: []}
    for number in range(rounds):
        for each in (cairn, etcd)[::1 if number % 2 else -1]:
            turns[each].append(take_turn(row, each, count))
    (own_time, own_cpu), (other_time, other_cpu) = (map(statistics.median, zip(*each, strict=True)) for each in turns.values())
    times, cpus = own_time / other_time, own_cpu / max(other_cpu, 1e-6)  # Offline commands may leave the members idle.
    print(f"{row.interface:5} {row.name:34} {1e6 * own_time:9.0f} {1e6 * other_time:9.0f} {times:6.2f}{' *'[not row.by_cpu]}"
          f" {1e6 * own_cpu:9.0f} {1e6 * other_cpu:9.0f} {cpus:6.2f}{' *'[row.by_cpu]}", flush=True)
    return cpus if row.by_cpu else times


def worst(ratios: list[tuple[float, Row]]) -> str:
    if not ratios:
        return "none was measured"
    ratio, row = max(ratios, key=lambda each: each[0])
    return f"the worst is {f'{row.interface} {row.name}'.strip()}, with {ratio:.2f}"


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench --operations", description=__doc__)
    parser.add_argument("--cairn", type=pathlib.Path, default=BIN / "cairnd", help="with cairnctl and client_caller beside it")
    parser.add_argument("--etcd", type=pathlib.Path, default=ROOT / "build/etcd-3.5/usr/bin/etcd", help="with etcdctl beside it")
    parser.add_argument("--keys", type=int, default=30_000, help="in the store; at least 2,000")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    parser.add_argument("--secure", action="store_true", help="with mutual TLS and a login")
    parser.add_argument("--growth", action="store_true", help="compare cairn with itself, at ten times the keys")
    parser.add_argument("--only", default="", metavar="REGEX", help="the rows whose interface and name match, such as 'JSON Put'")
    options = parser.parse_args()
    rows = [row for row in all_rows(options.secure) if re.search(options.only, f"{row.interface} {row.name}")]
    if not rows or options.keys < 2000:
        parser.error("no row matches --only" if not rows else "--keys must be at least 2,000")
    with contextlib.ExitStack() as stack:
        both = []
        for program, factor in ((options.cairn, 10), (options.cairn, 1)) if options.growth else \
                ((options.cairn, 1), (options.etcd, 1)):
            flags = ["--bcrypt-cost=4", "--auth-token-ttl=3600"]
            # etcd's gateway rejects a client certificate that has a common name.
            cluster = TlsCluster(3, flags, program, client_name=None) if options.secure else Cluster(program, 3, flags)
            server = Server(stack.enter_context(cluster), options.cairn.parent, options.secure)
            both.append(Inputs(server, options.seed, factor * options.keys))
        print(f"Seed {options.seed}, {options.keys} keys. Times are in microseconds, and * marks the ratio that counts.")
        other = "fewer" if options.growth else "etcd"
        print(f"{'':40} {'time':>9} {other:>9} {'ratio':>6}  {'CPU':>9} {other:>9} {'ratio':>6}")
        ratios = [(measure(row, both[0], both[1], options.rounds), row) for row in rows]
    if options.growth:
        print(f"Of the rows that read the store, {worst([each for each in ratios if each[1].reads_store])}. "
              f"Of the others, {worst([each for each in ratios if not each[1].reads_store])}.")
    else:
        print(f"{sum(ratio <= 0.5 for ratio, _ in ratios)} of {len(ratios)} rows take at most half of etcd's time, and "
              f"{sum(ratio > 1 for ratio, _ in ratios)} take more than etcd; {worst(ratios)}.")


if __name__ == "__main__":
    main()
