"""One run of `cairn-torture migrate` for each way. migration_torture_all_test.py has every fault at every step."""
# ctest: TIER ci SECONDS 100

import tempfile
import unittest

from harness import suite
from torture.migration_torture import SWAP_STEPS, passes, torture


class MigrationTortureTest(unittest.TestCase):
    def test_a_live_takeover_survives_a_diverged_member_a_reload_an_abort_and_kills_on_both_sides(self):
        plan = [("follow", "none"), ("load", "kill-leader"), ("hold", "kill-etcd-leader"), ("catch-up", "kill-leader")]
        self.assertEqual([fault["fault"] for fault in passes("live", plan, "--diverged")],
                         ["none", "compact", "kill-leader", "kill-etcd-leader", "kill-leader"])

    def test_a_swap_survives_a_lagging_member_and_a_kill_at_each_step(self):
        faults = passes("swap", [("stop", "kill-etcd-follower"), *((step, "kill-all") for step in SWAP_STEPS)])
        self.assertIn("aimed at inspect (hit ", faults[1]["detail"])

    def test_a_swap_keeps_the_data_of_the_majority(self):
        passes("swap", [("agree", "kill-follower")], "--diverged")

    def test_an_impossible_plan_is_rejected(self):
        for way, plan, message in (("swap", [("fence", "kill-all")], "the steps of --way swap are stop, inspect"),
                                   ("swap", [("import", "kill-etcd-all")], "etcd runs in the step stop"),
                                   ("swap", [("import", "abort")], "needs --way live"),
                                   ("live", [("fence", "kill")], "the fault kill is not known"),
                                   ("live", [("load", "abort")], "no cut-over runs in that step"),
                                   ("live", [("serve", "kill-all"), ("hold", "abort")], "kill-all at serve must come last")):
            with self.subTest(message), tempfile.TemporaryDirectory() as folder:
                run = torture(folder, way, plan)
                self.assertEqual(run.returncode, 2, run)
                self.assertIn(message, run.stderr)


if __name__ == "__main__":
    suite.main()
