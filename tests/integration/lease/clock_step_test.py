"""Setting the wall clock back delays nothing that a member or cairnctl waits for.

No test may set the machine's clock. Instead the processes read a time that is an hour ahead of the kernel's. For a wait with
a wall-clock deadline, that is the same as a step back of an hour just after it began.
"""
# ctest: TIER ci SECONDS 10

import signal
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run
from harness.wrong_clock import shifted_clock


def ctl(*arguments):
    return run(CAIRNCTL, *arguments, code=None, timeout=60)


class ClockStepTest(unittest.TestCase):
    def test_the_deadlines_of_calls_to_a_paused_member_expire(self):
        cluster = Cluster(cairnd_from_environment())
        with shifted_clock(cluster.directory, 3600), cluster:
            leader = cluster.leader()
            paused = next(node for node in cluster.nodes if node is not leader)
            paused.signal(signal.SIGSTOP)
            wait_for(lambda: "member-unreachable" in ctl("--endpoints", leader.client, "doctor", "-w", "json"), "a finding")
            endpoints = f"{paused.client},{leader.client}"
            self.assertEqual(ctl("--endpoints", endpoints, "--command-timeout=30s", "put", "k", "v"), "OK\n")


if __name__ == "__main__":
    suite.main()
