"""The runbook's steps on full volumes of ext4, XFS and Btrfs, for three members that run as an ordinary user.

The volumes are large enough for the log segments and memtables of production. Needs root and loop devices.
"""
# ctest: TIER release SECONDS 300 NEEDS xfsprogs btrfs-progs

import contextlib
import os
import pathlib
import re
import shutil
import unittest

from harness import suite
from harness.client import wait_for_equal_hashes
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run_program
from harness.rpc import Rpc, outcome

NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--pdeathsig=KILL"]
NO_SPACE = "database space exceeded"
MIB = 1 << 20


class FileSystemsTest(unittest.TestCase):
    def mount(self, stack: contextlib.ExitStack, volume: pathlib.Path, kind: str) -> None:
        image = volume.with_suffix(".img")
        volume.mkdir()
        run_program("truncate", "--size=4500M", image)
        run_program(f"mkfs.{kind}", "-q", image)
        if run_program("mount", "-o", "loop", image, volume, code=None).returncode != 0:
            self.skipTest(f"{kind} cannot be mounted here")
        stack.callback(run_program, "umount", "--lazy", volume)
        os.chown(volume, 65534, 65534)

    def take_space(self, volume: pathlib.Path, leave: int) -> None:
        """As another program of the same user, in ever smaller steps."""
        for step in (1024 * MIB, 64 * MIB, 4 * MIB, MIB // 4, 4096):
            while shutil.disk_usage(volume).free >= leave + step:
                ballast = volume / f"ballast-{len(list(volume.iterdir()))}"
                if run_program(*NOBODY, "fallocate", "--length", step, ballast, code=None).returncode != 0:
                    break
                run_program("sync", "--file-system", volume)  # Btrfs counts the space only then.

    def follow_the_runbook(self, cluster: Cluster) -> None:
        def run(command: str, code: int | None = 0):
            return run_program("sh", "-c", command.replace("cairnctl ", f"{CAIRNCTL} --endpoints {cluster.endpoints} "
                                                           "--command-timeout=60s "), code=code, timeout=200)

        while (deletion := run("cairnctl del --prefix /jobs/", code=None)).returncode != 0:
            advice = re.search(f"{NO_SPACE}.*`(.*)`", deletion.stderr)
            self.assertTrue(advice, deletion.stderr)
            run(advice[1])
        run("cairnctl compaction --physical --latest && cairnctl defrag --cluster")

    def fill_and_reclaim(self, kind: str) -> None:
        cluster = Cluster(cairnd_from_environment())
        with contextlib.ExitStack() as stack:
            stack.callback(shutil.rmtree, cluster.directory, ignore_errors=True)
            cluster.directory.chmod(0o755)
            cluster.binary = shutil.copy(cluster.binary, cluster.directory)
            for node in cluster.nodes:
                node.data, node.wrapper = cluster.directory / f"volume-{node.name}" / "data", NOBODY
                self.mount(stack, node.data.parent, kind)
                self.take_space(node.data.parent, leave=1200 * MIB)
            stack.enter_context(cluster)
            rpc = Rpc(cluster.nodes[0].client)
            rpc.Put(key=b"/kept", value=b"v")
            count = 0
            while NO_SPACE not in outcome(rpc.Put, key=b"/jobs/%d" % count, value=os.urandom(MIB // 2)):
                count += 1
                self.assertLess(count, 5000, "the puts are never rejected")
            for node in cluster.nodes:
                self.take_space(node.data.parent, leave=0)
            self.follow_the_runbook(cluster)
            wait_for(lambda: outcome(rpc.Put, key=b"/probe") == "OK", "puts", 90)
            self.assertEqual([node.process.poll() for node in cluster.nodes], [None] * 3)
            self.assertEqual(rpc.Range(key=b"/kept").count, 1)
            wait_for_equal_hashes(cluster.nodes)

    def test_ext4(self) -> None:
        self.fill_and_reclaim("ext4")

    def test_xfs(self) -> None:
        self.fill_and_reclaim("xfs")

    def test_btrfs(self) -> None:
        self.fill_and_reclaim("btrfs")


if __name__ == "__main__":
    suite.main()
