"""A store that blocks in a small batch, which a network thread applies, holds up no heartbeat, read or renewal."""
# ctest: TIER ci SECONDS 60

import contextlib
import os
import shutil
import signal
import subprocess
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.rpc import Rpc
from space.full_disk_test import fill, small_disk


class BlockedStoreTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(cairnd_from_environment())
        self.addCleanup(shutil.rmtree, self.cluster.directory, ignore_errors=True)
        self.volumes = {node: self.cluster.directory / f"volume-{node.name}" for node in self.cluster.nodes}
        for node, volume in self.volumes.items():
            node.extra, node.data = [f"--wal-dir={node.data}"], volume / "data"
            node.wrapper = ["env", "CAIRN_TEST_TABLE_KIB=32"]  # A few puts fill the memtables.

    def check_each_follower(self, blocked):
        """The leader has the middle ID, so one follower has dialled its stream and the other has accepted it."""
        with self.cluster:
            ids = {node: Rpc(node.client).Status().header.member_id for node in self.cluster.nodes}
            low, leader, high = sorted(ids, key=ids.get)
            Rpc(self.cluster.leader().client).MoveLeader(targetID=ids[leader])
            for victim, other in ((low, high), (high, low)):
                with blocked(victim):
                    self.check(leader, victim, other)
                self.cluster.wait_ready()

    def check(self, leader, victim, other):
        at_leader, at_victim = Rpc(leader.client), Rpc(victim.client)
        lease = at_leader.LeaseGrant(TTL=600).ID

        def lag():
            for _ in range(20):
                revision = at_leader.Put(key=b"k" + os.urandom(8), value=os.urandom(30_000)).header.revision
            return revision - victim.metric("etcd_debugging_mvcc_current_revision")
        wait_for(lambda: lag() > 200, "the store to block", 60)
        term = at_leader.Status().raftTerm
        other.signal(signal.SIGSTOP)  # Every quorum now needs the victim.
        try:
            self.assertGreater(lag(), 220)
            self.assertGreater(at_leader.Range(key=b"k", range_end=b"l", count_only=True).count, 220)
            for rpc in (at_leader, at_victim):
                self.assertEqual(rpc.LeaseKeepAlive(ID=lease).TTL, 600)
        finally:
            other.signal(signal.SIGCONT)
        self.assertEqual(at_leader.Status().raftTerm, term)

    def test_a_full_store(self):
        @contextlib.contextmanager
        def full(node):
            ballast = fill(self.volumes[node], 0)
            yield
            ballast.unlink()

        for volume in self.volumes.values():
            self.enterContext(small_disk(volume, 600))
        self.check_each_follower(full)

    @unittest.skipUnless(shutil.which("bindfs") and os.geteuid() == 0 and os.path.exists("/dev/fuse"), "needs root and bindfs")
    def test_a_stalled_store(self):
        servers = {}

        @contextlib.contextmanager
        def stalled(node):
            servers[node].send_signal(signal.SIGSTOP)
            try:
                yield
            finally:
                servers[node].send_signal(signal.SIGCONT)

        for node, volume in self.volumes.items():
            backing = volume.with_suffix(".backing")
            backing.mkdir()
            volume.mkdir()
            bindfs = ["setpriv", "--pdeathsig", "KILL", "bindfs", "-f", backing, volume]
            servers[node] = self.enterContext(subprocess.Popen(bindfs))
            self.addCleanup(servers[node].terminate)
            wait_for(volume.is_mount, "the mount")
        self.check_each_follower(stalled)


if __name__ == "__main__":
    suite.main()
