"""The trials that put a load on a healthy cluster."""

import math
import pathlib
import re
import sys
import time
from collections.abc import Iterator

from figures import Figure
from harness import migration, programs
from harness.cluster import wait_for
from servers import KEYED_VERBS, TIMEOUT, Members, Run, Turn, timed

PEAK = "--lean --clients=1024 --channels=3"
PACED = "--lean --clients=8192 --channels=3"
CROWD = "--clients=256 --channels=8"
# The threads of which a member has one, however many cores it has.
# Which of the two threads for peers has a stream depends on the members' IDs, so one of them may have all.
SINGLE_THREADS = {"The applier": ["cairn-apply"], "Peer streams": ["cairn-peers", "cairn-peer-port"],
                  "The log's writer": ["cairn-log"], "RocksDB's flushes": ["rocksdb:high"], "The store's worker": ["cairn-store"],
                  "The replica": ["cairn-replica"]}


def latencies(run: Run, subject: str, distribution: bool = False) -> Iterator[Figure]:
    yield run.latency(f"{subject}: median latency", distribution=distribution)
    yield run.latency(f"{subject}: p99 latency", "p99")


def latency(turn: Turn) -> Iterator[Figure]:
    """Puts and linearizable gets by 1, 16 and 256 clients."""
    # One client calls the leader, so that the result does not depend on the election's outcome.
    crowds = {"1 client": "--clients=1 --target=leader", "16 clients": "--clients=16 --channels=6", "256 clients": CROWD}
    with turn.members() as members:
        members.fill()
        for verb, name in (("put", "Puts"), ("get", "Gets")):
            for clients, flags in crowds.items():
                yield from latencies(members.load(f"{verb} {flags}", 2), f"{name}, {clients}", flags == CROWD)


def peak(turn: Turn) -> Iterator[Figure]:
    """The highest rates of gets and puts, and the latency at half of the latter."""
    with turn.members() as members:
        members.fill()
        yield members.load(f"get {PEAK}", 2).rate("Linearizable gets per second at the peak")
        puts = members.load(f"put {PEAK}", 6)
        yield puts.rate("Puts per second at the peak")
        yield from latencies(members.load(f"put {PACED} --rate={puts['per_second'] / 2:.0f}", 6), "Puts at half of the own peak")


def sustained(turn: Turn) -> Iterator[Figure]:
    """Puts at the peak in ten parts, with a compaction after each."""
    with turn.members() as members:
        runs = list(members.parts(10, f"put {PEAK}", 9))
    yield from (run.rate("Puts per second, sustained with compaction") for run in runs)
    yield runs[0].rate("In the first tenth")
    yield runs[-1].rate("In the last tenth")
    yield min(runs, key=lambda run: run["per_second"]).rate("In the slowest tenth")


def disks(turn: Turn) -> Iterator[Figure]:
    """Puts at fixed rates on modelled network disks; needs root."""
    for disk, subject, load, seconds in (("gp3", "gp3, 5,000 puts/s", "--rate=5000", 8),
                                         ("p10", "P10, 5,000 puts/s", "--rate=5000", 5),
                                         ("gp3", "gp3, 500 puts/s of 10 kB", "--rate=500 --value-size=10000", 3)):
        with turn.members(disk=disk) as members:
            runs = list(members.parts(5, f"put {PACED} --key-space=100000 {load}", seconds))
        for run in runs:
            yield from latencies(run, subject)


def requests(turn: Turn) -> Iterator[Figure]:
    """The rates of several kinds of request through gRPC's library."""
    with turn.members() as members:
        members.fill()
        for label, load in (("Puts per second", f"put {CROWD}"), ("Linearizable gets per second", f"get {CROWD}"),
                            ("Serializable gets per second", f"get --serializable {CROWD}"),
                            ("Transactions of one put per second, 100 clients", "txn --clients=100 --channels=8"),
                            ("Ranges of 1,000 keys per second, 16 clients", "range --range-size=1000 --clients=16 --channels=8")):
            yield members.load(load, 1.5).rate(label)
        if turn.server.is_cairn:
            yield members.load("put --pipeline=100 --clients=8 --channels=8", 1.5).rate("Pipelined puts per second, 8 streams")


