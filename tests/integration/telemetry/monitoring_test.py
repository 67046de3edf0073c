"""Every metric and label that the alert rules and the dashboard in deploy/ use is one that a member exports."""
# ctest: TIER default SECONDS 10

import json
import re
import unittest

from harness import suite
from harness.checkout import ROOT
from harness.cluster import http_get, wait_for
from harness.pki import TlsCluster, client_files
from harness.rpc import Rpc, outcome

DEPLOY = ROOT / "deploy"
RULES = DEPLOY / "prometheus-alerts.yml"
DASHBOARD = DEPLOY / "grafana-dashboard.json"


def dashboard_queries():
    return [target["expr"] for panel in json.loads(DASHBOARD.read_text())["panels"] for target in panel["targets"]]


class MonitoringTest(unittest.TestCase):
    def test_names_exist(self):
        # TLS, a low disk, an alarm and a quota, since some metrics have no series otherwise.
        with TlsCluster(extra=[f"--disk-low-bytes={1 << 50}", "--quota-metrics"]) as cluster:
            node = cluster.nodes[0]
            rpc = Rpc(node.client, files=client_files(cluster))
            # An election can fail either call, and both may be repeated.
            wait_for(lambda: outcome(rpc.Alarm, action="ACTIVATE", alarm="NOSPACE") == "OK", "the alarm to be raised")
            wait_for(lambda: outcome(rpc.SetQuota, prefix=b"a/", limit_bytes=1) == "OK", "the quota to be set")

            def scrape():
                return http_get(node.client, "/metrics", context=node.context)[1]
            wait_for(lambda: "cairn_disk_low{" in scrape(), "the low disk")
            exported = set(re.findall(r"^\w+|\w+(?==\")", scrape(), re.MULTILINE))
        for file in (RULES, DASHBOARD):
            # Whatever has an underscore and is not a function.
            used = set(re.findall(r"\b[a-z]+_\w+\b(?!\()", file.read_text()))
            self.assertIn("etcd_server_has_leader", used)
            self.assertEqual(used - exported, set(), file.name)


if __name__ == "__main__":
    suite.main()
