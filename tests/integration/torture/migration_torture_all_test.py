"""Every fault of `cairn-torture migrate` at every step of both ways. Prints the step that each fault hit.

It takes an eighth of the plans, and all of them with CAIRN_TEST_LENGTH=full.
"""
# ctest: TIER release SECONDS 350

import concurrent.futures
import unittest

from harness import suite
from torture.migration_torture import SWAP_STEPS, passes

ON_CAIRN = ("kill-leader", "kill-follower", "kill-all", "partition-leader", "pause-leader")
ON_ETCD = ("kill-etcd-leader", "kill-etcd-follower", "kill-etcd-all")
FAULTS = ON_CAIRN + ON_ETCD
CONCURRENT_RUNS = 2


class MigrationTortureAllTest(unittest.TestCase):
    def all_pass(self, way, plans, *flags):
        with concurrent.futures.ThreadPoolExecutor(CONCURRENT_RUNS) as pool:
            for plan, run in [(plan, pool.submit(passes, way, plan, *flags)) for plan in suite.some(plans, 8)]:
                with self.subTest(plan):
                    run.result()

    def test_live_reloads_and_aborts_after_each_fault(self):
        steps = ("download", "load", "follow", "verify", "hold", "fence", "catch-up", "unfence")
        self.all_pass("live", [[(step, fault) for step in steps] for fault in FAULTS])

    def test_live_finishes_an_interrupted_cutover(self):
        plans = [[(step, fault)] for step in ("fence", "compare", "serve", "leases", "complete") for fault in FAULTS]
        plans += [[(step, fault)] for step in ("verify", "hold", "catch-up") for fault in ("kill-leader", "kill-all")]
        self.all_pass("live", plans)

    def test_live_abort_races_with_the_end_of_the_cutover(self):
        self.all_pass("live", [[("hold", "abort"), ("fence", "abort"), (step, "abort")]
                               for step in ("catch-up", "compare", "serve")])

    def test_swap_of_three_members(self):
        pairs = [*zip(ON_ETCD * 2, ON_CAIRN), ("kill-etcd-follower", "kill-leader")]
        plans = [[("stop", stop), *((step, fault) for step in SWAP_STEPS)] for stop, fault in pairs]
        self.all_pass("swap", [*plans, [("replay", "kill-follower")]])  # A follower imports only after the replay.

    def test_members_of_etcd_that_differ(self):
        self.all_pass("live", [[(step, fault) for step in ("load", "verify", "fence")]
                               for fault in ("kill-leader", *ON_ETCD)], "--diverged")
        for nodes in ("3", "5"):
            self.all_pass("swap", [[("stop", stop), *((step, fault) for step in SWAP_STEPS)]
                                   for stop, fault in zip(ON_ETCD, ON_CAIRN)], "--diverged", "--nodes", nodes)

    def test_swap_of_one_and_five_members(self):
        for nodes in ("1", "5"):
            self.all_pass("swap", [[("stop", "kill-etcd-leader"), *((step, "kill-all") for step in SWAP_STEPS)]],
                          "--nodes", nodes)


if __name__ == "__main__":
    suite.main()
