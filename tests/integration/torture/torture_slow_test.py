"""`cairn-torture` on members that stay slow: the cluster makes progress, and no lease ends before its holder expects it."""
# ctest: TIER default SECONDS 90

import pathlib
import tempfile
import unittest

from harness import suite
from harness.cluster import cairnd_from_environment
from harness.ctl import CAIRNCTL
from harness.programs import run_program


class SlowTortureTest(unittest.TestCase):
    def torture(self, nemesis: str) -> pathlib.Path:
        """A fault that has begun runs to its end, so one second gives one fault. Returns the run's folder."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-it-")), "run")
        # With a drawn snapshot interval, a lagging member could get a snapshot in place of a backlog.
        result = run_program(pathlib.Path(CAIRNCTL).with_name("cairn-torture"), "run", "--server", cairnd_from_environment(),
                             "--out", folder, f"--nemesis={nemesis}", "--time=1s", "--seed=1", "--fixed-sizes",
                             "--workload=lease", "--clients=1", "--max-rate=50", "--min-rate=1", timeout=140)
        self.assertRegex(result.stdout, r"\APASS: ")
        return folder

    def test_slow_disks_elect_a_leader_that_commits_and_expires_leases(self) -> None:
        faults = (self.torture("lasting-syncs") / "faults.jsonl").read_text()
        self.assertRegex(faults, "syncs of 400/400/400 ms.* killed: a leader in .* an expiry in")

    def test_a_lagging_member_promises_no_more_than_a_lease_has_left(self) -> None:
        self.assertIn('"prompt":true', (self.torture("lasting-backlog") / "history.jsonl").read_text())

    def test_a_renewal_that_reached_no_disk_holds_and_elections_do_not_keep_the_lease(self) -> None:
        self.assertIn("a lease with a TTL of", (self.torture("unlogged-renewal") / "faults.jsonl").read_text())


if __name__ == "__main__":
    suite.main()
