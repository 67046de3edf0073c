"""What members do by themselves makes no mistake of an operator worse: copies, removals, wrong settings."""
# ctest: TIER ci SECONDS 150

import secrets
import shutil
import signal
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run_program
from harness.self_managed import findings, managed, member_id, resize, run, wait_for_reason, wait_until_ready, wipe

THREE = ["n1", "n2", "n3"]


def plain():
    return Cluster(cairnd_from_environment())


def stop(node):
    node.signal(signal.SIGTERM)
    assert node.wait() == 0


def fill(cluster):
    if "--self-managed" in cluster.extra:
        resize(cluster.nodes[0])
    run(cluster.nodes[0], "put", "k", "v")
    for node in cluster.nodes:
        wait_for(lambda node=node: node.client in run(node, "member", "list"), f"{node.name} to be published")
        run(node, "get", "k")
    return cluster.nodes


def copy_of(node, name):
    """A host with a copy of the stopped node's directory, and addresses of its own."""
    copy = node.cluster.new_node("copy")
    shutil.copytree(node.data, copy.data, ignore=shutil.ignore_patterns("reserve"))
    copy.name, copy.joins = name, f"{name}={copy.peer_url}"
    return copy


def start_rejected(node, evidence):
    node.start()
    wait_for(lambda: any("do not admit this process" in line and evidence in line for line in node.log_text().splitlines()),
             evidence)


class CopiesTest(unittest.TestCase):
    def test_a_copy_waits_also_while_the_member_restarts_and_can_become_a_cluster_of_its_own(self):
        for make in (plain, managed):
            with self.subTest(make.__name__), make() as cluster:
                first, _, node = fill(cluster)
                stop(node)
                copy = copy_of(node, "staging")
                node.start()
                wait_until_ready(node)
                start_rejected(copy, "another process with its identity")
                read = run_program("etcdctl", "--endpoints", copy.client, "get", "k", "--consistency=s", code=None,
                                   stdin=b"")
                self.assertEqual((read.returncode, read.stdout), (1, b""))
                self.assertIn(copy.peer_url, wait_for(lambda: findings(first).get("copy"), "doctor's finding")["evidence"])
                self.assertEqual(first.metric("cairn_membership_strangers"), 1)
                stop(node)
                copy.kill()
                start_rejected(copy, "its log ends at")
                node.start()
                wait_until_ready(node)
                stop(copy)
                copy.extra = ["--force-new-cluster"]
                copy.start()
                wait_until_ready(copy)
                run(copy, "put", "k", "staging")
                self.assertEqual(run(node, "get", "k"), "k\nv\n")
                self.assertNotIn("staging", run(first, "member", "list"))
                self.assertEqual([each.metric("cairn_split_history") for each in cluster.nodes[:3]], [0, 0, 0])

    def test_a_moved_member_works_and_its_old_host_does_not_displace_it(self):
        with plain() as cluster:
            first, _, node = fill(cluster)
            stop(node)
            moved = copy_of(node, "renamed")
            moved.start()
            wait_until_ready(moved)
            wait_for(lambda: "address-differs" in findings(moved), "the finding")
            run(moved, "put", "k", "moved")
            start_rejected(node, "another process with its identity")
            stop(moved)
            wait_for(lambda: "its log ends at" in findings(first).get("copy", {}).get("evidence", ""), "the old host to stay out")
            moved.start()
            wait_until_ready(moved)
            self.assertFalse((node.data / "copy").exists())
            run(first, "member", "update", member_id(moved), "--peer-urls", moved.peer_url)
            wait_for(lambda: "address-differs" not in findings(moved), "the finding to end")
            self.assertEqual(run(moved, "get", "k"), "k\nmoved\n")

    def test_a_new_host_that_starts_before_the_old_one_stops_catches_up(self):
        with plain() as cluster:
            first, _, node = fill(cluster)
            identity = member_id(node)
            stop(node)
            moved = copy_of(node, node.name)
            node.start()
            wait_until_ready(node)
            run(node, "move-leader", member_id(first), "--endpoints", cluster.endpoints)
            start_rejected(moved, "another process with its identity")
            run(node, "put", "k", "meanwhile")
            stop(node)
            run(first, "member", "update", identity, "--peer-urls", moved.peer_url)
            wait_until_ready(moved)
            self.assertEqual(run(moved, "get", "k"), "k\nmeanwhile\n")
            self.assertIn("has moved to another host", first.log_text())

    def test_a_self_managed_member_with_data_starts_despite_its_stale_entry(self):
        with managed() as cluster:
            node = fill(cluster)[2]
            stop(node)
            moved = copy_of(node, node.name)
            moved.joins = cluster.founders
            moved.start()
            wait_until_ready(moved)
            self.assertIn("cannot start without its data", moved.log_text())

    def test_a_clone_with_a_token_of_its_own_does_not_take_a_stopped_members_place(self):
        with plain() as cluster:
            node = fill(cluster)[2]
            stop(node)
            clone = copy_of(node, node.name)
            clone.extra = ["--initial-cluster-token=staging"]
            start_rejected(clone, "token differs")
            self.assertNotIn("connected to member", clone.log_text())

    def test_an_older_copy_completes_no_quorum_after_a_crash_of_all(self):
        with plain() as cluster:
            first, second, node = fill(cluster)
            stop(node)
            moved = copy_of(node, node.name)
            moved.start()
            wait_until_ready(moved)
            wait_for(lambda: "address-differs" in findings(moved), "the move to settle")
            second.kill()
            run(first, "put", "k", "new")
            first.kill()
            moved.kill()
            second.start()
            start_rejected(node, "a voter that may have them does not respond")
            moved.start()
            wait_until_ready(second)
            self.assertEqual(run(second, "get", "k"), "k\nnew\n")

    def test_a_new_cluster_at_a_dead_members_address_does_not_join_its_cluster(self):
        with managed() as cluster:
            node = fill(cluster)[2]
            wipe(node)
            node.extra = ["--name=staging", f"--initial-cluster=staging={node.peer_url}"]
            node.start()
            wait_for_reason(node, "another --initial-cluster-token, and delete the file 'contacts'")
            node.kill()
            (node.data / "contacts").unlink()
            node.extra.append("--initial-cluster-token=staging")
            node.start()
            wait_until_ready(node)
            self.assertEqual(run(node, "get", "k"), "")

    def test_an_empty_member_ignores_a_restored_backup_with_the_clusters_settings(self):
        with managed() as cluster:
            first, second, node = fill(cluster)
            backup = cluster.directory / "backup.db"
            run(first, "snapshot", "save", str(backup))
            run(first, "put", "k", "new")
            drill = cluster.new_node("drill")
            run_program(CAIRNCTL, "snapshot", "restore", backup, "--name=drill", f"--data-dir={drill.data}",
                        f"--initial-cluster=drill={drill.peer_url}", f"--initial-advertise-peer-urls={drill.peer_url}")
            drill.start()
            wait_until_ready(drill)
            wait_for(lambda: "restored backup" in findings(first).get("copy", {}).get("cause", ""), "doctor to name it")
            second.kill()
            wipe(node)
            node.start()
            wait_for(lambda: f"{drill.peer_url} has called this member" in node.log_text(), "the member to name it")
            self.assertIsNone(member_id(node))
            second.start()
            wait_until_ready(node)
            self.assertEqual(run(node, "get", "k"), "k\nnew\n")


