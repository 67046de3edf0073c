"""What the tests of `cairnctl doctor` share."""

import json
import os
import subprocess
import unittest

from cluster import Cluster, cairnd_from_environment, wait_for
from pki import client_files

PROBLEMS_FOUND = 7
# A busy machine causes these by itself, and they last for minutes.
CAUSED_BY_LOAD = {"slow-disk", "election-churn"}


class DoctorCase(unittest.TestCase):
    launcher = ()  # A command that runs cairnctl.

    def start(self, cluster=None, **options):
        self.cluster = self.enterContext(cluster or Cluster(cairnd_from_environment(), **options))
        return self.cluster.nodes

    def doctor(self, node, *flags):
        tls = [f"--{flag}={file}" for flag, file in zip(("cacert", "cert", "key"), client_files(self.cluster) or ())]
        return subprocess.run([*self.launcher, os.environ["CAIRNCTL"], "doctor", "--endpoints", node.client, *tls, *flags],
                              capture_output=True, text=True, timeout=60)

    def expect(self, node, checks, *flags):
        """Waits until doctor reports exactly `checks`, and returns the first finding of each."""
        done = None

        def matching_report():
            nonlocal done
            done = self.doctor(node, "-w", "json", *flags)
            if not done.stdout:
                return None
            report = json.loads(done.stdout)
            found = {finding["check"] for finding in report["findings"]}
            return report if set(checks) <= found <= {*checks, *CAUSED_BY_LOAD} else None

        report = wait_for(matching_report, lambda: f"{checks}, but got\n{done.stdout}{done.stderr}", seconds=60)
        healthy = all(finding["severity"] == "note" for finding in report["findings"])
        self.assertEqual((report["healthy"], done.returncode), (healthy, 0 if healthy else PROBLEMS_FOUND))
        for finding in report["findings"]:
            self.assertTrue(all(finding[part] for part in ("cause", "evidence", "advice", "command")), finding)
        return [next(finding for finding in report["findings"] if finding["check"] == check) for check in checks]