def watchers(turn: Turn) -> Iterator[Figure]:
    """The time from the start of a put to its event at each watcher."""
    with turn.members() as members:
        for count, rate, seconds in ((turn.size(10_000), 10, 10), (100, 500, 2)):
            run = members.load(f"put --watchers={count} --channels=8 --rate={rate}", seconds)
            yield from latencies(run, f"{count:,} watchers, {rate} puts/s")


def kubernetes(turn: Turn) -> Iterator[Figure]:
    """The Kubernetes mix, node Leases and a low rate of puts, with mutual TLS."""
    nodes = turn.size(30_000)
    with turn.members(tls=True, auth=False) as members:  # Kubernetes has a client certificate, but no user.
        # A new member first prepares its log's files.
        yield members.load(f"put {PACED} --rate=200 --warm-up=1.5", 2).cpu("Server CPU for each of 200 puts a second")
        mix = f"kubernetes {CROWD} --key-space={turn.size(10_000)} --compact-every={turn.seconds(1.5)}"
        yield members.load(mix, 6).rate("Operations per second of the mix")
        leases = f"kubernetes --lean --channels=3 --nodes={nodes} --compact-every={turn.seconds(3)}"
        yield from latencies(members.load(leases, 7), f"Lease updates of {nodes:,} nodes")


def neighbors(turn: Turn) -> Iterator[Figure]:
    """A quiet client beside another one's flood."""
    # In this order, because a flood's background work outlasts it.
    floods = {"256 ranges of 10,000 keys": f"range --range-size=10000 {CROWD}",
              "8,000 small puts": "put --clients=8000 --channels=2",
              "512 puts of 200 KB": "put --clients=512 --channels=2 --value-size=200000 --key-space=200"}
    with turn.members() as members:
        members.fill(100_000 if turn.settings.scale >= 1 else 10_000)
        for name, flood in floods.items():
            with members.background(flood):
                quiet = members.load(f"put --rate=50 --clients=256 --channels=3 --warm-up={turn.seconds(3)}", 10)
            yield quiet.latency(f"p99 latency of 50 puts/s beside {name}", "p99")


def counted_quotas(members: Members) -> list[int]:
    """The number of keys under each quota."""
    root = members.root()
    wait_for(lambda: not any(each.counting for each in root.ListQuotas().quotas), "the recount", TIMEOUT)
    return [each.keys for each in root.ListQuotas().quotas]


def features(turn: Turn) -> Iterator[Figure]:
    """What sessions, quotas, the audit log, and TLS with authentication cost."""
    def ratio(feature: str, load: str, members: Members, flags: str = "") -> Figure:
        """The order is symmetric, so that a steady drift of the machine's speed cancels."""
        order = (plain, ""), (members, flags), (members, flags), (plain, "")
        rates = [each.load(f"put {load} {more}", 0.7)["per_second"] for each, more in order]
        return Figure(f"Put throughput {feature} ÷ without", (rates[1] + rates[2]) / (rates[0] + rates[3]), "times")

    with turn.members(auth=False) as plain:
        plain.fill()
        yield ratio("in sessions", CROWD, plain, "--session")
        with turn.members(auth=True) as secure:
            yield ratio("with mutual TLS and authentication", CROWD, secure)
        with turn.members(auth=False) as limited:
            root = limited.root()
            for call in [root.start("SetQuota", prefix=b"%031d" % number, limit_bytes=1 << 40) for number in range(1000)]:
                call.result()
            limited.fill()
            yield ratio("with 1,000 quotas", PEAK, limited)
            assert counted_quotas(limited) == [10] * 1000
        cluster = turn.cluster("--audit-prefix=*")
        for node in cluster.nodes:
            node.extra = [f"--audit-log={node.data}.audit"]
        with cluster:
            yield ratio("with every key audited", CROWD, Members(turn, cluster))
            assert not any(node.metric("cairn_audit_records_dropped_total") for node in cluster.nodes), "records were dropped"