class ActsTest(unittest.TestCase):
    def test_a_removed_member_stays_out_until_it_is_added(self):
        with managed() as cluster:
            first, second, node = fill(cluster)
            run(first, "member", "remove", member_id(node))
            wait_for_reason(node, "an operator has removed it")
            wipe(node)
            for each in (first, second):
                each.kill()
                each.start()
            node.start()
            wait_for_reason(node, f"member add n3 --peer-urls {node.peer_url}")
            run(first, "member", "add", "n3", "--peer-urls", node.peer_url)
            self.assertEqual(resize(first), THREE)

    def test_a_restore_from_etcds_snapshot_may_go_host_by_host(self):
        with plain() as cluster:
            first = fill(cluster)[0]
            backup = cluster.directory / "backup.db"
            run_program("etcdctl", "--endpoints", first.client, "snapshot", "save", backup)
            run(first, "put", "k", "bad")

            def restore(node):
                wipe(node)
                run_program("etcdctl", "snapshot", "restore", backup, "--name", node.name, "--data-dir", node.data,
                            "--initial-cluster", cluster.founders, "--initial-cluster-token=integration",
                            "--initial-advertise-peer-urls", node.peer_url)
                node.start()

            for node in cluster.nodes[:2]:
                restore(node)
            for node in cluster.nodes[:2]:
                wait_for(lambda node=node: "restore that member too" in node.log_text(), "the restored members to wait", 60)
            restore(cluster.nodes[2])
            cluster.wait_ready(seconds=90)
            self.assertEqual([run(node, "get", "k") for node in cluster.nodes], 3 * ["k\nv\n"])


class SettingsTest(unittest.TestCase):
    def test_a_host_with_a_wrong_setting_takes_no_id(self):
        with managed() as cluster:
            first, _, node = fill(cluster)
            members = run(first, "member", "list")
            wipe(node)
            for flags in ([f"--archive={cluster.directory}/archive", "--archive-key-file=/missing"],
                          ["--auth-token=jwt,sign-method=HS256,priv-key=/missing"], ["--wal-dir=/dev/null/wal"],
                          [f"--listen-client-urls=http://{first.client}"]):
                with self.subTest(flags):
                    node.extra = flags
                    self.assertEqual(node.start_refused()[0], 1)
                    self.assertEqual(run(first, "member", "list"), members)
            node.extra = []
            node.start()
            wait_until_ready(node)
            self.assertEqual(resize(first), THREE)
            wait_for(lambda: (first.data / "peers").read_text().count("peer ") == 2, "the predecessor's record to go")

    def test_doctor_and_a_metric_report_a_secret_that_differs(self):
        cluster = managed()
        secret = secrets.token_hex(32)
        for node in cluster.nodes:
            (cluster.directory / f"{node.name}.secret").write_text(secret)
            node.extra = [f"--join-secret-file={cluster.directory}/{node.name}.secret"]
        with cluster:
            first = fill(cluster)[0]
            self.assertNotIn("replacement-blocked", findings(first))
            (cluster.directory / "n3.secret").write_text(secrets.token_hex(32))
            wait_for(lambda: first.metric("cairn_membership_replacement_problems") == 1, "the metric")
            self.assertIn("one value on n1, n2; another on n3", findings(first)["replacement-blocked"]["evidence"])
            (cluster.directory / "n3.secret").write_text(secret)
            wait_for(lambda: "replacement-blocked" not in findings(first), "the finding to end")


if __name__ == "__main__":
    suite.main()
