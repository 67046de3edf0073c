"""A lock with more waiters than a member scans is still granted in order, to one at a time."""
# ctest: TIER ci SECONDS 10

import random
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.rpc import Rpc, outcome

QUEUE = {"key": b"q/", "range_end": b"q0"}
WAITERS = 400


class LockQueue(unittest.TestCase):
    def test_a_long_queue_keeps_its_order(self):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), 1))
        rpc = Rpc(self.cluster.nodes[0].client, seconds=200)
        rng = random.Random(1)
        calls = {}
        for lease in range(1, WAITERS + 1):
            key = b"q/%x" % lease
            rpc.LeaseGrant(ID=lease, TTL=600)
            if lease % 10 == 0:  # As a client-side lock does.
                rpc.Put(key=key, lease=lease)
            else:
                calls[key] = rpc.stream("Lock").send(name=b"q", lease=lease)
                self.addCleanup(calls[key].close)
        wait_for(lambda: rpc.Range(count_only=True, **QUEUE).count == WAITERS, "all to join")
        order = [kv.key for kv in rpc.Range(sort_target="CREATE", sort_order="ASCEND", **QUEUE).kvs]

        released = 0
        while order:
            holder = order.pop(0)
            if holder in calls:
                granted = calls[holder].read()
                self.assertEqual(granted.key, holder)
                self.assertGreaterEqual(granted.header.revision, released, "granted before the release")
            if len(order) > 1 and rng.random() < 0.3:
                leaver = order.pop(rng.randrange(len(order)))
                rpc.DeleteRange(key=leaver)
                if leaver in calls:
                    self.assertIn("session is expired", outcome(calls[leaver].read))
            if order:
                rpc.Put(key=rng.choice(order), ignore_lease=True)  # A new version keeps its place.
            released = rpc.DeleteRange(key=holder).header.revision
            if rng.random() < 0.1:
                rpc.Compact(revision=rpc.Put(key=b"other").header.revision)


if __name__ == "__main__":
    suite.main()
