"""Increments through clients that ask again whenever they are left without an answer: the total is exact, whatever happens to leaders.

By default a part of it, for every day. CAIRN_INCREMENTS=1000000 makes a million over 50 changes of leader and 3 snapshots.
"""
# ctest: TIER ci SECONDS 20

import os
import signal
import subprocess
import time
import unittest

from harness import suite
from harness.client import Client, filler, wait_for_equal_hashes
from harness.cluster import Cluster, cairnd_from_environment, wait_for

TOTAL = int(os.environ.get("CAIRN_INCREMENTS", "30000"))
ALL = TOTAL >= 1_000_000
LEADER_CHANGES = 50 if ALL else 6
SNAPSHOTS = 3 if ALL else 1
SNAPSHOTS_BEFORE = [LEADER_CHANGES * (i + 1) // (SNAPSHOTS + 1) for i in range(SNAPSHOTS)]  # These changes: evenly spread.
WRITERS = 16  # As in increments.cc.
INSTALLED = "cairn_raft_snapshots_installed_total"
MISSED = 160 << 20  # As in snapshot_test.py: for who missed more there is only a snapshot.


class SessionsTest(unittest.TestCase):
    def change_leader(self, cluster, number):
        """Kills the leader or stops it for a while, in turn; the others elect another one."""
        leader = cluster.leader()
        if number % 2 == 0:
            leader.kill()
        else:
            leader.signal(signal.SIGSTOP)
        others = [node for node in cluster.nodes if node is not leader]
        wait_for(lambda: any(node.metric("etcd_server_is_leader") == 1 for node in others), "another leader")
        if number % 2 == 0:
            leader.start()
        else:
            leader.signal(signal.SIGCONT)
        cluster.wait_ready()

    def install_snapshot(self, cluster, number):
        """Lets a follower miss more than the log keeps."""
        away = next(node for node in cluster.nodes if node is not cluster.leader())
        away.kill()
        with Client(cluster.leader()) as client:
            for i in range(MISSED // (120 * 8192) + 1):
                client.put_many([(key, filler(key, 8192)) for key in (b"bulk/%d/%d/%d" % (number, i, j) for j in range(120))])
        away.start()
        wait_for(lambda: (away.metric(INSTALLED) or 0) > 0, "an installed snapshot", 90)
        cluster.wait_ready()

    def test_each_increment_counts_once(self):
        with Cluster(cairnd_from_environment(), extra=["--snapshot-count", "500"]) as cluster:
            began = time.monotonic()
            driver = subprocess.Popen([os.environ["INCREMENTS"], cluster.endpoints, str(TOTAL)], stdin=subprocess.PIPE,
                                      stdout=subprocess.PIPE, text=True)
            try:
                # Each member has pipelines by then, so the first kill breaks some.
                with Client(cluster.nodes[0]) as client:
                    wait_for(lambda: client.count(b"count/") == WRITERS, "every writer's first increment")
                for number in range(LEADER_CHANGES):
                    if number in SNAPSHOTS_BEFORE:
                        self.install_snapshot(cluster, number)
                    self.change_leader(cluster, number)
                    self.assertIsNone(driver.poll(), "the writers ended")
                said, _ = driver.communicate(timeout=1500)  # Closes its input.
            finally:
                driver.kill()
                driver.wait()
            self.assertEqual(driver.returncode, 0)
            made, resumptions = map(int, said.split())
            wait_for_equal_hashes(cluster.nodes)
            with Client(cluster.nodes[0]) as client:
                counted = client.versions(b"count/")
            print(f"{made} increments in {time.monotonic() - began:.0f} s, {LEADER_CHANGES} changes of leader, {SNAPSHOTS} snapshots, "
                  f"{resumptions} streams resumed")
            self.assertGreaterEqual(made, TOTAL)
            self.assertGreater(resumptions, 0, "nothing was sent again, so nothing is shown")
            self.assertEqual(counted, made)


if __name__ == "__main__":
    suite.main()
