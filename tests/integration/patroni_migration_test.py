"""Debian's Patroni keeps its PostgreSQL primary while cairn replaces etcd, by a swap and by a live takeover."""

import signal
import unittest

import migration
import replace_etcd
import suite
from cluster import Cluster, cairnd_from_environment, wait_for
from patroni_test import INITDB, PATRONI, TTL, Patroni
from rpc import Rpc


def read_lock(cluster):
    return Rpc(cluster.nodes[0].client).Range(key=b"/service/test/leader")


@unittest.skipUnless(PATRONI.exists() and INITDB, "needs Debian's patroni, python3-etcd and postgresql")
class PatroniMigrationTest(unittest.TestCase):
    def wait_for_primary(self, patroni):
        wait_for(patroni.renewals, "Patroni to run a primary", 60)
        patroni.sql("CREATE TABLE starts AS SELECT pg_postmaster_start_time() AS started")

    def wait_for_renewal(self, patroni):
        renewals = patroni.renewals()
        wait_for(lambda: patroni.renewals() > renewals, "Patroni to renew its lock", 60)

    def move(self, patroni, cluster):
        """Patroni reads its endpoints only at start. In maintenance mode it leaves PostgreSQL running when it stops."""
        patronictl = PATRONI.with_name("patronictl"), "-c", patroni.config
        migration.run(*patronictl, "pause", "--wait")
        patroni.node.signal(signal.SIGTERM)
        patroni.node.wait()
        patroni.start(cluster)
        self.wait_for_renewal(patroni)
        migration.run(*patronictl, "resume", "--wait")
        self.wait_for_renewal(patroni)

    def assert_primary_kept(self, patroni, cluster, lock):
        # When this lease expires, Patroni's would have too, had it not been renewed.
        rpc = Rpc(cluster.nodes[0].client)
        lease = rpc.LeaseGrant(TTL=TTL).ID
        wait_for(lambda: patroni.renewals() and rpc.LeaseTimeToLive(ID=lease).TTL < 0, "a lease to expire", 2 * TTL)
        self.wait_for_renewal(patroni)
        self.assertEqual(list(read_lock(cluster).kvs), [lock])
        self.assertEqual(patroni.sql("DELETE FROM starts RETURNING started = pg_postmaster_start_time()"), "t")

    def test_swap(self):
        with Cluster(migration.ETCD) as cluster:
            for node in cluster.nodes * 2:  # Raises the term above that of a new cluster.
                Rpc(cluster.leader().client).MoveLeader(targetID=Rpc(node.client).Status().header.member_id)
            with Patroni(cluster) as patroni:
                self.wait_for_primary(patroni)
                before = read_lock(cluster)
                replace_etcd.swap(cluster)
                # Patroni 4 rejects a response whose term is lower than one it has seen from the same cluster ID.
                self.assertGreaterEqual(read_lock(cluster).header.raft_term, before.header.raft_term)
                self.assert_primary_kept(patroni, cluster, before.kvs[0])

    def test_live_takeover(self):
        with Cluster(migration.ETCD) as etcd, Patroni(etcd) as patroni:
            self.wait_for_primary(patroni)
            with Cluster(cairnd_from_environment(), extra=replace_etcd.follow_flags(etcd)) as cairn:
                self.move(patroni, cairn)
                lock, = read_lock(etcd).kvs
                logged = len(patroni.node.log_text())
                replace_etcd.cut_over(cairn)
                for node in etcd.nodes:
                    node.kill()
                self.assert_primary_kept(patroni, cairn, lock)
                self.assertNotIn("ERROR", patroni.node.log_text()[logged:])


if __name__ == "__main__":
    suite.main()
