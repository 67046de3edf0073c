"""`cairn-torture run --archive`: restores equal the cluster's state, although members and the destination fail."""
# ctest: TIER release SECONDS 160

import os
import pathlib
import shutil
import tempfile
import unittest

from harness import suite
from harness.programs import run_program

TORTURE = pathlib.Path(os.environ["CAIRNCTL"]).with_name("cairn-torture")
# Restores the keys of the previous revision under the requested one.
STALE_CAIRNCTL = """#!/bin/bash
[ "$2" != restore ] || set -- snapshot restore --to=$((${3#--to=} - 1)) --bump-revision=1 "${@:5}"
exec "$CAIRNCTL" "$@"
"""


class ArchiveTortureTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-it-")))

    def torture(self, program, *flags):
        return run_program(program, "run", "--archive", "--server", os.environ["CAIRND"], "--out", self.folder, "--max-rate=100",
                           "--min-rate=1", *flags, code=None, timeout=400)

    def passes(self, *flags):
        run = self.torture(TORTURE, "--time=40s", *flags)
        self.assertEqual(run.returncode, 0, run)
        self.assertIn("archive-", (self.folder / "faults.jsonl").read_text())
        return run.stdout

    def test_no_gap_without_compaction(self):
        self.assertIn(" restores, 0 gaps", self.passes("--seed=1", "--workload=register,lease,bank",
                                                       "--nemesis=archive,kill,pause,transfer,partition-leader"))

    def test_with_compaction_and_auth(self):
        self.assertIn(" restores", self.passes("--seed=2", "--secure", "--workload=watch,lease,auth",
                                               "--nemesis=archive,power-loss,transfer,stalled-sync"))

    def test_a_wrong_restore_fails_the_run(self):
        (self.folder / "cairnctl").write_text(STALE_CAIRNCTL)
        (self.folder / "cairnctl").chmod(0o755)
        run = self.torture(shutil.copy(TORTURE, self.folder), "--time=1s", "--nemesis=none", "--workload=sets")
        self.assertRegex(run.stdout, "^FAIL: restores are equal: .*the cluster had")


if __name__ == "__main__":
    suite.main()
