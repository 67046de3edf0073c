"""Debian's Patroni keeps its PostgreSQL primary while cairn replaces etcd, by a swap and by a live takeover."""
# ctest: TIER release SECONDS 100 NEEDS patroni

import signal

from applications.patroni_test import ALLOWANCES, PATRONI, Patroni, PatroniCase, read_lock
from feature.etcd.etcd_members import check
from harness import migration, replace_etcd, suite
from harness.cluster import Cluster, cairnd_from_environment
from harness.rpc import Rpc
from harness.users import FAST, password


class PatroniMigrationTest(PatroniCase):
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

    def test_swap(self):
        with Cluster(migration.ETCD, extra=FAST) as cluster:
            for node in cluster.nodes * 2:  # Raises the term above that of a new cluster.
                Rpc(cluster.leader().client).MoveLeader(targetID=Rpc(node.client).Status().header.member_id)
            with Patroni(cluster) as patroni:
                self.wait_for_primary(patroni)
                before = read_lock(cluster)
                self.assertIn("client-logins", check(cluster, f"--user=root:{password('root')}", code=7)["problems"])
                cluster.extra = self.cairn_flags()
                replace_etcd.swap(cluster)
                # Patroni 4 rejects a response whose term is lower than one it has seen from the same cluster ID.
                self.assertGreaterEqual(read_lock(cluster).header.raft_term, before.header.raft_term)
                self.assert_primary_kept(patroni, cluster, before.kvs[0])

    def test_live_takeover(self):
        with Cluster(migration.ETCD, extra=FAST) as etcd, Patroni(etcd) as patroni:
            self.wait_for_primary(patroni)
            (etcd.directory / "password").write_text(password("root"))
            flags = [*FAST, *ALLOWANCES, *replace_etcd.follow_flags(etcd), "--follow-etcd-user=root",
                     f"--follow-etcd-password-file={etcd.directory}/password"]
            with Cluster(cairnd_from_environment(), extra=flags) as cairn:
                self.move(patroni, cairn)
                lock, = read_lock(etcd).kvs
                logged = len(patroni.node.log_text())
                replace_etcd.cut_over(cairn, f"--user=root:{password('root')}")
                for node in etcd.nodes:
                    node.kill()
                self.assert_primary_kept(patroni, cairn, lock)
                self.assertNotIn("ERROR", patroni.node.log_text()[logged:])


if __name__ == "__main__":
    suite.main()
