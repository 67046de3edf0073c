"""`cairn-torture run --archive`: restores equal the cluster's state, although members and the destination fail."""

import os
import pathlib
import subprocess
import tempfile
import unittest

import suite

TORTURE = pathlib.Path(os.environ["CAIRNCTL"]).with_name("cairn-torture")


class ArchiveTortureTest(unittest.TestCase):
    def passes(self, *flags):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-it-")))
        run = subprocess.run([TORTURE, "run", "--archive", "--server", os.environ["CAIRND"], "--out", folder, "--time=40s",
                              "--max-rate=100", "--min-rate=1", *flags], capture_output=True, text=True, timeout=400)
        self.assertEqual(run.returncode, 0, run)
        self.assertIn("archive-", (folder / "faults.jsonl").read_text())
        return run.stdout

    def test_no_gap_without_compaction(self):
        self.assertIn(" restores, 0 gaps", self.passes("--seed=1", "--workload=register,lease,bank",
                                                       "--nemesis=archive,kill,pause,transfer,partition-leader"))

    def test_with_compaction_and_auth(self):
        self.assertIn(" restores", self.passes("--seed=2", "--secure", "--workload=watch,lease,auth",
                                               "--nemesis=archive,power-loss,transfer,stalled-sync"))


if __name__ == "__main__":
    suite.main()
