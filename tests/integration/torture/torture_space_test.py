"""`cairn-torture run --workload space`: members on full volumes stay up, and the runbook's steps make puts succeed again."""
# ctest: TIER release SECONDS 300 ALONE

import json
import pathlib
import tempfile
import unittest

from harness import suite
from harness.cluster import cairnd_from_environment
from harness.ctl import CAIRNCTL
from harness.programs import run_program


class SpaceTortureTest(unittest.TestCase):
    def test_full_volumes_end_no_member_and_the_runbook_frees_them(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-it-")), "run")
        # The run goes on beyond its time until each kind of data has filled the volumes once.
        result = run_program(pathlib.Path(CAIRNCTL).with_name("cairn-torture"), "run", "--server", cairnd_from_environment(),
                             "--out", folder, "--workload=space", "--nemesis=kill,restart,aimed-snapshot",
                             "--time=1s", "--seed=1", code=None, timeout=800)
        if "cannot mount a small disk" in result.stderr:
            self.skipTest("a file system cannot be mounted here")
        history = [json.loads(line) for line in (folder / "history.jsonl").read_text().splitlines()]
        outcomes = [record["value"] for record in history if record.get("contract", "").startswith("runbook")]
        self.assertRegex(result.stdout, r"\APASS: ", f"{outcomes}\n{result.stderr}")

        # A run that never met the limit would pass too.
        self.assertEqual({record["contract"] for record in history if "contract" in record},
                         {"runbook after small keys", "runbook after large values", "runbook after leased keys",
                          "acknowledged-deletion", "rejected-deletion", "rejection-advice", "equal-hashes"})


if __name__ == "__main__":
    suite.main()
