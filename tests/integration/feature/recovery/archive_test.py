"""Clusters that write an archive to a directory, and the clusters that are restored from it."""
# ctest: TIER ci SECONDS 130

import datetime
import json
import os
import pathlib
import re
import shutil
import signal
import tempfile
import time
import unittest
import unittest.mock

from etcd3 import etcdrpc

from feature.recovery.backup_test import ctl, restore_command
from harness import suite
from harness.client import Client, Writers
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.s3_mock import KEY_ID, SECRET, MockS3
from harness.wrong_clock import shifted_clock


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def read_all(node):
    with Client(node) as client:
        return client.kv.Range(etcdrpc.RangeRequest(key=b"\0", range_end=b"\0"), timeout=20)


class ArchiveCase(unittest.TestCase):
    def setUp(self):
        self.archive = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "archive"
        self.flag = f"--archive=file://{self.archive}"

    def members(self, nodes):
        cluster = Cluster(cairnd_from_environment(), nodes=nodes, extra=[self.flag, "--election-timeout=1000", "--bcrypt-cost=4"])
        self.addCleanup(cluster.close)
        return cluster

    def start(self, cluster, nodes=None):
        for node in nodes or cluster.nodes:
            node.start()
        cluster.wait_ready(nodes)
        return cluster

    def stop(self, node):
        node.signal(signal.SIGTERM)
        self.assertEqual(node.wait(), 0)

    def run_ctl(self, *arguments, code=0):
        result = ctl(*arguments)
        self.assertEqual(result.returncode, code, result.stdout + result.stderr)
        return result.stdout + result.stderr

    def at(self, node, command, code=0):
        return self.run_ctl("--endpoints", node.client, "--command-timeout=30s", *command.split(), code=code)

    def restore(self, node, *flags, code=0):
        return self.run_ctl(*restore_command(self.flag, node, *flags), code=code)

    def archived(self):
        """Waits until the present moment can be restored, and returns the histories."""
        moment = now()

        def histories():
            found = json.loads(ctl("archive", "status", self.flag, "-w", "json").stdout or "{}").get("histories")
            return found if found and any(span["last_time"] >= moment for span in found[0]["spans"]) else None
        return wait_for(histories, f"an archive up to {moment}")


