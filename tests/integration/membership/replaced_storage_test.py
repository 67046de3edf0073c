"""A member's directories are mounted over, moved aside or deleted while its process runs."""
# ctest: TIER ci SECONDS 90

import pathlib
import shutil
import signal
import ssl
import time
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, http_get, wait_for
from harness.ctl import CAIRNCTL
from harness.migration import tls_flags
from harness.pki import TlsCluster
from harness.programs import run_program
from harness.self_managed import managed, member_id, resize, run, wait_for_reason, wait_until_ready

THREE = ["n1", "n2", "n3"]
GONE = "data is gone"


def plain(nodes):
    return Cluster(cairnd_from_environment(), nodes)


def named_etcd(nodes):
    cluster = plain(nodes)
    link = cluster.directory / "etcd"
    link.symlink_to(pathlib.Path(cluster.binary).resolve())
    cluster.binary = str(link)
    return cluster


def fill(cluster):
    if "--self-managed" in cluster.extra:
        resize(cluster.nodes[0])
    run(cluster.nodes[0], "put", "k", "v")
    for node in cluster.nodes:
        run(node, "get", "k")
    return cluster.nodes


def stop(node):
    node.signal(signal.SIGTERM)
    assert node.wait() == 0


def delete(directory):
    """Repeats it, since a running member may add a file meanwhile."""
    wait_for(lambda: shutil.rmtree(directory, ignore_errors=True) or not directory.exists(), f"{directory} to go")


def move_aside(node):
    return node.data.rename(f"{node.data}.aside")


def mount(volume, node):
    """Has the effect of a mount on the node's data directory."""
    node.data.rename(f"{node.data}.hidden")
    volume.rename(node.data)


class DirectoriesTest(unittest.TestCase):
    def test_a_running_member_stops_when_its_directory_is_replaced_and_returns_on_its_volume(self):
        with managed() as cluster:
            first, _, node = fill(cluster)
            old = member_id(node)
            stop(node)
            volume = node.data.rename(f"{node.data}.volume")
            node.start()
            wait_for(lambda: member_id(node) not in (None, old), "a new ID")
            wait_until_ready(node)
            files = sorted(volume.rglob("*"))
            mount(volume, node)
            self.assertEqual(node.wait(), 1)
            self.assertIn("is no longer the storage that this member opened", node.log_text())
            self.assertEqual([path.name for path in sorted(node.data.rglob("*"))], [path.name for path in files])
            run(first, "put", "k", "later")
            node.start()
            wait_until_ready(node)
            self.assertEqual((resize(node), run(node, "get", "k")), (THREE, "k\nlater\n"))

    def test_a_sole_member_whose_files_are_deleted_acknowledges_no_more(self):
        with Cluster(cairnd_from_environment(), 1) as cluster:
            (node,) = fill(cluster)
            (node.data / "LOCK").unlink()
            self.assertEqual(node.wait(), 1)

    def test_members_that_wait_find_their_late_volumes(self):
        with managed() as cluster:
            first, *late = fill(cluster)
            ids = [member_id(node) for node in late]
            for node in late:
                node.kill()
            for node in late:
                node.data.rename(f"{node.data}.volume")
                node.start()
            for node in late:
                wait_for_reason(node, "there is no leader")
            for node in late:
                mount(node.data.with_suffix(".volume"), node)
            for node in late:
                wait_until_ready(node)
            self.assertEqual((run(first, "get", "k"), [member_id(node) for node in late][0]), ("k\nv\n", ids[0]))


