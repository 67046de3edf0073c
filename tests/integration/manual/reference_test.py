"""The pages in docs/reference match the programs' --help and /metrics."""
# ctest: TIER default SECONDS 10

import os
import re
import runpy
import unittest

from harness import suite
from harness.checkout import ROOT
from harness.cluster import cairnd_from_environment

REFERENCE = ROOT / "docs" / "reference"


class ReferenceTest(unittest.TestCase):
    def test_pages_are_current(self):
        pages = runpy.run_path(str(REFERENCE / "generate.py"))["pages"]
        for path, text in pages(cairnd_from_environment(), os.environ["CAIRNCTL"]).items():
            with self.subTest(path.name):
                self.assertEqual(path.read_text(encoding="utf-8"), text, "run /usr/bin/python3 docs/reference/generate.py")

    def test_metrics_that_the_manual_names_exist(self):
        listed = set(re.findall(r"^\| `(\w+)` \| (?:gauge|counter|histogram) ",
                                (REFERENCE / "metrics.md").read_text(encoding="utf-8"), re.MULTILINE))
        named = set(re.findall(r"`((?:cairn|etcd)_\w+)`", (ROOT / "docs/operating/runbook.md").read_text(encoding="utf-8")))
        self.assertTrue(named)
        self.assertEqual(named - listed, set())


if __name__ == "__main__":
    suite.main()
