"""One short run of `cairn-torture` on a cluster whose members are killed, paused and cut off. torture_test.py has the others."""
# ctest: TIER default SECONDS 30

import pathlib
import tempfile
import unittest

from harness import suite
from harness.cluster import cairnd_from_environment
from harness.ctl import CAIRNCTL
from harness.programs import run_program


class ShortTortureTest(unittest.TestCase):
    def test_histories_hold_under_faults(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-it-")), "run")
        # With the default --min-rate, a busy machine would make the run void.
        result = run_program(pathlib.Path(CAIRNCTL).with_name("cairn-torture"), "run", "--server", cairnd_from_environment(),
                             "--out", folder, "--time=15s", "--seed=11", "--max-rate=50", "--min-rate=1",
                             "--workload=register,bank,watch", "--nemesis=kill,pause,partition,transfer")
        self.assertRegex(result.stdout, r"\APASS: ")
        self.assertNotEqual((folder / "faults.jsonl").read_text(), "")


if __name__ == "__main__":
    suite.main()
