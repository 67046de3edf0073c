"""Renders the results that publish.py has saved into the regions between <!-- bench:NAME --> and <!-- /bench --> of the pages.

A figure without a result is shown as not measured, so that no page mixes the figures of two programs.
"""

import dataclasses
import json
import pathlib
import re
import statistics
import subprocess
import sys
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

PAGES = ("README.md", "docs/reference/performance.md")
REGION = re.compile(r"(<!-- bench:([\w-]+) -->).*?(<!-- /bench -->)", re.DOTALL)
MISSING = "not measured"
THREE, ONE = "three nodes", "one node"
SERVERS = ("cairn", "etcd")
RATE = "per_second"
NO_DIFFERENCE = "no difference shown"
STEADY = "Puts"  # The one load of steady_load.py.
UNITS = {"bytes_per_put": " bytes", "memory_mb": " MB", "peak_memory_mib": " MiB"}


def number(value: float) -> str:
    return f"{value:,.{0 if value >= 9.95 else 1 if value >= 1.5 else 2}f}"


def figure(values: Sequence[float], metric: str) -> str:
    """The median, with the metric's unit."""
    if not values:
        return MISSING
    value = statistics.median(values)
    if not metric.endswith(("_ms", "_us")):
        return number(value) + UNITS.get(metric, "")
    millis = value / 1000 if metric.endswith("_us") else value
    return f"{number(millis / 1000)} s" if millis >= 1000 else f"{number(millis)} ms"


def ratios(ours: Sequence[float], theirs: Sequence[float]) -> list[float]:
    return [a / b for a, b in zip(ours, theirs)]


def ratio_text(median: float, lowest: float, highest: float) -> str:
    text = NO_DIFFERENCE if lowest <= 1 <= highest else number(median)
    return f"{text} ({number(lowest)}–{number(highest)})"


def with_range(values: Sequence[float]) -> str:
    """Of the ratios of several rounds."""
    return ratio_text(statistics.median(values), min(values), max(values)) if len(values) > 1 else figure(values, "")


def pooled(rounds: Sequence[dict[str, Any]], metric: str) -> list[float]:
    """A percentile of all rounds' requests together, if they recorded enough for that. The rounds are of equal size."""
    share = {"p50_ms": 0.5, "p99_ms": 0.99}.get(metric)
    micros = sorted(value for each in rounds for value in each.get("permilles_us", []))
    return [micros[round(share * len(micros)) - 1] / 1000] if share and micros else []


def values_of(rounds: Sequence[dict[str, Any]], metric: str) -> list[float]:
    """One for each round. cairn-bench reports 0 for what it could not measure."""
    values = [each[metric] for each in rounds]
    return values if all(values) else []


