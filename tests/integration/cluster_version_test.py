"""How a cluster reaches the newest cluster version. upgrade_test.py does the same beside earlier releases."""

import contextlib
import pathlib
import unittest

import migration
import suite
from cluster import Cluster, cairnd_from_environment, wait_for
from doctor import DoctorCase
from rpc import Rpc, outcome
from self_managed import run
from users import FAST, add_user, enable, password

NEWEST = 6


def wait_for_newest_version(*nodes):
    wait_for(lambda: all(node.metric("cairn_cluster_version") == NEWEST for node in nodes), "the newest cluster version")


def may_raise_version(node):
    """Whether the thread that raises a new cluster's version still runs."""
    for name in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm"):
        with contextlib.suppress(OSError):
            if name.read_text() == "cairn-version\n":
                return True
    return False


def at_first_version(cluster):
    """Leaves a cluster of three, yet to be started, as an upgrade would: two members have run, and the third founds it late."""
    early = cluster.nodes[:2]
    for node in early:
        node.start()
    cluster.wait_ready(early)
    for node in early:
        wait_for(lambda: node.client in run(node, "member", "list"), "the publication")
    for node in early:
        node.process.terminate()
        node.wait()
    return cluster


class ClusterVersionTest(DoctorCase):
    def test_the_command_refuses_if_one_tenant_could_then_fill_the_store(self):
        with at_first_version(Cluster(cairnd_from_environment(), extra=["--quota-backend-bytes=10000000"])) as cluster:
            node = cluster.nodes[0]
            run(node, "quota", "set", "a/", "--bytes=3MB")
            self.assertIn("would no longer fit", run(node, "cluster", "finish-upgrade", code=1))
            self.assertEqual(node.metric("cairn_cluster_version"), 5)
            run(node, "cluster", "finish-upgrade", "--force")
            run(node, "cluster", "finish-upgrade")

    def test_a_new_cluster_serves_at_once_and_is_raised_when_its_last_member_starts(self):
        self.cluster = cluster = Cluster(cairnd_from_environment())
        self.addCleanup(cluster.close)
        *early, late = cluster.nodes
        for node in early:
            node.start()
        cluster.wait_ready(early)
        run(early[0], "put", "k", "v")
        self.assertEqual(early[0].metric("cairn_cluster_version"), 1)
        late.start()
        wait_for_newest_version(*cluster.nodes)
        self.assertNotIn("finish-upgrade", self.doctor(late).stdout)

        for node in early:
            node.kill()
        wait_for(lambda: late.metric("etcd_server_has_leader") == 0, "the loss of the leader")
        self.assertFalse(Rpc(late.client).AuthStatus().enabled)
        self.assertIn("authentication is not enabled", outcome(Rpc(late.client).Authenticate, name="a"))

    def test_an_existing_cluster_waits_for_roots_command(self):
        self.cluster = cluster = self.enterContext(at_first_version(Cluster(cairnd_from_environment(), extra=FAST)))
        first, _, third = cluster.nodes
        wait_for(lambda: not any(map(may_raise_version, cluster.nodes)), "the late founder to give up")
        self.assertIn("1 to 128 bytes", run(first, "quota", "set", "", "--bytes=1", code=1))
        self.assertIn("has no quota", run(first, "quota", "remove", "a/", code=1))
        self.assertEqual(Rpc(first.client).Version().cluster_version, 1)
        self.assertIn("`cairnctl cluster finish-upgrade`", self.doctor(first).stdout)
        self.assertIn('"findings":[],"cluster_version":1,"upgrade_unfinished":true', self.doctor(first, "-w", "json").stdout)
        backup = cluster.directory / "backup"
        run(first, "snapshot", "save", backup)

        add_user(enable(first), "ann")
        as_ann, as_root = (("cluster", "finish-upgrade", f"--user={name}:{password(name)}") for name in ("ann", "root"))
        self.assertIn("permission denied", run(first, *as_ann, code=1))
        third.process.terminate()
        third.wait()
        self.assertIn("do not respond: n3", run(first, *as_root, "--dry-run", code=1))
        self.assertIn("(n3) does not respond", run(first, *as_root, code=1))
        self.assertEqual(first.metric("cairn_cluster_version"), 2)
        third.start()
        cluster.wait_ready()
        self.assertEqual(run(first, *as_root), f"The cluster version is {NEWEST}\n")
        third.kill()
        self.assertEqual(run(first, *as_root, "-w", "json"), f'{{"cluster_version":{NEWEST}}}\n')

        with migration.restore(backup, Cluster(cairnd_from_environment(), 1)) as restored:
            wait_for(lambda: not may_raise_version(restored.nodes[0]), "the end of the thread that could raise it")
            self.assertEqual(restored.nodes[0].metric("cairn_cluster_version"), 1)

    @unittest.skipUnless(migration.ETCD, "etcd is missing")
    def test_a_converted_cluster_is_new(self):
        with Cluster(migration.ETCD) as cluster:
            migration.ctl(cluster, "put", "k", "v")
            cluster.binary = cairnd_from_environment()
            for node in cluster.nodes:
                node.kill()
            for node in cluster.nodes:
                node.start()
            wait_for_newest_version(*cluster.nodes)


if __name__ == "__main__":
    suite.main()
