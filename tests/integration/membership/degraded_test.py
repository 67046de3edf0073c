"""A leader whose data volume hangs, or that gets no CPU time, hands over and sends its clients to the others."""
# ctest: TIER release SECONDS 100 NEEDS bindfs

import contextlib
import json
import os
import shutil
import signal
import subprocess
import threading
import time
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, http_get, wait_for
from harness.ctl import Background, ctl
from harness.programs import run_program, running
from harness.self_managed import findings, readiness, run, wait_for_reason, wait_until_ready


@contextlib.contextmanager
def starved(*nodes):
    """Lets the processes run for a tenth of each period, as a CPU quota does."""
    done = threading.Event()

    def throttle():
        while not done.is_set():
            for number, seconds in ((signal.SIGSTOP, 0.09), (signal.SIGCONT, 0.01)):
                for node in nodes:
                    node.signal(number)
                time.sleep(seconds)

    thread = threading.Thread(target=throttle)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def time_to_live(node, lease):
    return json.loads(run(node, "lease", "timetolive", lease, "-w", "json"))["ttl"]


class DegradedTest(unittest.TestCase):
    def assert_degraded(self, node, other, cause):
        wait_for_reason(node, cause)
        wait_for(lambda: node.cluster.leader() is not node, "another leader")
        self.assertEqual((readiness(node)[0], node.metric("cairn_member_degraded")), (503, 1))
        for asked in (other, node):
            self.assertEqual(wait_for(lambda: findings(asked).get("member-degraded"), "doctor's finding")["members"], [node.name])

    def test_a_starved_leader_hands_over_and_still_serves(self):
        with Cluster(cairnd_from_environment()) as cluster:
            node = cluster.leader()
            with starved(node):
                self.assert_degraded(node, next(each for each in cluster.nodes if each is not node), "lacks CPU time")
                self.assertEqual(http_get(node.client, "/livez")[0], 200)
                self.assertEqual(run(node, "put", "k", "v"), "OK\n")
            wait_until_ready(node)

    def test_nothing_moves_when_all_are_starved(self):
        with Cluster(cairnd_from_environment()) as cluster:
            leader = cluster.leader()
            with starved(*cluster.nodes):
                wait_for(lambda: "slow-progress" in findings(leader), "the members to notice", 60)
                time.sleep(5)
                self.assertEqual([readiness(node)[0] for node in cluster.nodes], [200] * 3)
            time.sleep(5)
            self.assertIs(cluster.leader(), leader)
            self.assertNotIn("degraded", "".join(node.log_text() for node in cluster.nodes))

    @unittest.skipUnless(shutil.which("bindfs") and os.geteuid() == 0 and os.path.exists("/dev/fuse"), "needs root and bindfs")
    def test_the_others_serve_while_the_data_volume_of_the_leader_hangs(self):
        cluster = Cluster(cairnd_from_environment(), extra=["--memory-limit=256MiB"])
        node, other, _ = cluster.nodes
        backing, volume = cluster.directory / "backing", cluster.directory / "volume"
        backing.mkdir()
        volume.mkdir()
        bindfs = self.enterContext(subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "bindfs", "-f", backing, volume]))
        self.addCleanup(bindfs.terminate)
        wait_for(volume.is_mount, "the mount")
        node.extra, node.data = [f"--wal-dir={node.data}"], volume / "data"
        with cluster, contextlib.ExitStack() as stack:
            run(cluster.leader(), "move-leader", node.name)
            watch = stack.enter_context(Background(cluster.endpoints, "watch", "--rev=1", "small"))
            bindfs.send_signal(signal.SIGSTOP)
            stack.callback(bindfs.send_signal, signal.SIGCONT)
            for number in range(45):
                ctl(other.client, "--command-timeout=60s", "put", f"k{number}", stdin=os.urandom(500_000).hex().encode())
            wait_for(lambda: "STALLED" in http_get(node.client, "/health")[1], "the store to block requests")
            self.assert_degraded(node, other, "has made no progress")
            self.assertIn(b"this member is stalled", ctl(node.client, "put", "k", "v", "--command-timeout=1s", code=1))
            lease = run(other, "lease", "grant", "600").split()[1]
            wait_for(lambda: time_to_live(other, lease) < 597, "the lease to age", 60)
            renewal = ["etcdctl", "--endpoints", node.client, "--command-timeout=1s", "lease", "keep-alive", lease]
            with running(*renewal, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
                wait_for(lambda: time_to_live(other, lease) >= 598, "the stalled member to forward a renewal")
            for number in range(12):  # etcd's client picks any of the endpoints.
                run_program("etcdctl", "--endpoints", cluster.endpoints, "put", "small", f"v{number}")
            watch.expect(b"v11")
            stack.close()
            wait_until_ready(node)
            self.assertEqual(run(node, "get", "small"), "small\nv11\n")


if __name__ == "__main__":
    suite.main()
