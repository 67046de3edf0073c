"""`cairn-torture run --self-managed`: the members repair the membership under load, and no history has an anomaly.

It takes a third of the single faults, and all of them with CAIRN_TEST_LENGTH=full.
"""
# ctest: TIER release SECONDS 380

import os
import pathlib
import tempfile
import unittest

from harness import suite
from harness.programs import run_program

TORTURE = pathlib.Path(os.environ["CAIRNCTL"]).with_name("scripted_torture")
# Gives every process the cluster's secret.
SERVER_WITH_ONE_SECRET = """#!/bin/bash
exec "$CAIRND" "${@/%wrong-secret/join-secret}"
"""


class SelfManagedTortureTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-it-")))

    def torture(self, nemesis, *flags, seconds=1, server=os.environ["CAIRND"]):
        """A fault that has begun runs to its end, so one second gives one round of faults."""
        return run_program(TORTURE, "run", "--server", server, "--out", self.folder / nemesis, "--nemesis", nemesis,
                           f"--time={seconds}s", "--workload=register,serializable,watch,lease", "--clients=1", "--max-rate=50",
                           "--min-rate=1", *flags, code=None, timeout=400)

    def passes(self, nemesis, *flags, seconds=1):
        run = self.torture(nemesis, "--self-managed", *flags, seconds=seconds)
        self.assertEqual(run.returncode, 0, run)
        self.assertIn(nemesis.split(",")[0], (self.folder / nemesis / "faults.jsonl").read_text())

    def test_each_membership_fault(self):
        faults = ("wipe", "identity", "old-copy", "resize", "shrink", "return", "quorum", "duplicate", "secret")
        for seed, fault in suite.some(list(enumerate(faults)), 3):
            with self.subTest(fault):
                self.passes(f"managed-{fault}", f"--seed={seed}")

    def test_each_operator_fault(self):
        faults = ("late-mount", "overmount", "copy", "restore", "setting", "crash-loop", "remove", "replace", "force",
                  "mount-race", "unreachable", "move", "retire")
        for seed, fault in suite.some(list(enumerate(faults)), 3):
            with self.subTest(fault):
                self.passes(f"operator-{fault}", f"--seed={seed}")

    def test_degraded_members(self):
        for fault in suite.some(("cpu", "evenly", "disk", "store"), 3):
            with self.subTest(fault):
                self.passes(f"degraded-{fault}", "--seed=3")

    def test_five_members_with_auth_amid_other_faults(self):
        self.passes("managed,kill,power-loss,partition-leader,stalled-sync", "--seed=1", "--nodes=5", "--secure", seconds=60)

    def test_an_admitted_outsider_fails_the_run(self):
        server = self.folder / "cairnd"
        server.write_text(SERVER_WITH_ONE_SECRET)
        server.chmod(0o755)
        self.assertRegex(self.torture("managed-secret", "--self-managed", server=server).stdout,
                         "^FAIL: .*an outsider was admitted")

    def test_faults_of_the_other_mode_are_rejected(self):
        for arguments, reason in ((["managed-wipe"], "it needs --self-managed"),
                                  (["churn", "--self-managed"], "it changes the membership by commands"),
                                  (["kill", "--self-managed", "--target=etcd"], "needs --target cairn")):
            run = self.torture(*arguments)
            self.assertEqual(run.returncode, 2, run)
            self.assertIn(reason, run.stderr)


if __name__ == "__main__":
    suite.main()
