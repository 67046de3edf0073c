"""A swap that a released build finished or began goes on.

To record a release, run this with its CAIRND and with RECORD=released/swaps/COMMIT.tar.xz.
"""
# ctest: TIER release SECONDS 30

import os
import shutil
import tarfile
import time

from harness import isolated
from harness.checkout import RELEASED_DATA
from harness.swap import etcd_cluster, kill, on, start

RELEASES = sorted(RELEASED_DATA.glob("swaps/*.tar.xz"))
# The file that the first member to reach a stage creates.
STAGES = {"promised": "converting/promise", "accepted": "converting/accepted-*", "chosen": "store", "serving": "identity"}


def cluster_with_fixed_peer_ports():
    cluster = etcd_cluster(3)
    for i, node in enumerate(cluster.nodes):
        node.peer = f"127.0.0.1:{2380 + i}"
    return cluster


class ReleasedSwapTest(isolated.IsolatedTest):
    def record(self, stage, tar):
        with cluster_with_fixed_peer_ports() as cluster:
            on(cluster.nodes[0], "put", "k", "etcd")
            kill(*cluster.nodes)
            first = cluster.nodes[:2]
            start(*first, ready=stage == "serving")
            deadline = time.monotonic() + 60
            while not any(cluster.directory.glob(f"n?/{STAGES[stage]}")):
                self.assertLess(time.monotonic(), deadline)
            if stage == "serving":
                on(first[0], "put", "k", "cairn")
                shutil.rmtree(first[0].data / "member")
            kill(*first)
            for path in cluster.directory.glob("n?/**/*"):
                if path.suffix == ".wal":
                    os.truncate(path, 1 << 16)  # The rest is preallocated.
                if not path.name.startswith(("LOG", "reserve", "spare")) and path.suffix != ".tmp":
                    tar.add(path, stage / path.relative_to(cluster.directory), recursive=False)

    def test_each_stage_continues(self):
        if "RECORD" in os.environ:
            with tarfile.open(os.environ["RECORD"], "w:xz") as tar:
                for stage in STAGES:
                    self.record(stage, tar)
            return
        self.assertTrue(RELEASES)
        (self.directory / "etcd").symlink_to(isolated.CAIRND)
        for archive in RELEASES:
            with tarfile.open(archive) as tar:
                tar.extractall(self.directory / archive.name)
            for stage in STAGES:
                cluster = cluster_with_fixed_peer_ports()
                cluster.binary = self.directory / "etcd"
                for node in cluster.nodes:
                    node.data = self.directory / archive.name / stage / node.name
                with self.subTest(stage), cluster:
                    for node in cluster.nodes:
                        self.assertEqual(on(node, "get", "k"), "k\ncairn\n" if stage == "serving" else "k\netcd\n")


if __name__ == "__main__":
    isolated.main()
