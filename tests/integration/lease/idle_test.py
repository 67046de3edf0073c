"""An idle cluster with a distant lease deadline writes few entries, and still reports the lease's time."""
# ctest: TIER ci SECONDS 20

import json
import time
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.self_managed import run


class IdleTest(unittest.TestCase):
    def test_time_passes_without_entries(self):
        with Cluster(cairnd_from_environment(), extra=["--election-timeout=1000"]) as cluster:
            node = next(each for each in cluster.nodes if each is not cluster.leader())
            began = time.monotonic()
            lease = run(node, "lease", "grant", "3600").split()[1]

            def remaining():
                return json.loads(run(node, "lease", "timetolive", lease, "-w", "json"))["ttl"]

            def passes_without_entries():
                before = remaining()
                time.sleep(1.5)  # A digest report follows that call's entry.
                index = node.metric("etcd_server_proposals_committed_total")
                time.sleep(3)
                return node.metric("etcd_server_proposals_committed_total") == index and before - remaining() >= 4

            wait_for(passes_without_entries, "three seconds of lease time without an entry", 120)
            self.assertGreaterEqual(remaining() + 1, 3600 - (time.monotonic() - began))
            run(node, "put", "k", "v", "--lease", run(node, "lease", "grant", "3").split()[1])
            wait_for(lambda: run(node, "get", "k") == "", "a short lease to expire")


if __name__ == "__main__":
    suite.main()
