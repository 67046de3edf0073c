"""A damaged member repairs itself from the others (docs/operating/repair.md)."""
# ctest: TIER ci SECONDS 40

import os
import shutil
import signal
import time

from feature.repair.damage_test import flip, tables
from harness import suite, users
from harness.client import Client, wait_for_equal_hashes
from harness.cluster import Cluster, cairnd_from_environment, free_ports, http_get, wait_for, wait_for_log
from harness.ctl import CAIRNCTL
from harness.doctor import DoctorCase
from harness.pki import TlsCluster, client_files
from harness.programs import run, run_program
from harness.self_managed import member_id


def stop(node):
    node.signal(signal.SIGTERM)
    assert node.wait() == 0


def damage_table(node):
    table = tables(node)[-1]
    flip(table, table.stat().st_size // 2)
    return table


def damage_log(node):
    segment = max((node.data / "log").glob("*.log"))
    flip(segment, 20)
    return segment


def files_of(node):
    return {path: path.stat().st_size for pattern in ("store/store-*/*.sst", "log/*.log") for path in node.data.glob(pattern)}


def ctl(node, *arguments):
    return run(CAIRNCTL, "--endpoints", node.client, *arguments, timeout=60)


class RepairTest(DoctorCase):
    def start_filled(self, **options):
        nodes = self.start(**options)
        with Client(nodes[0]) as client:
            for batch in range(10):
                client.put_many([(b"k/%d/%d" % (batch, i), os.urandom(500)) for i in range(100)])
        wait_for_equal_hashes(nodes)
        return nodes

    def wait_for_repairs(self, node, count=1):
        wait_for(lambda: node.metric("cairn_repairs_total") == count and self.cluster.healthy(node),
                 lambda: f"repair {count}:\n{node.log_text()[-3000:]}", seconds=60)

    def assert_repaired(self, node, count=1):
        self.wait_for_repairs(node, count)
        wait_for_equal_hashes(self.cluster.nodes)
        wait_for(lambda: ctl(node, "alarm", "list") == "", "the alarm to end")

    def test_store_is_replaced_and_kept(self):
        victim, other, _ = self.start_filled()
        stop(victim)
        table = damage_table(victim)
        damaged = table.read_bytes()
        victim.start()
        self.assert_repaired(victim)
        wait_for(lambda: not (victim.data / "store/UNCONFIRMED").exists(), "the others to confirm the copy")
        self.assertEqual((victim.data / "store/damaged" / table.name).read_bytes(), damaged)
        [finding] = self.expect(other, ["self-repair"])
        self.assertIn(table.name, finding["evidence"])
        self.follow(finding, victim)

    def test_log_entries_are_fetched(self):
        victim, _, _ = self.start_filled()
        victim.kill()
        damage_log(victim)
        victim.start()
        self.assert_repaired(victim)
        self.assertRegex(victim.log_text(), "fetched.{1,4}log entries")
        self.assertTrue((victim.data / "log/damaged-segment").exists())

    def test_running_leader_finds_damage(self):
        # These have state of the whole process, which outlives the node.
        self.start_filled(extra=["--enable-pprof", "--enable-distributed-tracing", "--distributed-tracing-sampling-rate=1000000",
                                 f"--distributed-tracing-address=127.0.0.1:{free_ports(1)[0]}"])
        leader = self.cluster.leader()
        ctl(leader, "defrag")
        damage_table(leader)
        with self.assertRaisesRegex(AssertionError, "exited with"):
            ctl(leader, "defrag")
        self.assert_repaired(leader)
        self.assertEqual(http_get(leader.client, "/debug/pprof/heap")[0], 200)
        stop(leader)

    def test_a_streamed_backup_finds_damage(self):
        victim, _, _ = self.start_filled()
        ctl(victim, "defrag")
        damage_table(victim)
        with self.assertRaisesRegex(AssertionError, "exited with"):
            ctl(victim, "snapshot", "save", self.cluster.directory / "backup.db")
        self.assert_repaired(victim)

    def test_a_scheduled_backup_finds_damage(self):
        cluster = Cluster(cairnd_from_environment())
        cluster.nodes[0].extra = [f"--backup-dir={cluster.directory / 'backups'}", "--backup-interval=1s"]
        victim, _, _ = self.start_filled(cluster=cluster)
        ctl(victim, "defrag")
        damage_table(victim)
        self.assert_repaired(victim)

    def test_diverged_store(self):
        # The entry applied alone must have the leader's term.
        nodes = self.start_filled(extra=["--election-timeout", "3000"])
        leader = self.cluster.leader()
        victim = next(node for node in nodes if node is not leader)
        stop(victim)
        ctl(leader, "put", "key", "right")
        run(os.environ["APPLY_ALONE"], victim.data / "store", "key", "wrong")
        victim.start()
        wait_for(lambda: ctl(leader, "put", "other", "1") and "has the digest" in victim.log_text(), "the divergence to be found")
        self.assert_repaired(victim)
        self.assertEqual(ctl(victim, "get", "key", "--print-value-only"), "right\n")

    def test_a_diverged_leader_and_its_copy_do_not_outvote_the_correct_member(self):
        nodes = self.start_filled(extra=["--election-timeout", "3000"])
        correct = self.cluster.leader()
        diverged, copy = (node for node in nodes if node is not correct)
        stop(copy)
        time.sleep(2)  # The leader's last digest report.
        stop(diverged)
        # Only the leader's log gets this entry. The other store has another one there, which only a snapshot can pass on.
        run_program(CAIRNCTL, "--endpoints", correct.client, "--command-timeout=1s", "put", "key", "right", code=None)
        correct.kill()
        run(os.environ["APPLY_ALONE"], diverged.data / "store", "key", "wrong", "600000")  # Time must not fall after "right".
        for node in (diverged, copy):
            node.start()
        wait_for(lambda: self.cluster.healthy(copy), "the snapshot", seconds=60)
        self.assertEqual(ctl(copy, "get", "key", "--print-value-only"), "wrong\n")
        stop(copy)
        for node in (copy, correct):
            node.start()
        wait_for(lambda: "has the digest" in correct.log_text() or
                 "CORRUPT" in run_program(CAIRNCTL, "--endpoints", correct.client, "alarm", "list", code=None).stdout,
                 "the divergence to be found", seconds=60)
        self.assertNotIn("has the digest", correct.log_text())
        checked = run_program(CAIRNCTL, "--endpoints", ",".join(node.client for node in nodes), "check", code=6).stdout
        self.assertRegex(checked, f"{copy.client}.*none has a majority.*only a copy")

        for node in (copy, diverged):
            ctl(correct, "member", "remove", member_id(node))
        ctl(correct, "alarm", "disarm")
        ctl(correct, "put", "other", "1")
        self.assertNotEqual(ctl(correct, "get", "key", "--print-value-only"), "wrong\n")

    def test_without_a_majority_nothing_is_deleted(self):
        victim, absent, _ = self.start_filled()
        stop(absent)
        stop(victim)
        (victim.data / "store/CURRENT").unlink()
        damage_log(victim)
        before = files_of(victim)
        victim.start()
        wait_for_log(victim, "no healthy majority")
        self.assertEqual([http_get(victim.client, path)[0] for path in ("/livez", "/readyz", "/health")], [200, 503, 503])
        self.assertEqual(victim.metric("cairn_repair_in_progress"), 1)
        stop(victim)
        self.assertEqual(files_of(victim), before)
        victim.start()
        absent.start()
        self.assert_repaired(victim)

    def test_quarantined_member_votes_while_it_is_needed(self):
        victim, absent, other = self.start_filled()
        stop(absent)
        ctl(victim, "defrag")
        damage_table(victim)
        # This reads the table without the compaction that would end the member's writes.
        with self.assertRaisesRegex(AssertionError, "exited with"):
            ctl(victim, "endpoint", "hashkv")
        wait_for_log(victim, "no healthy majority")
        with Client(other) as client:
            client.put_after_kill(b"key", b"value")
        self.assertNotIn("goes offline", victim.log_text())
        absent.start()
        self.assert_repaired(victim)

    def test_lost_vote_needs_an_operator(self):
        victim, _, _ = self.start_filled()
        stop(victim)
        damage_log(victim)
        (victim.data / "log/metadata").unlink()
        code, logged = victim.start_refused()
        self.assertEqual(code, 1)
        self.assertRegex(logged, "term and vote are lost.*cairnctl member replace")

    def test_only_member_needs_a_backup(self):
        [node] = self.start_filled(nodes=1)
        stop(node)
        segment = damage_log(node)
        code, logged = node.start_refused()
        self.assertEqual(code, 1)
        self.assertRegex(logged, f"{segment.name}.*cairnctl snapshot restore")

    def test_removed_member_exits(self):
        victim, other, _ = self.start_filled()
        with Client(victim) as client:
            member = client.status().header.member_id
        stop(victim)
        self.cluster.wait_ready(self.cluster.nodes[1:])
        ctl(other, "member", "remove", f"{member:x}")
        damage_log(victim)
        self.assertEqual(victim.start_refused()[0], 3)

    def test_repeated_repairs_back_off(self):
        victim, other, _ = self.start_filled()
        for count in (1, 2, 3):
            stop(victim)
            damage_table(victim)
            victim.start()
            self.wait_for_repairs(victim, count)
            self.assertEqual(victim.metric("cairn_repair_backoff"), count == 3)
        self.assertEqual(len(list(victim.data.glob("store/*/CURRENT"))), 2)
        self.follow(*self.expect(other, ["repeated-repairs"]), victim)
        # On a slow machine the first delays have passed by now; each one doubles.
        while "backing off" not in victim.log_text():
            victim.kill()
            damage_log(victim)
            victim.start()
            wait_for(lambda: "backing off" in victim.log_text() or self.cluster.healthy(victim), "a delay or a repair")
        wait_for(lambda: "CORRUPT" in ctl(other, "alarm", "list"), "the alarm")

    def test_with_tls_and_auth_and_no_peers_in_the_flags(self):
        victim, other, _ = self.start(TlsCluster())
        files = client_files(self.cluster)
        users.enable(other, files).Put(key=b"key", value=b"value")
        stop(victim)
        shutil.rmtree(victim.data / "store")
        victim.join(f"{victim.name}={victim.peer_url}")
        self.wait_for_repairs(victim)
        self.assertEqual(users.login(victim, "root", files).Range(key=b"key").kvs[0].value, b"value")


if __name__ == "__main__":
    suite.main()