def counted_rounds(rounds: Sequence[dict[str, Any]], of_etcd: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Those in which etcd kept the rate, if there are any. A ratio to an overloaded server depends only on the run's length."""
    return [each for each, etcd in zip(rounds, of_etcd) if etcd["reached_rate"]] or list(rounds)


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    first, *rest = (f"| {' | '.join(cells)} |" for cells in (header, *rows))
    return "\n".join(("\n", first, "|---" * len(header) + "|", *rest, "\n"))


class Results:
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.parts: dict[str, Any] = {path.stem: json.loads(path.read_bytes()) for path in sorted(folder.glob("*.json"))}
        if "setup" not in self.parts:
            raise ValueError(f"{folder} has no results; './dev bench --publish' measures them")
        self.setup: dict[str, str] = self.parts.pop("setup")

    def not_passed(self, names: Iterable[str]) -> list[str]:
        return [name for name in names if name not in self.parts or self.parts[name]["failures"]]

    def rounds(self, part: str, load: str, server: str = "cairn", members: str = THREE) -> list[dict[str, Any]]:
        return list(self.parts.get(part, {}).get("report", {}).get("rounds", {}).get(load, {}).get(f"{server}, {members}", []))

    def values(self, part: str, load: str, metric: str, server: str = "cairn", members: str = THREE) -> list[float]:
        return values_of(self.rounds(part, load, server, members), metric)

    def cell(self, part: str, load: str, metric: str, server: str = "cairn", members: str = THREE) -> str:
        """The figure, and what would make it misleading: a failed request has no latency, and a queue has no steady one."""
        rounds = self.rounds(part, load, server, members)
        counted = rounds if server == "cairn" else counted_rounds(rounds, rounds)
        text = figure(pooled(counted, metric) or values_of(counted, metric), metric)
        if errors := sum(each["errors"] for each in counted):
            text += f" ({errors:,} failed)"
        if behind := sum(not each["reached_rate"] for each in rounds):
            text += " (fell behind)" if behind == len(rounds) else f" (fell behind in {behind} of {len(rounds)})"
        return text

    def flag(self, part: str, name: str) -> str:
        """The number with which the part ran."""
        found = re.search(rf" --{name}=([\d.]+)", " ".join(self.parts.get(part, {}).get("command", [])))
        return f"{float(found[1]):,.10g}" if found else "some"

    def numbers(self, part: str, pattern: str) -> list[float]:
        """Those that a script printed in place of each # of the pattern."""
        found = re.search(pattern.replace("#", r"(\d+(?:\.\d+)?)"), self.parts.get(part, {}).get("text", ""))
        return [float(each) for each in found.groups()] if found else []

    def printed(self, part: str, pattern: str, template: str) -> str:
        numbers = self.numbers(part, pattern)
        return template.format(*map(number, numbers)) if numbers else MISSING


@dataclasses.dataclass(frozen=True)
class Row:
    label: str
    part: str  # Without the suffix that names an etcd.
    load: str
    metric: str = RATE
    members: str = THREE
    etcd_load: str = ""  # If it differs.


class Comparison:
    """A row's figures, from the run whose etcd did best against cairn."""

    def __init__(self, results: Results, row: Row) -> None:
        etcd_load = row.etcd_load or row.load

        def ratios_of(part: str, etcd: str) -> list[float]:
            both = results.rounds(part, row.load, "cairn", row.members), results.rounds(part, etcd_load, etcd, row.members)
            return ratios(*(values_of(counted_rounds(rounds, both[1]), row.metric) for rounds in both))

        runs = {(part, etcd): ratios_of(part, etcd)
                for part in (row.part, f"{row.part}-old", f"{row.part}-new") for etcd in ("etcd", "etcd-old")}
        sign = 1 if row.metric == RATE else -1
        part, etcd = min((run for run in runs if runs[run]), key=lambda run: sign * statistics.median(runs[run]),
                         default=(row.part, "etcd"))
        self.ours = results.cell(part, row.load, row.metric, "cairn", row.members)
        self.theirs = results.cell(part, etcd_load, row.metric, etcd, row.members)
        self.version = results.setup["etcd-old" if part.endswith("-old") or etcd == "etcd-old" else "etcd-new"]
        self.ratios = runs[part, etcd]
        self.cells = row.label, self.ours, self.theirs, self.version, with_range(self.ratios)

    def __str__(self) -> str:
        if with_range(self.ratios).startswith(NO_DIFFERENCE):
            return f"not shown to differ from that of etcd {self.version}"
        return f"{figure(self.ratios, '')} times that of etcd {self.version}" if self.ratios else MISSING


SUSTAINED = Row("Puts per second, sustained for five minutes with compaction", "sustained",
                "Sustained puts with compaction, each tenth")
MANY_WATCHERS = Row("p99 watch latency, 10,000 watchers at 10 puts/s", "many-watchers", STEADY, "p99_ms")
KILLED = Row("Failover: from killing the leader to the next acknowledged write, median", "failover",
             "First write after the leader was killed", "p50_ms")
FROZEN = Row("The same with a frozen leader; the election timeouts are 300 and 1,000 ms", "failover",
             "First write after the leader was frozen", "p50_ms")
ON_GP3 = Row("p99 latency of 5,000 puts/s on a modelled network disk", "gp3", STEADY, "p99_ms")
PEAK_PUTS = Row("Puts per second, lean client, 1,024 in flight", "short", "Puts, 1,024 in flight")
PEAK_GETS = Row("Linearizable gets per second, lean client, 1,024 in flight", "short", "Linearizable gets, 1,024 in flight")
PUTS = Row("Puts per second", "short", "Puts, 256 clients")
MIX = Row("[Kubernetes mix](benchmarking.md#the-kubernetes-mix) over TLS, operations per second", "tls",
          "Kubernetes mix over TLS, 256 clients")
LOW_RATE = Row("Server CPU for [each of 200 puts a second](../internals/raft.md#the-transport), mutual TLS", "tls",
               "200 puts a second over TLS", "server_cpu_us")
MEMORY = Row("Memory without file-backed pages, one member with a million keys", "many-keys",
             "Puts of many new keys, 256 clients", "memory_mb", ONE)
RESTART = Row("Restart of that member, to the first linearizable read", "many-keys",
              "First read after a restart with many keys", "p50_ms", ONE)
BESIDE_SMALL = Row("p99 latency of 50 puts/s beside [another client's](../operating/sizing.md#fairness) 8,000 small puts",
                   "neighbors", "50 puts a second beside 8,000 small puts", "p99_ms")
BESIDE_LARGE = Row("The same beside 512 puts of 200 KB", "neighbors", "50 puts a second beside 512 puts of 200 KB", "p99_ms")
HEADLINE = (SUSTAINED, ON_GP3, MANY_WATCHERS, KILLED, FROZEN)
COMPARED = (
    PEAK_PUTS, PEAK_GETS, PUTS,
    Row("Linearizable gets per second", "short", "Linearizable gets, 256 clients"),
    Row("Serializable gets per second", "short", "Serializable gets, 256 clients"),
    Row("[Pipelined puts](../applications/sessions.md#pipelining) per second, 8 streams, 100 per message; etcd's are unary",
        "short", "Puts by 8 sessions, 100 in a message", etcd_load=PUTS.load),
    Row("Transactions of one put per second, 100 clients", "short", "Transactions of one put, 100 clients"),
    Row("Ranges of 1,000 keys per second, 16 clients", "short", "Ranges of 1,000 keys, 16 clients"),
    MIX, LOW_RATE,
    Row("Highest rate of puts with a p99 latency under 10 ms, on the shared disk", "low-latency", STEADY),
    Row("Median put latency, one client", "short", "Puts, one client", "p50_ms"),
    dataclasses.replace(MANY_WATCHERS, label="Median watch latency, 10,000 watchers at 10 puts/s", metric="p50_ms"),
    Row("p99 watch latency, 100 watchers at 500 puts/s", "frequent-events", STEADY, "p99_ms"),
    MEMORY, RESTART,
    Row("Then the first page of 500 out of 500,000 keys", "many-keys", "First page of a list after that restart", "p50_ms", ONE),
    BESIDE_SMALL, BESIDE_LARGE,
    Row("The same beside 256 ranges of 10,000 keys", "neighbors", "50 puts a second beside 256 ranges of 10,000 keys", "p99_ms"),
)
# The threads of which a member has one, however many cores it has.
# Which of the two threads for peers has a stream depends on the members' IDs, so one of them may have all.
SINGLE_THREADS = {"The applier": ["cairn-apply"], "Peer streams": ["cairn-peers", "cairn-peer-port"],
                  "The log's writer": ["cairn-log"], "RocksDB's flushes": ["rocksdb:high"], "The store's worker": ["cairn-store"],
                  "The replica": ["cairn-replica"]}


def compared_table(results: Results, rows: Iterable[Row]) -> str:
    header = "Measure", *SERVERS, "Version", "cairn ÷ etcd (range of rounds)"
    return table(header, (Comparison(results, row).cells for row in rows))


def disk_rows(results: Results) -> Iterator[Sequence[str]]:
    for part, load in (("gp3", "gp3, 5,000 puts/s"), ("p10", "P10, 5,000 puts/s"), ("gp3-large", "gp3, 500 puts/s of 10 kB")):
        for name, metric in (("Median latency", "p50_ms"), ("p99 latency", "p99_ms"), ("Written for each put", "bytes_per_put")):
            compared = Comparison(results, Row(name, part, STEADY, metric))
            yield load if metric == "p50_ms" else "", name, compared.ours, compared.theirs, with_range(compared.ratios)


def thread_rows(results: Results) -> Iterator[Sequence[str]]:
    for label, names in SINGLE_THREADS.items():
        micros = [sum(each["leader_threads_us"].get(name, 0) for name in names) for each in results.rounds("threads", STEADY)]
        if not any(micros):
            yield label, MISSING, MISSING
        else:
            yield label, f"{number(statistics.mean(micros))} µs", number(round(1e6 / statistics.mean(micros), -4))


def half_peak_rows(results: Results) -> Iterator[Sequence[str]]:
    for label, metric in (("Half of the server's own peak, in puts per second", RATE), ("Median latency at that rate", "p50_ms"),
                          ("p99 latency at that rate; the goal is under 10 ms", "p99_ms")):
        yield label, *(results.cell("half-peak", STEADY, metric, server) for server in SERVERS)


def half_peak_table(results: Results) -> str:
    """It names its program and the steal time, which can exceed the latency that it measures."""
    setup, steal = results.setup, results.parts.get("half-peak", {}).get("steal", 0)
    header = f"With {steal:.1f} % of steal time", setup["cairnd"], f"etcd {setup['etcd-new']}"
    return table(header, half_peak_rows(results))


def operation_rows(results: Results) -> Iterator[Sequence[str]]:
    for label, part in (("Without TLS", "operations"), ("With mutual TLS and a login", "operations-secure")):
        found = re.search(r"(\d+ of \d+) rows take at most half .*, and (\d+) take more .*; the worst is (.*), with (\S+)\.",
                          results.parts.get(part, {}).get("text", ""))
        yield label, *((found[1], found[2], f"{found[3]}: {found[4]}") if found else [MISSING] * 3)


def own_rows(results: Results) -> Iterator[Sequence[str]]:
    def throughput(load: str, baseline: str) -> str:
        return with_range(ratios(results.values("features", load, RATE), results.values("features", baseline, RATE)))

    def paced(part: str, load: str) -> str:
        rates = results.values(part, load, RATE)
        return f"{results.cell(part, load, 'p99_ms')} at {figure(rates, RATE)}/s" if rates else MISSING

    yield "p99 put latency with a million keys", paced("many-keys", "Puts at a quarter of the highest rate")
    yield ("The same in the first seconds of a compaction, a backup and a learner's catch-up",
           paced("many-keys", "Those puts beside a compaction, a backup and a learner"))
    yield ("Put throughput with mutual TLS and authentication ÷ without",
           throughput("Puts with TLS and auth, 256 clients", "Puts without TLS and auth, in turns with those"))
    yield ("Put throughput in [sessions](../applications/sessions.md) ÷ without",
           throughput("Puts in sessions, 256 clients", "Puts without sessions, in turns with those"))
    yield (f"Expiry of {results.flag('features', 'expiring-leases')} leases whose deadlines are in one second",
           results.cell("features", "Expiry of many leases", "p50_ms"))
    yield (f"The slowest of {results.flag('failover', 'failovers')} failovers, with a killed and with a frozen leader",
           " and ".join(results.cell(row.part, row.load, "max_ms") for row in (KILLED, FROZEN)))
    yield "CPU of the lean client ÷ that of the members, for puts", results.cell("short-new", PEAK_PUTS.load, "client_cpu_share")


def sustained_rows(results: Results) -> Iterator[Sequence[str]]:
    tenths = [results.values(SUSTAINED.part, SUSTAINED.load, RATE, server) for server in SERVERS]
    yield "Puts per second in the first 30 s", *(figure(rates[:1], RATE) for rates in tenths)
    yield "In the last 30 s", *(figure(rates[9:], RATE) for rates in tenths)
    yield "In the slowest 30 s", *(figure(sorted(rates)[:1], RATE) for rates in tenths)
    leases = (f"Lease updates per second by {results.flag('node-leases', 'kubernetes-nodes')} Kubernetes nodes, "
              f"for {results.flag('node-leases', 'sustained-lease-seconds')} s")
    for label, metric in ((leases, RATE), ("Their median latency", "p50_ms"), ("Their p99 latency", "p99_ms")):
        yield label, *(results.cell("node-leases", "Node Leases over TLS, through two compactions", metric, server)
                       for server in SERVERS)


def large_store_rows(results: Results) -> Iterator[Sequence[str]]:
    for label, metric in (("Peak memory", "peak_memory_mib"), ("Peak disk use ÷ live data", "disk_per_live_byte")):
        yield label, results.cell("large-store", "Updates of 4 KB in a large store", metric, members=ONE)


def removal_rows(results: Results) -> Iterator[Sequence[str]]:
    yield "Background CPU for each put, while it is written", results.printed("removal", "# s in the background", "{} µs")
    yield (f"For each version, when a compaction removes {results.flag('removal', 'revisions')}",
           results.printed("removal", "# s to remove a million", "{} µs"))


def quota_rows(results: Results) -> Iterator[Sequence[str]]:
    ratio = results.numbers("quotas", r"1,000 quotas: .* ratio # \(# to #\)")
    yield "Put throughput with 1,000 quotas ÷ without", ratio_text(*ratio) if ratio else MISSING
    yield (f"Counting {results.flag('quotas', 'keys')} keys for a new quota, and another client's slowest put meanwhile",
           results.printed("quotas", "with history: counted in # s, slowest put # ms", "{} s and {} ms"))


def recovery_rows(results: Results) -> Iterator[Sequence[str]]:
    yield ("A self-managed member is wiped during 500 puts/s",
           results.printed("wiped", 'votes": #, "store MB": #', "It votes again after {} s, with a store of {} MB"))
    yield ("The leader's data volume hangs during 100 puts of 1 MB",
           results.printed("hung", 'slowest put": #', "The slowest put takes {} s"))
    yield ("The leader runs at `nice` 19 beside two busy processes",
           results.printed("starved", 'leads": #', "Another leads after {} s"))
    yield ("An idle leader with a lease of one hour",
           results.printed("idle", 'wake-ups/s": #, "log writes/s": #', "{} wake-ups and {} log writes a second"))


def migration_rows(results: Results) -> Iterator[Sequence[str]]:
    def of(pattern: str, template: str = "{} s, {} MiB") -> str:
        return results.printed("migration", pattern, template)

    yield f"Swap of one member with {results.flag('migration', 'swap-gb')} GB, until it serves", of("conversion +# s, peak RSS #")
    yield (f"Live takeover of {results.flag('migration', 'live-gb')} GB: the load, until three members serve",
           of("load +# s, peak RSS #"))
    yield "Their lag at 2,000 writes/s: median and p99", of("lag +p50 # ms, p99 # ms", "{} ms and {} ms")
    yield "`migrate cutover` at 500 writes/s, with the comparison", of("migrate cutover +# s, peak RSS #")
    yield "The slowest put at the takeover", of("Put at takeover .* max # ms", "{} ms")


def restore_rows(results: Results) -> Iterator[Sequence[str]]:
    for command in ("diff", "undo"):
        yield (f"`{command}` of 100,000 changed keys",
               results.printed("restore", command + " of .*: # s, peak RSS #", "{} s, {} MiB"))
    yield ("Restore from an encrypted archive",
           results.printed("restore", "restore of # GB and # changes: # s, peak RSS #",
                           "{2} s, {3} MiB for {0} GB and {1} changes"))


def regions(results: Results) -> dict[str, str]:
    setup, plain = results.setup, ("Measure", "Result")
    steal = [part.get("steal", 0) for part in results.parts.values()] or [0]
    return {
        "build": f"{setup['build']} of {setup['cairnd']}",
        "machine": f"{setup['cores']} cores ({setup['cpu']}) under {setup['system']}",
        "steal": f"{statistics.median(steal):.1f} % in the median part, and {max(steal):.1f} % in the worst",
        "etcd-old": setup["etcd-old"],
        "etcd-new": setup["etcd-new"],
        "puts": str(Comparison(results, SUSTAINED)),
        "memory": str(Comparison(results, MEMORY)),
        "headline": compared_table(results, HEADLINE),
        "half-peak": half_peak_table(results),
        "compared": compared_table(results, COMPARED),
        "disks": table(("Disk and load", "Measure", "cairn", f"etcd {setup['etcd-new']}", "cairn ÷ etcd (range of fifths)"),
                       disk_rows(results)),
        "threads": table(("Thread", "CPU for each put", "Puts per second that fill one core"), thread_rows(results)),
        "migration": table(("Operation", "Time, and peak memory of a member"), migration_rows(results)),
        "restore": table(("Operation", "Time, and peak memory of `cairnctl`"), restore_rows(results)),
        "operations": table(("Setup", "Rows at half of etcd's time or less", "Rows slower than etcd", "Worst row, cairn ÷ etcd"),
                            operation_rows(results)),
        "own": table(plain, own_rows(results)),
        "sustained": table(("Measure", "cairn", f"etcd {setup['etcd-new']}"), sustained_rows(results)),
        "large-store": table(plain, large_store_rows(results)),
        "removal": table(plain, removal_rows(results)),
        "quotas": table(plain, quota_rows(results)),
        "recovery": table(("Situation", "Result"), recovery_rows(results)),
    }


def write_pages(root: pathlib.Path, results: Results) -> bool:
    """Returns whether every figure had a result. Writes nothing if the pages' markers are damaged."""
    texts = regions(results)
    pages = {root / name: (root / name).read_text(encoding="utf-8") for name in PAGES}
    for path, page in pages.items():
        if page.count("<!-- bench:") != len(REGION.findall(page)):
            raise ValueError(f"a region of {path} lacks its <!-- /bench -->")
    if unmatched := texts.keys() ^ {found[2] for page in pages.values() for found in REGION.finditer(page)}:
        raise ValueError(f"these regions are unknown, or on no page: {', '.join(sorted(unmatched))}")
    for path, page in pages.items():
        path.write_text(REGION.sub(lambda found: found[1] + texts[found[2]] + found[3], page), encoding="utf-8")
    if (report := results.folder / "short-new.html").exists():
        draw = pathlib.Path(__file__).with_name("latency_picture.py")
        (root / "docs/images/latency.svg").write_bytes(subprocess.check_output([sys.executable, draw, report], timeout=60))
    return not any(MISSING in text for text in texts.values())
