"""Leadership moves to the running member with the highest --leader-priority."""
# ctest: TIER ci SECONDS 10

import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.self_managed import run


class LeaderPriorityTest(unittest.TestCase):
    def test_leadership_returns_to_the_highest_priority(self):
        cluster = Cluster(cairnd_from_environment(), extra=["--election-timeout=2000"])
        for priority, node in enumerate(cluster.nodes):
            node.extra = [f"--leader-priority={priority}"]
        with cluster:
            low, _, high = cluster.nodes
            run(cluster.leader(), "move-leader", low.name)
            wait_for(lambda: cluster.leader() is high, "the preferred member to lead", 120)
            self.assertIn("higher --leader-priority", "".join(node.log_text() for node in cluster.nodes))
            high.kill()
            self.assertEqual(run(low, "put", "k", "v"), "OK\n")


if __name__ == "__main__":
    suite.main()