class NoFoundingTest(unittest.TestCase):
    def assert_waiting(self, nodes, seconds=0):
        for node in nodes:
            wait_for_reason(node, GONE)
        time.sleep(seconds)  # Gives a wrong exit its chance.
        for node in nodes:
            self.assertIsNone(node.process.poll())
            self.assertFalse(node.data.exists())
            paths = ("/livez", "/health?serializable=true", "/health", "/metrics")
            self.assertEqual([http_get(node.client, path, context=node.context)[0] for path in paths], [200, 200, 503, 503])

    def assert_restart_has_the_data(self, nodes):
        """Acts as their service manager."""
        for node in nodes:
            self.assertEqual(node.wait(), 1)
        for node in nodes:
            node.start()
        for node in nodes:
            wait_until_ready(node)
            self.assertEqual(run(node, "get", "k"), "k\nv\n")

    def test_a_sole_member_waits_for_a_restore(self):
        for make, tool in ((plain, CAIRNCTL), (managed, CAIRNCTL), (named_etcd, "etcdctl")):
            with self.subTest(make.__name__), make(1) as cluster:
                (node,) = fill(cluster)
                backup = cluster.directory / "backup.db"
                run_program(tool, "--endpoints", node.client, "snapshot", "save", backup, timeout=60)
                delete(node.data)
                self.assert_waiting([node], seconds=2)
                name = pathlib.Path(f"/proc/{node.process.pid}/comm").read_text().strip()
                self.assertEqual(name, pathlib.Path(cluster.binary).name)
                run_program(tool, "snapshot", "restore", backup, "--name=n1", f"--data-dir={node.data}",
                            f"--initial-cluster={cluster.founders}", f"--initial-advertise-peer-urls={node.peer_url}", timeout=60)
                self.assert_restart_has_the_data([node])
                self.assertEqual(node.log_text().count(f"snapshot restore FILE --data-dir {node.data}"), 1)

    def test_all_members_wait_until_their_directories_are_back(self):
        for make in (named_etcd, managed):
            with self.subTest(make.__name__), make(3) as cluster:
                volumes = [move_aside(node) for node in fill(cluster)]
                self.assert_waiting(cluster.nodes, seconds=5)
                for node, volume in zip(cluster.nodes, volumes):
                    run_program(CAIRNCTL, "check", "--data-dir", volume)
                    volume.rename(node.data)
                self.assert_restart_has_the_data(cluster.nodes)

    def test_doctor_advises_no_restart_of_a_member_that_waits(self):
        for cluster in (plain(3), TlsCluster()):
            with cluster:
                first, _, node = cluster.nodes
                flags = [f"--endpoints={first.scheme}://{first.client}", *tls_flags(cluster)]
                run_program(CAIRNCTL, *flags, "put", "k", "v")
                run_program(CAIRNCTL, f"--endpoints={node.scheme}://{node.client}", *tls_flags(cluster), "get", "k")
                move_aside(node)
                wait_for(lambda: GONE in node.log_text(), "the advice")
                report = run_program(CAIRNCTL, *flags, "doctor", code=7).stdout
                self.assertIn("its log says what it waits for", report)
                self.assertNotIn("Restart", report)

    def test_a_self_managed_member_of_a_running_cluster_replaces_itself(self):
        with managed() as cluster:
            fill(cluster)
            node = cluster.leader()
            move_aside(node)
            self.assert_restart_has_the_data([node])
            self.assertEqual(resize(node), THREE)

    def test_a_member_that_cannot_found_exits(self):
        for make, flag in ((plain, "--initial-cluster-state=existing"), (managed, "--found-before=2020-01-01T00:00:00Z")):
            with self.subTest(flag), make(1) as cluster:
                (node,) = cluster.nodes
                stop(node)
                node.extra = [flag]
                node.start()
                wait_until_ready(node)
                move_aside(node)
                self.assertEqual(node.wait(), 1)
                self.assertNotIn(GONE, node.log_text())

    def test_a_partly_deleted_directory_is_no_data_and_the_operator_can_start_empty(self):
        with named_etcd(1) as cluster:
            (node,) = fill(cluster)
            delete(node.data / "log")
            wait_for(lambda: GONE in node.log_text(), "the advice")
            delete(node.data)
            node.signal(signal.SIGHUP)
            self.assert_waiting([node])
            stop(node)
            node.start()
            wait_until_ready(node)
            self.assertEqual(run(node, "get", "k"), "")

    def test_a_stop_right_after_the_move_ends_the_process(self):
        with plain(1) as cluster:
            (node,) = cluster.nodes
            move_aside(node)
            node.signal(signal.SIGTERM)
            self.assertIn(node.wait(), (0, 1))

    def test_neither_a_certificate_nor_a_log_file_creates_the_directory_again(self):
        cluster = plain(1)
        (node,) = cluster.nodes
        node.scheme, node.context = "https", ssl._create_unverified_context()
        node.extra = ["--auto-tls", "--peer-auto-tls", f"--log-outputs={node.data}/cairnd.log"]
        with cluster:
            move_aside(node)
            self.assert_waiting([node])

    def test_a_member_that_waits_to_join_again_does_not_found_once_it_is_emptied(self):
        with managed(1) as cluster:
            (node,) = fill(cluster)
            stop(node)
            delete(node.data / "log")
            node.start()
            wait_for_reason(node, "may not found")
            move_aside(node)
            wait_for(node.data.exists, "a second look at the directory")
            wait_for_reason(node, "may not found")
            self.assertIsNone(member_id(node))


if __name__ == "__main__":
    suite.main()
