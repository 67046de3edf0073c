"""Runs tests/kv/client/recipes against a real member, and the examples of docs/recipes.md against three."""

import os
import pathlib
import re
import subprocess
import unittest

import suite
from cluster import Cluster, cairnd_from_environment
from package_test import ROOT, run

BIN = pathlib.Path(cairnd_from_environment()).parent
SERVER = os.environ.get("RECIPES_SERVER", cairnd_from_environment())  # Set it to etcd to test against that.


def check_examples(test, directory):
    """Each prints what the page says, also when it is run again."""
    examples = re.findall(r"```text\n\$ (\w+)\n(.*?)```", (ROOT / "docs/recipes.md").read_text(encoding="utf-8"), re.DOTALL)
    test.assertEqual(len(examples), 3)
    with Cluster(SERVER) as cluster:
        for name, output in 2 * examples:
            test.assertEqual(run(directory / name, cluster.endpoints), output)


class RecipesTest(unittest.TestCase):
    def test_library(self):
        with Cluster(SERVER, nodes=1) as cluster:
            subprocess.run([BIN / "recipes_live_test", "--gtest_brief=1"], timeout=120, check=True,
                           env={**os.environ, "RECIPES_ENDPOINTS": cluster.endpoints})

    def test_examples(self):
        check_examples(self, BIN)


if __name__ == "__main__":
    suite.main()
