"""A rolling upgrade from the last release and back, under checked load, with snapshots sent both ways.

RELEASED_CAIRND names the released build; `./dev test --full` makes it.
"""

import os
import signal
import unittest

import suite
from client import Client, Traveller, Writers, filler, wait_for_equal_hashes
from cluster import Cluster, cairnd_from_environment, wait_for
from snapshot_test import INSTALLED, MIB, MISSED

RELEASED = os.environ.get("RELEASED_CAIRND")


@unittest.skipUnless(RELEASED, "RELEASED_CAIRND is not set")
class UpgradeTest(unittest.TestCase):
    def replace_binary(self, cluster, node, binary, needs_snapshot):
        node.signal(signal.SIGTERM)
        self.assertEqual(node.wait(), 0)
        if needs_snapshot:
            with Client(cluster.leader()) as client:
                for i in range(MISSED // MIB):
                    client.put_after_kill(b"bulk", filler(b"%d" % i, MIB))
        cluster.binary = binary
        node.start()
        cluster.wait_ready(seconds=90)
        if needs_snapshot:
            wait_for(lambda: node.metric(INSTALLED), f"{node.name} to install a snapshot")

    def test_up_and_back(self):
        with Cluster(RELEASED, extra=["--snapshot-count=50", "--snapshot-catchup-entries=10"]) as cluster:
            with Writers(cluster.nodes, b"written/") as writers, Traveller(cluster, b"read-back/") as reader:
                for binary in (cairnd_from_environment(), RELEASED):
                    for node in cluster.nodes:
                        # For the first, every possible sender runs the other build.
                        self.replace_binary(cluster, node, binary, needs_snapshot=node is cluster.nodes[0])
                        writers.wait_for_more(300)
            self.assertEqual(reader.errors, [])
            wait_for_equal_hashes(cluster.nodes)
            for node in cluster.nodes:
                self.assertEqual(writers.lost(node), [])


if __name__ == "__main__":
    suite.main()
