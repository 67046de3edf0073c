"""Setting the wall clock back delays nothing that a member waits for.

No test may set the machine's clock. Instead the members read a time that is an hour ahead of the kernel's. For a wait with
a wall-clock deadline, that is the same as a step back of an hour just after it began.
"""

import os
import signal
import subprocess
import unittest

import suite
from cluster import Cluster, cairnd_from_environment
from wrong_clock import start_with_offset


class ClockStepTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(cairnd_from_environment(), nodes=3)
        self.addCleanup(self.cluster.close)

    def start(self, *nodes):
        for node in nodes:
            start_with_offset(node, 3600)

    def ctl(self, node, *arguments):
        command = [os.environ["CAIRNCTL"], "--endpoints", node.client, "--command-timeout=30s", *arguments]
        return subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=90, check=False).stdout

    def test_the_deadline_of_a_call_to_a_peer_expires(self):
        self.start(*self.cluster.nodes)
        self.cluster.wait_ready()
        leader = self.cluster.leader()
        paused = next(node for node in self.cluster.nodes if node is not leader)
        paused.signal(signal.SIGSTOP)
        self.assertIn("member-unreachable", self.ctl(leader, "doctor", "-w", "json"))


if __name__ == "__main__":
    suite.main()
