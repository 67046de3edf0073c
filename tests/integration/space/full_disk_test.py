"""Disks that are full, or fill up under a running node. Needs the right to mount, and is skipped without it."""
# ctest: TIER ci SECONDS 130

import concurrent.futures
import contextlib
import errno
import os
import re
import shutil
import signal
import unittest

import grpc
from etcd3 import etcdrpc

from harness import suite
from harness.client import Client, Writers, wait_for_equal_hashes
from harness.cluster import Cluster, cairnd_from_environment, http_get, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run_program
from harness.rpc import Rpc, outcome

MIB = 1 << 20
CAIRND = cairnd_from_environment()
WAITS = "a write waits for disk space"


@contextlib.contextmanager
def small_disk(directory, mebibytes):
    """A file system of its own in a directory, which it makes. Skips the test where mounting is not permitted."""
    directory.mkdir(parents=True)
    mounted = run_program("mount", "-t", "tmpfs", "-o", f"size={mebibytes}m", "tmpfs", directory, code=None)
    if mounted.returncode != 0:
        directory.rmdir()
        raise unittest.SkipTest(f"a file system cannot be mounted here: {mounted.stderr.strip()}")
    try:
        yield directory
    finally:
        # Lazily: whoever still holds it has been told to end, and a test that fails should say why, not "busy".
        run_program("umount", "--lazy", directory)


def fill(directory, leave):
    """A file that takes all room but this much; removing it makes room. It only grows, in steps: a node that uses the room, too, would
    spoil one large step again and again."""
    ballast = directory / "ballast"
    with open(ballast, "wb") as file:
        size = 0
        while True:
            stat = os.statvfs(directory)
            step = min(stat.f_bavail * stat.f_frsize - leave, 8 * MIB)
            if step <= 0:
                return ballast
            try:
                os.posix_fallocate(file.fileno(), size, step)
                size += step
            except OSError as error:
                # Somebody took some of it in between.
                if error.errno != errno.ENOSPC:
                    raise


class FullAtTheStartTest(unittest.TestCase):
    def test_a_disk_that_is_full_at_the_start(self):
        # Not a byte; not enough for the log; and each time it starts when there is room.
        for leave in (0, 4 * MIB):
            with self.subTest(leave=leave), contextlib.ExitStack() as stack:
                cluster = Cluster(CAIRND, nodes=1)
                stack.callback(cluster.close)
                node = cluster.nodes[0]
                disk = stack.enter_context(small_disk(cluster.directory / "disk", 300))
                node.data = disk / "data"
                ballast = fill(disk, leave)
                node.start()
                wait_for(lambda node=node: WAITS in node.log_text(), node.log_text)
                self.assertRegex(node.log_text(), r"No space left on device; \d+ bytes and \d+ inodes are free")
                ballast.unlink()
                cluster.wait_ready()
                with Client(node) as client:
                    client.put(b"k", b"v")
                node.kill()

    def test_a_member_whose_disk_was_filled_while_it_was_down(self):
        """What it had kept for this is enough to start with, and to delete."""
        with contextlib.ExitStack() as stack:
            cluster = Cluster(CAIRND, nodes=1)
            stack.callback(cluster.close)
            node = cluster.nodes[0]
            disk = stack.enter_context(small_disk(cluster.directory / "disk", 600))
            node.data = disk / "data"
            node.start()
            cluster.wait_ready()
            reserve = node.data / "reserve"
            wait_for(lambda: reserve.exists() and reserve.stat().st_size > 0, "a reserve")
            with Client(node) as client:
                client.put(b"k", b"v")
            node.kill()
            fill(disk, 0)
            node.start()
            cluster.wait_ready()
            with Client(node) as client:
                client.kv.DeleteRange(etcdrpc.DeleteRangeRequest(key=b"k"), timeout=20)
            node.kill()


