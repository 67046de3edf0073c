"""Every trial of `./dev bench` on real servers, at a small scale. It runs alone, since its loads need all cores."""
# ctest: TIER release SECONDS 800 OPTIMIZED ALONE NEEDS etcd-3.5

import json
import pathlib
import tempfile
import unittest

from harness import suite
from harness.checkout import ROOT
from harness.programs import run_program
from publish_pages import HEADLINE
from trials import TRIALS


class CompareTest(unittest.TestCase):
    def bench(self, *arguments, code=0):
        with tempfile.TemporaryDirectory(prefix="cairn-it-") as data:
            done = run_program(ROOT / "dev", "bench", "--scale=0.02", "--rounds=1", "--json", f"--data={data}", *arguments,
                               code=None, timeout=1800, ETCD_NAME="of-another-cluster")
            self.assertLessEqual({path.name for path in pathlib.Path(data).iterdir()}, {"latency.svg"})
        results = json.loads(done.stdout)["trials"] if done.stdout else {}
        self.assertEqual(done.returncode, code, [each["failure"] for each in results.values() if each["failure"]] or done.stderr)
        return results or done.stderr

    def test_every_trial_measures_each_of_its_servers(self):
        results = self.bench("all")
        for name, trial in TRIALS.items():
            with self.subTest(name):
                found = results[name]["figures"]
                self.assertEqual([server for server in found if found[server]], ["cairn"] + ["etcd"] * (not trial.cairn_only))
                for beginning in HEADLINE.get(name, ()):
                    self.assertEqual([each["label"].startswith(beginning) for each in found["etcd"]].count(True), 1, beginning)

    def test_any_servers_and_any_load_with_a_login(self):
        cairnd = ROOT / "build/release/bin/cairnd"
        found = self.bench("--secure", f"a={cairnd}", f"b={cairnd} --memory-limit 256MiB", "c=etcd", "--", "get", "--clients", 4)
        self.assertEqual([values[0]["value"] > 0 for values in found["custom"]["figures"].values()], [True] * 3)

    def test_a_wrong_word_is_named(self):
        self.assertIn("there is no trial peek", self.bench("peek", code=2))
        self.assertIn("/nowhere, the program of a, cannot be run", self.bench("a=/nowhere", code=1))


if __name__ == "__main__":
    suite.main()
