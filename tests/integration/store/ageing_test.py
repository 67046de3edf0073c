"""A member's costs follow its data and not its age: over a year of hourly compactions, each of them levels off.

It runs one of the workloads, and all with CAIRN_TEST_LENGTH=full. AGEING_HOURS and AGEING_SEED choose another length
and other requests.

An hour lasts as long as its requests, so the member may serve several compactions at once. Only around the sampled hours does it
get the time to finish, as in a real hour. With AGEING_SAMPLES equal to AGEING_HOURS it always does, which takes far longer.
"""
# ctest: TIER release SECONDS 180

import dataclasses
import os
import statistics
import unittest

from harness import suite
from harness.client import Client
from harness.cluster import Cluster, cairnd_from_environment
from harness.footprint import cpu_seconds, descriptors, file_sizes, memory, settle
from store import ageing_workloads

MIB = 1 << 20
# The least memory has the smallest caches, which are full after the warm-up.
FLAGS = ["--memory-limit=256MiB", "--auto-compaction-retention=0", f"--max-txn-ops={ageing_workloads.TXN_OPS}"]
QUIET_SECONDS = 0.005  # Longer than the pause between two steps of the compactor.
READS = 5  # In a sample.
# Each of these stores has under 32 MiB, for which a few tables in each family are enough.
MOST_TABLES = 60


@dataclasses.dataclass(frozen=True)
class Margin:
    """The median of the last quarter may be `factor` times the high of the second eighth, plus `slack`.

    What grows in proportion to the age has a ratio of 3.5. A sawtooth stays below 1, and the slack is for one whose period is
    longer than an eighth. With `mean`, the means are compared, so that rare work counts too; that ratio is 4.7.
    """

    factor: float
    slack: float
    mean: bool = False

    def late(self, values):
        return (statistics.mean if self.mean else statistics.median)(values[len(values) * 3 // 4:])

    def limit(self, values):
        early = values[len(values) // 8:len(values) // 4]
        return self.factor * (statistics.mean(early) if self.mean else statistics.quantiles(early, n=10)[-1]) + self.slack


# The same work takes up to twice the CPU time beside busy processes, which share the core's caches.
MARGINS = {
    "tables": Margin(1.25, 10),
    "descriptors": Margin(1.1, 10),
    "tables, MiB": Margin(1.25, 1),
    "rest of the store, MiB": Margin(0, 17),  # RocksDB's manifest records each flush and merge, and begins anew at 16 MiB.
    "log and other files, MiB": Margin(1, 48),  # Three segments of the log.
    "resident memory, MiB": Margin(1.1, 16),
    "CPU of a read, ms": Margin(2, 0.5),
    "CPU of a compaction, ms": Margin(2, 5),
    "CPU of a whole hour, ms": Margin(3, 5, mean=True),  # With the work that a compaction has put off.
}


def milliseconds(node, action):
    """Of the member's CPU, up to the end of the work that the action has left it."""
    before = cpu_seconds(node)
    action()
    settle(node, QUIET_SECONDS)
    return 1000 * (cpu_seconds(node) - before)


def read_milliseconds(node, workload):
    workload.read()  # Fills the caches, which a merge may just have emptied.
    return milliseconds(node, lambda: [workload.read() for _ in range(READS)]) / READS


def sample_after(hours, node, workload):
    began = cpu_seconds(node)
    for _ in range(hours - 1):
        workload.hour()
        workload.compact()
    workload.hour()
    settle(node, QUIET_SECONDS)
    compaction = milliseconds(node, workload.compact)
    tables = file_sizes(node.data / "store", "*.sst")
    return {
        "tables": len(tables),
        "descriptors": descriptors(node),
        "tables, MiB": sum(tables) / MIB,
        "rest of the store, MiB": (sum(file_sizes(node.data / "store")) - sum(tables)) / MIB,
        "log and other files, MiB": (sum(file_sizes(node.data)) - sum(file_sizes(node.data / "store"))) / MIB,
        "resident memory, MiB": memory(node, "VmRSS") / MIB,
        "CPU of a compaction, ms": compaction,
        "CPU of a whole hour, ms": 1000 * (cpu_seconds(node) - began) / hours,
        "CPU of a read, ms": read_milliseconds(node, workload),
    }


def print_figures(series, margins):
    print(f"\n{'median of each eighth':26}{''.join(f'{part + 1:8}' for part in range(8))}{'late':>10}{'limit':>8}")
    for name, values in series.items():
        eighths = (statistics.median(values[len(values) * part // 8:len(values) * (part + 1) // 8]) for part in range(8))
        print(f"{name:26}{''.join(f'{value:8.1f}' for value in eighths)}"
              f"{margins[name].late(values):10.1f}{margins[name].limit(values):8.1f}", flush=True)


class AgeingTest(unittest.TestCase):
    HOURS, SAMPLES = 8760, 120
    # To a new member's read. Keys that were deleted in the last hours may cost something, but not those of months.
    READ_FACTOR, READ_SLACK_MS = 10, 2
    margins = MARGINS

    def age(self, kind):
        hours = int(os.environ.get("AGEING_HOURS", self.HOURS))
        count = int(os.environ.get("AGEING_SAMPLES", self.SAMPLES))
        self.assertTrue(16 <= count <= hours, "AGEING_SAMPLES must be from 16 to AGEING_HOURS")
        with Cluster(cairnd_from_environment(), nodes=1, extra=FLAGS) as cluster, Client(cluster.nodes[0]) as client:
            node = cluster.nodes[0]
            workload = kind(client, int(os.environ.get("AGEING_SEED", 1)))
            settle(node, QUIET_SECONDS)
            new_read = statistics.median(read_milliseconds(node, workload) for _ in range(9))
            samples = [sample_after(hours * (number + 1) // count - hours * number // count, node, workload)
                       for number in range(count)]
            self.assertEqual(set(client.keys(workload.PREFIX)), set(workload.keys()))

        series = {name: [sample[name] for sample in samples] for name in self.margins}
        print_figures(series, self.margins)
        most_tables = statistics.quantiles(series["tables"], n=10)[-1]
        print(f"90th percentile of the tables: {most_tables:.0f}; CPU of a read on the new member: {new_read:.2f} ms", flush=True)
        for name, margin in self.margins.items():
            with self.subTest(name):
                self.assertLessEqual(margin.late(series[name]), margin.limit(series[name]), "it does not level off")
        # A cost can also level off far too high, when only a rare merge of everything brings it down.
        with self.subTest("tables follow the bytes"):
            self.assertLessEqual(most_tables, MOST_TABLES)
        with self.subTest("reads stay near those of the new member"):
            name = "CPU of a read, ms"
            self.assertLessEqual(self.margins[name].late(series[name]), self.READ_FACTOR * new_read + self.READ_SLACK_MS)

    def test_log(self):
        self.age(ageing_workloads.Log)

    def test_queue(self):
        self.age(ageing_workloads.Queue)

    def test_registry(self):
        self.age(ageing_workloads.Registry)

    def test_kubernetes(self):
        self.age(ageing_workloads.Kubernetes)


if __name__ == "__main__":
    suite.main(one_in=4)
