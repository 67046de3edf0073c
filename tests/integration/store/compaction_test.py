"""Compacted history leaves the disk by itself, and never counts towards the quota."""
# ctest: TIER ci SECONDS 10

import os
import signal
import tempfile
import unittest

from harness import suite
from harness.client import Client, filler
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.rpc import Rpc, outcome

MB = 1_000_000
QUOTA = 12 * MB


def overwrite_and_compact(node):
    """Fills two thirds of the quota, and leaves 1 MB of keys. Returns the status after a physical compaction."""
    with Client(node) as client:
        for _ in range(8):
            revision = client.put_many((b"%d" % key, os.urandom(MB // 10)) for key in range(10))
    Rpc(node.client).Compact(revision=revision, physical=True)
    return Rpc(node.client).Status()


class DeadBytesTest(unittest.TestCase):
    def start(self, archive):
        flags = [f"--quota-backend-bytes={QUOTA}", f"--archive=file://{archive}"]
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes=1, extra=flags))
        return self.cluster.nodes[0]

    def test_with_an_archive_the_space_returns_after_each_compaction(self):
        node = self.start(self.enterContext(tempfile.TemporaryDirectory()))
        for _ in range(3):
            self.assertAlmostEqual(overwrite_and_compact(node).dbSizeInUse, MB, delta=MB // 5)
            wait_for(lambda: Rpc(node.client).Status().dbSize < 1.5 * MB, "the space")

    def test_pinned_bytes_raise_no_alarm_even_after_a_restart_but_live_ones_do(self):
        archive = self.enterContext(tempfile.TemporaryDirectory()) + "/archive"
        node = self.start(archive)
        wait_for(lambda: os.path.isdir(archive), "the archive")
        os.rename(archive, archive + "-moved")
        os.symlink("/dev/null", archive)
        wait_for(lambda: overwrite_and_compact(node).dbSize > 2 * QUOTA, "pinned bytes", 120)
        node.signal(signal.SIGKILL)
        node.wait()
        node.start()
        self.cluster.wait_ready()
        rpc = Rpc(node.client)
        wait_for(lambda: rpc.Status().dbSize < 1.5 * MB, "the space")
        outcomes = [outcome(rpc.Put, key=b"live%d" % key, value=filler(b"%d" % key, MB)) for key in range(13)]
        self.assertEqual(["space exceeded" in str(each) for each in outcomes[:9] + outcomes[-1:]], [False] * 9 + [True])


if __name__ == "__main__":
    suite.main()