class ArchiveTest(ArchiveCase):
    def test_one_history_through_compactions_and_a_leader_change_restores_on_three_hosts(self):
        old = self.start(self.members(3))
        self.archived()
        leader = old.leader()
        others = [node for node in old.nodes if node is not leader]
        with Writers(others, b"k/") as writers:
            for _ in range(4):
                writers.wait_for_more(20)
                wanted = read_all(others[0])
                writers.wait_for_more(20)
                self.at(others[0], f"compaction --physical {read_all(others[0]).header.revision}")
            leader.kill()
            writers.wait_for_more(50)
        [history] = self.archived()
        self.assertEqual((history["gaps"], history["bases"]), ([], 1))
        self.assertIn("All objects are intact", self.at(others[0], "archive verify"))
        seen = read_all(others[0]).header.revision
        for node in others:
            node.kill()

        new = self.members(3)
        self.assertIn("give them all --to 2", self.restore(new.nodes[0], "--to=1s", code=128))
        for nodes in (new.nodes[:2], new.nodes[2:]):  # The last is restored while the others already archive.
            for node in nodes:
                self.restore(node, "--to", wanted.header.revision, "--archive-history", history["id"])
            self.start(new, nodes)
            self.assertEqual(len(self.archived()), 2)
        self.at(new.nodes[0], "check --cluster")
        restored = read_all(new.nodes[2])
        self.assertEqual(restored.kvs, wanted.kvs)
        self.assertGreater(restored.header.revision, seen)

        for node in new.nodes:
            node.kill()
            shutil.rmtree(node.data)
        for node in new.nodes:
            self.restore(node, "--to", wanted.header.revision, "--archive-history", history["id"])
        self.assertGreater(read_all(self.start(new).nodes[0]).header.revision, restored.header.revision)

    def test_a_bucket_that_demands_if_none_match_has_every_change(self):
        s3 = self.enterContext(MockS3())
        s3.demands_condition, s3.page, self.flag = True, 1000, "--archive=s3://bucket/p"
        self.enterContext(unittest.mock.patch.dict(os.environ, AWS_ENDPOINT_URL=s3.url, AWS_ACCESS_KEY_ID=KEY_ID,
                                                   AWS_SECRET_ACCESS_KEY=SECRET))
        old = self.start(self.members(1))
        (node,) = old.nodes
        for i in range(6):  # Enough for the names of manifests to come round again.
            self.at(node, f"put k{i} v")
            self.archived()
        self.at(node, f"archive status {self.flag}")
        expected = read_all(node).kvs
        self.stop(node)
        new = self.members(1)
        self.restore(new.nodes[0])
        self.assertEqual(read_all(self.start(new).nodes[0]).kvs, expected)

    def test_a_time_has_its_leases_and_users(self):
        [old] = self.start(self.members(1)).nodes
        self.archived()
        self.at(old, "put k before")
        lease = self.at(old, "lease grant 600").split()[1]
        for command in ("user add root:pw", "user grant-role root root", "user add alice:pw", "auth enable"):
            self.at(old, command)
        moment = now()
        wait_for(lambda: now() > moment, "the next millisecond")
        for command in ("user delete alice", f"lease revoke {lease}", "put k after"):
            self.at(old, f"--user=root:pw {command}")
        self.stop(old)

        [then], [latest] = self.members(1).nodes, self.members(1).nodes
        self.assertRegex(self.restore(then, "--to", moment[:-1], code=128), r"(?s)zone.*revision 1 .* to revision 3 ")
        self.assertRegex(self.restore(then, "--to=1h", code=1), r"(?s)does not have.*revision 1 .* to revision 3 ")
        self.restore(then, "--to", moment)
        self.restore(latest)
        for node, value, users, leases in ((then, "before", "alice\nroot\n", 1), (latest, "after", "root\n", 0)):
            self.start(node.cluster)
            self.at(node, "get k", code=1)
            self.assertEqual(self.at(node, "--user=root:pw get k"), f"k\n{value}\n")
            self.assertEqual(self.at(node, "--user=root:pw user list"), users)
            self.assertEqual(self.at(node, "--user=root:pw lease list").count(lease), leases)

    def test_a_revision_has_the_users_from_just_before_the_next(self):
        [old] = self.start(self.members(1)).nodes
        self.archived()
        for command in ("user add gone --no-password", "put k good", "user delete gone", "put k mistake",
                        "user add late --no-password"):
            self.at(old, command)
        self.stop(old)
        [new] = self.members(1).nodes
        self.restore(new, "--to=2")
        self.start(new.cluster)
        self.assertEqual((self.at(new, "get k"), self.at(new, "user list")), ("k\ngood\n", ""))

    def test_a_leader_with_a_slow_clock_archives_the_time_of_the_majority(self):
        cluster = self.members(3)
        slow = cluster.nodes[0]
        slow.extra = ["--leader-priority=1"]
        with shifted_clock(cluster.directory, -10):
            slow.start()
        self.start(cluster, cluster.nodes[1:])
        wait_for(lambda: cluster.leader() is slow, "its leadership", 60)
        self.archived()
        self.at(slow, "put k good")
        time.sleep(0.3)  # A corrected clock is only as exact as the calls that measured it.
        moment = now()
        time.sleep(0.3)
        self.at(slow, "put k mistake")
        self.archived()
        self.assertIn('"good" -> "mistake"', self.at(slow, f"diff k --from {moment} {self.flag}"))
        self.assertIn("restoring revision 2 ", self.restore(self.members(1).nodes[0], "--to", moment))

    def test_a_restore_does_not_pass_over_a_history_that_it_cannot_read(self):
        for encrypted in (False, True):
            cluster = self.members(1)
            (cluster.directory / "key").write_text("5a" * 32)
            cluster.extra += [f"--archive-key-file={cluster.directory}/key"] * encrypted
            self.start(cluster)
            wait_for(lambda: len(list(self.archive.glob("*/bases/*.db"))) == 1 + encrypted, "a base backup")
            self.stop(cluster.nodes[0])
        [node] = self.members(1).nodes
        advice = re.search(r"may have another history.*(--archive-history \w+)", self.restore(node, code=1))[1]
        self.restore(node, *advice.split())

    def test_a_restore_of_the_newest_state_does_not_stop_at_a_gap(self):
        [node] = self.start(self.members(1)).nodes
        [history] = self.archived()
        self.stop(node)
        node.cluster.extra.remove(self.flag)
        self.start(node.cluster)
        for command in ("put k 1", "put k 2", "compaction --physical 3"):
            self.at(node, command)
        self.stop(node)
        bases = self.archive / history["id"] / "bases"
        away = bases.rename(self.archive.with_name("away"))
        bases.write_text("not a directory")
        node.extra = [self.flag]
        self.start(node.cluster)
        wait_for(lambda: "archive-gap" in self.doctor(node), "the gap")
        self.stop(node)
        bases.unlink()
        away.rename(bases)
        [target] = self.members(1).nodes
        self.assertIn("--to 1 restores the state before that gap", self.restore(target, code=1))
        self.restore(target, "--to=1")

    def test_status_fails_while_the_leader_cannot_write(self):
        [node] = self.start(self.members(1)).nodes
        [history] = self.archived()
        (self.archive / history["id"] / "changes").mkdir(exist_ok=True)
        (self.archive / history["id"] / "changes" / "00000000").write_text("not a directory")
        self.at(node, "put k 1")
        wait_for(lambda: node.metric("cairn_archive_failures_total"), "a failure")
        self.assertIn("Problem: the leader cannot write", self.at(node, "archive status", code=6))

    def test_a_restart_continues_a_history_and_other_clusters_get_their_own(self):
        cluster = self.members(1)
        [node] = cluster.nodes
        values = {}

        def live(value):
            self.start(cluster)
            self.at(node, f"put k {value}")
            values[self.archived()[0]["id"]] = value
            self.stop(node)

        live("first")
        shutil.copytree(node.data, cluster.directory / "copy")
        live("restarted")
        node.data = cluster.directory / "copy"
        live("copied")
        node.extra = ["--force-new-cluster"]
        live("forced")
        node.data, node.extra = cluster.directory / "empty", []
        live("recreated")
        self.assertEqual(list(values.values()), ["restarted", "copied", "forced", "recreated"])
        for history, value in values.items():
            node.data = cluster.directory / history
            self.assertIn(history, self.restore(node, code=1))
            self.restore(node, "--archive-history", history)
            self.start(cluster)
            self.assertEqual(self.at(node, "get k"), f"k\n{value}\n")
            node.kill()

    def test_an_outage_is_reported_and_leaves_a_gap_if_history_is_lost(self):
        [node] = self.start(self.members(1)).nodes
        self.archived()
        self.stop(node)
        away = self.archive.rename(self.archive.with_name("away"))
        self.archive.write_text("not a directory")
        self.start(node.cluster)
        for command in ("put k 1", "put k 2", "put k 3", "compaction --physical 4", "defrag"):
            self.at(node, command)
        wait_for(lambda: node.metric("cairn_archive_failures_total"), "a failure")
        self.assertIn("archive-failing", self.at(node, "doctor -w json", code=7))
        node.signal(signal.SIGSTOP)
        self.archive.unlink()
        away.rename(self.archive)
        node.signal(signal.SIGCONT)
        [history] = self.archived()
        self.assertEqual([(gap["after_revision"], gap["before_revision"]) for gap in history["gaps"]], [(1, 4)])
        self.assertIn("archive-gap", ctl("--endpoints", node.client, "doctor", "-w", "json").stdout)

        base = min(self.archive.glob("*/bases/*.db"))
        self.run_ctl("snapshot", "status", base)
        base.unlink()
        self.assertIn(f"{base.name} is missing", self.run_ctl("archive", "verify", self.flag, code=6))

    def test_a_restore_rejects_a_moment_of_an_outage_in_which_users_changed_at_unknown_times(self):
        [node] = self.start(self.members(1)).nodes
        self.archived()
        for command in ("user add stays --no-password", "user add leaves --no-password", "put k 1"):
            self.at(node, command)
        before = now()
        self.archived()
        self.stop(node)
        away = self.archive.rename(self.archive.with_name("away"))
        self.archive.write_text("not a directory")
        self.start(node.cluster)
        self.at(node, "user delete leaves")
        idle = now()
        self.at(node, "put k 2")
        self.stop(node)
        self.archive.unlink()
        away.rename(self.archive)
        self.start(node.cluster)
        self.archived()

        for flags, users in ((["--to", before], ["leaves", "stays"]), ([], ["stays"]), (["--to=3"], ["stays"])):
            [target] = self.members(1).nodes
            target.cluster.extra.remove(self.flag)
            for moment in (idle, "2"):
                self.assertIn("could work again: user leaves. Restore an earlier time, or --to 3,",
                              self.restore(target, "--to", moment, code=1))
            self.restore(target, *flags)
            self.start(target.cluster)
            self.assertEqual(self.at(target, "user list").split(), users)
        self.at(target, f"undo k --to=2 --yes {self.flag} --archive-history {self.archived()[0]['id']}")
        self.assertEqual(self.at(target, "get k"), "k\n1\n")

    def doctor(self, node):
        return ctl("--endpoints", node.client, "doctor", "-w", "json").stdout

    def test_status_doctor_and_metrics_show_a_lost_base(self):
        cluster = self.members(1)
        [node] = self.start(cluster).nodes
        self.archived()
        self.stop(node)
        for base in self.archive.glob("*/bases/*.db"):
            base.unlink()
        for command in ("status", "verify"):
            self.assertRegex(self.run_ctl("archive", command, self.flag, code=6), r"(?s)is missing.*no state of history")
        self.start(cluster)
        wait_for(lambda: node.metric("cairn_archive_lost_objects"), "the metric", 60)
        self.assertIn("archive-damaged", self.doctor(node))
        self.archived()

    def test_an_emptied_destination_is_reported_until_its_history_is_back(self):
        cluster = self.start(self.members(2))
        [old] = self.archived()
        wait_for(lambda: all((node.data / "archived").exists() for node in cluster.nodes), "each member's record", 60)
        for node in cluster.nodes:
            node.kill()
        away = self.archive.rename(self.archive.with_name("away"))
        for _ in range(2):  # The report outlasts the leader that noticed it.
            self.start(cluster)
            self.archived()
            wait_for(lambda: cluster.leader().metric("cairn_archive_lost_objects"), "the metric")
            self.assertRegex(self.doctor(cluster.nodes[0]), f"(?s)archive-damaged.*history {old['id']} has vanished")
            for node in cluster.nodes:
                node.kill()
        self.assertIn("has vanished", self.run_ctl("archive", "verify", self.flag, code=6))
        shutil.copytree(away, self.archive, dirs_exist_ok=True)
        self.run_ctl("archive", "verify", self.flag)
        self.start(cluster)
        self.archived()
        wait_for(lambda: cluster.leader().metric("cairn_archive_lost_objects") == 0, "the report to end", 60)

    def test_another_destination_is_no_loss(self):
        [node] = self.start(self.members(1)).nodes
        self.archived()
        self.stop(node)
        self.flag += "-2"
        node.extra = [self.flag]
        self.start(node.cluster)
        self.archived()
        self.assertEqual(node.metric("cairn_archive_lost_objects"), 0)

    def test_a_key_file_that_was_overwritten_is_reported(self):
        cluster = self.members(1)
        key = cluster.directory / "key"
        key.write_text("5a" * 32)
        cluster.extra += [f"--archive-key-file={key}", "--archive-retention=4s"]  # It checks four times in that time.
        [node] = self.start(cluster).nodes
        key.write_text("a5" * 32)
        wait_for(lambda: f"no longer in {key}" in self.doctor(node), "the finding")
        key.write_text("5a" * 32)
        wait_for(lambda: node.metric("cairn_archive_lost_objects") == 0, "the report to end")

    def test_doctor_names_a_member_that_has_another_directory_at_the_same_path(self):
        cluster = self.members(3)
        cluster.extra[0] = "--archive=/proc/self/cwd/archive"
        for node in cluster.nodes[:2]:
            node.start(lambda: os.chdir(self.archive.parent))
        self.archived()
        cluster.nodes[2].start(lambda: os.chdir(cluster.directory))
        wait_for(lambda: "archive-unshared" in self.doctor(cluster.nodes[0]), "the finding", 60)

    def test_doctor_names_a_member_without_the_archive(self):
        cluster = self.members(2)
        cluster.extra, cluster.nodes[0].extra = [], [self.flag]
        self.start(cluster)
        report = self.at(cluster.nodes[0], "doctor", code=7)
        self.assertIn("[archive-mismatch]", report)
        self.assertNotRegex(report, r"command: *\n")


if __name__ == "__main__":
    suite.main()
