"""A swap compares etcd's members, and neither trusts one of them nor rejects those that only lag."""
# ctest: TIER ci SECONDS 20
# ctest: VARIANT etcd35 TIER release SECONDS 20 NEEDS etcd-3.5

import re
import unittest

from harness import suite
from harness.cluster import wait_for_log
from harness.migration import ETCD, ETCDCTL
from harness.programs import run_program
from harness.rpc import Rpc
from harness.swap import contents, etcd_cluster, kill, leader_first, on, start, stop


def differing_members(cluster):
    """Stops etcd. The first member returned has a wrong value, and as the leader the longest log."""
    wrong, *others = leader_first(cluster)
    on(wrong, "put", "order/1", "paid-in-full")
    for node in others:
        on(node, "get", "order/1")
    kill(*others)
    on(wrong, "--command-timeout=300ms", "put", "tail", "v", code=1)
    stop(wrong)
    database = wrong.data / "member/snap/db"
    database.write_bytes(database.read_bytes().replace(b"paid-in-full", b"never-ever-1"))
    return wrong, *others


class SwapDifferencesTest(unittest.TestCase):
    def assert_order(self, nodes, value):
        self.assertEqual({on(node, "get", "order/1").split()[1] for node in nodes}, {value})

    def test_two_members_that_differ_wait_for_the_third(self):
        with etcd_cluster(3) as cluster:
            wrong, right, late = differing_members(cluster)
            start(wrong, right, ready=False)
            for node in (wrong, right):
                wait_for_log(node, "key order/1")
                self.assertRegex(node.log_text(), f"members differ.*--trust-etcd-member.*{wrong.name} .*missing=.*{late.name}")
                self.assertFalse(cluster.healthy(node))
            kill(right)
            start(right, late)
            cluster.wait_ready()
            self.assert_order(cluster.nodes, "paid-in-full")

    def test_the_operator_can_choose_the_minority(self):
        with etcd_cluster(3) as cluster:
            wrong, *_ = differing_members(cluster)
            cluster.extra.append(f"--trust-etcd-member={wrong.name}")
            start(*cluster.nodes)
            self.assert_order(cluster.nodes, "never-ever-1")

    def test_a_member_that_lags_behind_snapshots_and_compactions_is_equal(self):
        with etcd_cluster(3, "--snapshot-count=4") as cluster:
            current, absent, behind = leader_first(cluster)
            for command in ["put a 1", "put b 1", "user add early:x"]:
                on(behind, *command.split())
            stop(behind)
            lease = on(current, "lease", "grant", "900").split()[1]
            for command in [f"put a 2 --lease={lease}", "user add app:x", "role add r", "role grant-permission r read a c",
                            "user grant-role app r", "del b", "compact 5 --physical"]:
                on(current, *command.split())
            before = contents(current)
            kill(absent)
            stop(current)
            start(current, behind)
            self.assertEqual(contents(behind), before)
            self.assertNotRegex(current.log_text(), "members differ|only a minority")

    def test_a_minority_that_cannot_be_compared_needs_the_operator(self):
        with etcd_cluster(3, "--snapshot-count=4", "--election-timeout=2000") as cluster:
            current, absent, behind = leader_first(cluster)
            kill(behind)
            rpc = Rpc(current.client)
            while len(segments := sorted(current.data.glob("member/wal/*.wal"))) < 2:
                rpc.DeleteRange(key=b"x" * 1_400_000)  # Fills the log, but not the database.
            for _ in range(12):
                rpc.Put(key=b"order/1", value=b"paid")
            kill(absent)
            stop(current)
            segments[0].unlink()  # As etcd does later.
            start(current, behind, ready=False)
            wait_for_log(behind, "only a minority")
            advice = re.search(f"cairnd on {absent.name} .*(--trust-etcd-member=\\w+).*too far behind", behind.log_text())
            self.assertFalse(cluster.healthy(current))
            kill(behind)
            behind.extra = [advice[1]]
            start(behind)
            self.assert_order([current, behind], "paid")

    def test_a_transaction_that_only_etcd_accepts_is_replayed(self):
        with etcd_cluster(1) as cluster:
            node, = cluster.nodes
            for key in ("job/1", "job/2"):
                on(node, "put", key, "old")
            stop(node)
            database = node.data / "member/snap/db"
            early = database.read_bytes()
            start(node, program=ETCD)
            run_program(ETCDCTL, "--endpoints", node.client, "txn",
                        stdin=b"\nput job/3 gone\ndel job/ --from-key\nput job/1 new\n\n\n")
            before = contents(node), contents(node, "--rev=3")
            kill(node)
            database.write_bytes(early)
            start(node)
            self.assertEqual((contents(node), contents(node, "--rev=3")), before)


if __name__ == "__main__":
    suite.main()