class SmallVolumeTest(unittest.TestCase):
    def test_a_member_that_fills_its_own_volume_rejects_puts_and_recovers(self):
        for mebibytes in (128, 500):
            with self.subTest(mebibytes), contextlib.ExitStack() as stack:
                cluster = Cluster(CAIRND, nodes=1)
                stack.callback(cluster.close)
                [node] = cluster.nodes
                node.data = stack.enter_context(small_disk(cluster.directory / "disk", mebibytes)) / "data"
                stack.enter_context(cluster)
                rpc = Rpc(node.client)
                with self.assertRaisesRegex(grpc.RpcError, "database space exceeded"):
                    for count in range(4 * mebibytes):
                        rpc.Put(key=b"k%d" % count, value=os.urandom(MIB // 4))
                self.assertGreater(count / 4, mebibytes / 2)
                self.assertEqual(rpc.DeleteRange(key=b"k0").deleted, 1)
                node.kill()
                node.start()
                cluster.wait_ready()
                rpc = Rpc(node.client)
                deletion = rpc.DeleteRange(key=b"k", range_end=b"l")
                self.assertEqual(deletion.deleted, count - 1)
                rpc.Compact(revision=deletion.header.revision, physical=True)
                wait_for(lambda: outcome(rpc.Put, key=b"k") == "OK", "free space")

    def test_history_goes_before_a_put_is_rejected_on_a_shared_volume(self):
        cluster = Cluster(CAIRND, nodes=1)
        self.addCleanup(cluster.close)
        [node], clock = cluster.nodes, cluster.directory / "clock"
        disk = self.enterContext(small_disk(cluster.directory / "disk", 600))
        node.data, node.wrapper = disk / "data", ["env", f"CAIRN_TEST_CLOCK={clock}"]
        self.enterContext(cluster)
        rpc = Rpc(node.client)
        fill(disk, 200 * MIB)
        for step in range(1, 21):  # Two hours, with more history than fits in each of them.
            for _ in range(60):
                wait_for(lambda: outcome(rpc.Put, key=b"k", value=os.urandom(MIB // 4)) == "OK", node.log_text)
            clock.with_suffix(".new").write_text(f"{step * 370_000} 1000")
            clock.with_suffix(".new").rename(clock)
            lease = rpc.LeaseGrant(TTL=1).ID  # The loop that expires it also takes the samples of the retention.
            wait_for(lambda lease=lease: rpc.LeaseTimeToLive(ID=lease).TTL < 0, "the lease to expire")
        self.assertRegex(node.log_text(), r'compacted the history revision=\d+ reason="a disk is nearly full"')


class FullDiskTest(unittest.TestCase):
    """Disks that fill up under running nodes. One waits, and the cluster may not care; all three, and nothing grows until there is room."""

    @contextlib.contextmanager
    def cluster(self):
        cluster = Cluster(CAIRND)
        with contextlib.ExitStack() as stack:
            stack.callback(shutil.rmtree, cluster.directory)  # The last step: what is mounted cannot be removed.
            for node in cluster.nodes:
                disk = stack.enter_context(small_disk(cluster.directory / f"disk-{node.name}", 600))
                node.data = disk / "data"
            yield stack.enter_context(cluster)

    def all_is_there(self, cluster, writers):
        wait_for_equal_hashes(cluster.nodes)
        for node in cluster.nodes:
            self.assertEqual(writers.lost(node), [], f"{node.name} lacks acknowledged writes")

    def one_of_three(self, leads, leave, value_bytes):
        with self.cluster() as cluster:
            leader = cluster.leader()
            victim = leader if leads else next(node for node in cluster.nodes if node is not leader)
            others = [node for node in cluster.nodes if node is not victim]
            with Writers(others, b"full/", value_bytes=value_bytes) as writers:
                writers.wait_for_more(50)
                ballast = fill(victim.data.parent, leave)
                wait_for(lambda: victim.process.poll() is not None or "is degraded" in victim.log_text(), victim.log_text, 60)
                self.assertIsNone(victim.process.poll(), victim.log_text()[-2000:])
                writers.wait_for_more(100)
            if not leads:
                victim.kill()
                victim.start()
                wait_for(lambda: victim.log_text().count("cairnd starts") == 2, victim.log_text)
                wait_for(lambda: re.search(f"{WAITS}|recovered", victim.log_text().rpartition("cairnd starts")[2]), victim.log_text)
            self.assertIsNone(victim.process.poll(), victim.log_text()[-2000:])
            ballast.unlink()
            # Small values from here on: large ones would fill all three disks while a slow machine starts the node.
            with Writers(cluster.nodes, b"again/") as again:
                cluster.wait_ready()
                again.wait_for_more(100)
            for each in (writers, again):
                self.all_is_there(cluster, each)

    def test_the_leaders_disk(self):
        self.one_of_three(leads=True, leave=2 * MIB, value_bytes=16384)

    def test_a_followers_disk(self):
        self.one_of_three(leads=False, leave=12 * MIB, value_bytes=65536)

    def test_puts_without_a_deadline_end_at_a_member_that_waits_for_space(self):
        with self.cluster() as cluster, concurrent.futures.ThreadPoolExecutor(4) as pool:
            victim = cluster.nodes[cluster.nodes.index(cluster.leader()) - 1]

            def write(number):
                rpc = Rpc(victim.client, seconds=60)
                while (result := outcome(rpc.Put, key=b"k%d" % number, value=os.urandom(200_000))) == "OK":
                    pass
                return result
            fill(victim.data.parent, 12 * MIB)
            for result in pool.map(write, range(4)):
                self.assertIn("etcdserver:", result)

    def test_the_disk_of_the_log_alone(self):
        cluster = Cluster(CAIRND, extra=["--snapshot-count", "1000000"])
        with contextlib.ExitStack() as stack:
            stack.callback(shutil.rmtree, cluster.directory)
            victim = cluster.nodes[0]
            disk = stack.enter_context(small_disk(cluster.directory / "disk", 200))
            victim.extra = ["--wal-dir", str(disk / "log")]
            stack.enter_context(cluster)
            # The ballast leaves no room for a further segment.
            with Writers(cluster.nodes, b"full/", value_bytes=262144) as writers:
                writers.wait_for_more(10)
                ballast = fill(disk, 1 * MIB)
                wait_for(lambda: victim.metric("cairn_disk_write_waits") == 1, victim.log_text, 60)
                wait_for(lambda: "is degraded" in victim.log_text(), victim.log_text)
                writers.wait_for_more(20)
                writers.stop()
                self.assertIn(str(disk), http_get(victim.client, "/health")[1])
                findings = run_program(CAIRNCTL, "--endpoints", cluster.endpoints, "doctor", code=None).stdout
                self.assertRegex(findings, f"A write of {victim.name} waits for disk space(?s:.*){disk}/log/.*inodes are free")
                self.assertNotIn("slow-disk", findings)
                victim.signal(signal.SIGTERM)
                self.assertEqual(victim.wait(), 0, victim.log_text()[-2000:])
                ballast.unlink()
                victim.start()
                cluster.wait_ready()
                with Client(victim) as client:
                    client.put(b"after", b"x")
                self.all_is_there(cluster, writers)

    def test_all_three_disks_refuse_growth_until_there_is_room(self):
        """Somebody else's file fills them. Puts are refused everywhere, the rest goes on, and nobody has to do anything but remove it."""
        with self.cluster() as cluster:
            processes = [node.process for node in cluster.nodes]
            with Client(cluster.nodes[0]) as client:
                client.put_many([(b"spare/" + node.name.encode(), b"v") for node in cluster.nodes])
            with Writers(cluster.nodes, b"before/", value_bytes=16384) as before:
                before.wait_for_more(50)
            # Nobody writes meanwhile: one disk that is full while the others have room stalls its node.
            ballasts = [fill(node.data.parent, 4 * MIB) for node in cluster.nodes]
            with Writers(cluster.nodes, b"full/", value_bytes=16384) as writers:
                refusal = "RESOURCE_EXHAUSTED: etcdserver: mvcc: database space exceeded"
                wait_for(lambda: all(f"{node.name} {refusal}" in writers.errors for node in cluster.nodes),
                         lambda: f"every node to refuse puts: {writers.errors}", 30)
            for node in cluster.nodes:
                self.other_requests(node)
            self.assertTrue(all(map(cluster.healthy, cluster.nodes)))
            for ballast in ballasts:
                ballast.unlink()
            with Writers(cluster.nodes, b"again/") as again:
                again.wait_for_more(100)
            self.assertEqual([node.process for node in cluster.nodes], processes)
            self.assertEqual([process.poll() for process in processes], [None] * 3, "a node ended")
            for each in (before, writers, again):
                self.all_is_there(cluster, each)

    def other_requests(self, node):
        """What does not grow goes on: reads, deletions, compaction."""
        key = b"spare/" + node.name.encode()
        with Client(node) as client:
            self.assertRaisesRegex(grpc.RpcError, "database space exceeded", client.put, key, b"v")
            self.assertEqual(client.get(key), b"v")
            deleted = client.kv.DeleteRange(etcdrpc.DeleteRangeRequest(key=key), timeout=20)
            self.assertEqual(deleted.deleted, 1)
            client.kv.Compact(etcdrpc.CompactionRequest(revision=deleted.header.revision, physical=True), timeout=20)


if __name__ == "__main__":
    suite.main()