def renewals(turn: Turn) -> Iterator[Figure]:
    """Lease renewals on one stream without a pause, and on many streams every 3.3 s."""
    streams = turn.size(10_000)
    loads = {"One stream at the leader": "--clients=1 --target=leader",
             "One stream at a follower": "--clients=1 --target=follower",
             # The streams grant their leases first.
             f"{streams:,} streams": f"--clients={streams} --channels=102 --rate={0.3 * streams} --warm-up={turn.seconds(6)}"}
    with turn.members() as members:
        def syncs() -> float:
            return float(members.cluster.nodes[0].metric("etcd_disk_wal_fsync_duration_seconds_count"))

        for subject, load in loads.items():
            before, began = syncs(), time.monotonic()
            run = members.load(f"keep-alive {load}", 5)
            yield run.latency(f"{subject}: median latency")
            yield run.cpu(f"{subject}: server CPU for each")
            yield Figure(f"{subject}: one member's syncs per second", (syncs() - before) / (time.monotonic() - began))


def expiry(turn: Turn) -> Iterator[Figure]:
    """Many leases with one key each, whose deadlines are in one second."""
    leases = turn.size(100_000)
    with turn.members() as members:
        root, end = members.root(), time.monotonic() + 4 + leases / 2500
        for first in range(0, leases, 100):
            ttl = math.ceil(end - time.monotonic())
            assert ttl >= 2, "the leases expire before all are granted"
            for call in [root.start("LeaseGrant", ID=first + number + 1, TTL=ttl) for number in range(100)]:
                call.result()
            root.start("Txn", success=[{"request_put": {"key": b"%d" % lease, "lease": lease}}
                                       for lease in range(first + 1, first + 101)]).result()
        last = members.revision() + leases  # Each key's deletion takes one revision.
        time.sleep(end - time.monotonic())
        seconds = timed(wait_for, lambda: root.Range(key=b"any").header.revision >= last, "the expiry", TIMEOUT)
    yield Figure(f"From the first deadline of {leases:,} leases to the last deletion", seconds, "s")


def threads(turn: Turn) -> Iterator[Figure]:
    """The CPU time for a put of each thread that more cores cannot relieve."""
    with turn.members() as members:
        for run in members.parts(3, f"put {PEAK}", 4):
            for label, names in SINGLE_THREADS.items():
                yield Figure(label, sum(run["threads"][name, "seconds"] for name in names) / run["operations"], "s")


def one_caller(turn: Turn) -> Iterator[Figure]:
    """The summary of `./dev bench --operations`, without TLS and with mutual TLS and a login."""
    script = [sys.executable, "-B", pathlib.Path(__file__).with_name("operations.py"), f"--cairn={turn.server.program}",
              f"--etcd={migration.ETCD}", f"--keys={max(2000, turn.size(30_000))}", "--rounds=2"]
    for subject, flags in (("Without TLS", []), ("With mutual TLS and a login", ["--secure"])):
        summary = programs.run(*script, *flags, timeout=TIMEOUT).splitlines()[-1]
        pattern = r"(\d+) of (\d+) rows .* and (\d+) take .* worst is (.*), with (\S+)\."
        (half, rows, slower, worst, ratio), = re.findall(pattern, summary)
        yield Figure(f"{subject}: rows at half of etcd's time or less, of {rows}", int(half))
        yield Figure(f"{subject}: rows slower than etcd", int(slower))
        yield Figure(f"{subject}: the worst row ({worst}), cairn ÷ etcd", float(ratio))


def custom(turn: Turn) -> Iterator[Figure]:
    """The load whose cairn-bench arguments follow --, on 100,000 keys; with each of the leader's threads."""
    load = " ".join(turn.settings.load or ["put"])
    if "--key-space" not in load and load.split()[0] in KEYED_VERBS:
        load += " --key-space=100000"
    with turn.members() as members:
        members.fill(100_000)
        run = members.load(load, 0 if "--total" in load else 5)
    yield run.rate("Requests per second")
    yield from latencies(run, "Requests")
    yield run.cpu("Server CPU for each")
    yield Figure("Client CPU for each", run["client_cpu_us_per_op"] / 1e6, "s")
    yield Figure("Peak memory of a member", max(each["peak_bytes"] for each in run["servers"]) / 2**20, "MiB")
    yield Figure("The leader's context switches for each",
                 sum(count for (_, kind), count in run["threads"].items() if kind == "switches") / run["operations"])
    for (name, kind), seconds in sorted(run["threads"].items()):
        if kind == "seconds" and seconds > run["seconds"] / 1000:
            yield Figure(f"  its CPU in {name}", seconds / run["operations"], "s")
