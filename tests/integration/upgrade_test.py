"""A rolling upgrade from a release and back, under checked load, with snapshots sent both ways.

RELEASED_CAIRND names the released build; `./dev test --full` makes it.
"""

import base64
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import suite
from archive_test import ArchiveCase, now, read_all
from client import Client, Traveller, Writers, filler, wait_for_equal_hashes
from cluster import Cluster, cairnd_from_environment, wait_for
from cluster_version_test import may_raise_version
from lost_majority_test import LostMajorityCase, start_listening, stop, wipe
from migration import CAIRNCTL, ETCD, ctl
from programs import run_program
from replace_etcd import FENCED, cut_over, follow_flags
from rpc import Rpc, outcome
from self_managed import member_id, resize, run, wait_until_ready
from snapshot_test import INSTALLED, MIB, MISSED
from tenants_test import quotas
from torture_test import TORTURE
from usage_test import UsageCase
from users import NO_USER, enable, login
from version_test import RELEASES, VERSION, release_of

RELEASED = os.environ.get("RELEASED_CAIRND")


def released_before(release):
    return [*map(int, release_of(RELEASED).split("."))] < [*map(int, release.split("."))]


def recorded_lineage(node):
    """The node's file `lineage`, in protobuf's text format."""
    message = base64.b64decode((node.data / "lineage").read_text().splitlines()[3])
    return run_program("protoc", "--decode=cairn.raft.wire.Lineage", "cairn/raft_wire.proto", stdin=message,
                       cwd=pathlib.Path(__file__).resolve().parents[2] / "proto").stdout.decode()


def removal_progress(node):
    """The compact revision whose removal the stopped node has finished, and the number of old versions in its index."""
    (store,) = {manifest.parent for manifest in node.data.rglob("MANIFEST-*")}
    scan = ["ldb", f"--db={store}", "--try_load_options=false", "scan", "--hex"]
    meta = run_program(*scan, "--column_family=meta").stdout
    row = re.search(rf"^0x{b'compaction'.hex()} \S+ 0x(\w{{16}})", meta, re.MULTILINE | re.IGNORECASE)
    return row and int(row[1], 16), run_program(*scan).stdout.count("\n")


@unittest.skipUnless(RELEASED, "RELEASED_CAIRND is not set")
class UpgradeTest(unittest.TestCase):
    stop_delay = 0.4  # Seconds from a compaction to the stop. stop_during_a_removal() fits it to the machine.

    def replace_binary(self, cluster, node, binary, needs_snapshot):
        node.signal(signal.SIGTERM)
        self.assertEqual(node.wait(), 0)
        if needs_snapshot:
            with Client(cluster.leader()) as client:
                for i in range(MISSED // MIB):
                    client.put_after_kill(b"bulk", filler(b"%d" % i, MIB))
        cluster.binary = binary
        node.start()
        cluster.wait_ready(seconds=90)
        if needs_snapshot:
            wait_for(lambda: node.metric(INSTALLED), f"{node.name} to install a snapshot")

    def test_beside_the_release_no_size_is_declared_and_the_lease_clock_stays_fast(self):
        with Cluster(RELEASED) as cluster:
            new = cluster.nodes[0]
            new.extra = ["--self-managed"]
            self.replace_binary(cluster, new, cairnd_from_environment(), needs_snapshot=False)
            run(cluster.leader(), "move-leader", new.name)
            if released_before("0.4.0"):
                Rpc(new.client).LeaseGrant(TTL=3600)
                # The slow clock would take four minutes.
                wait_for(lambda: new.metric("etcd_server_proposals_committed_total") > 110, "clock entries", 90)
            wait_for(lambda: "has not responded with --self-managed" in new.log_text(), "the reason for declaring no size", 90)
            if released_before("0.6.0"):  # Later releases found a cluster at version 6.
                self.assertEqual(new.metric("cairn_cluster_version"), 1)

    def test_only_the_command_ends_the_way_back(self):
        if not released_before("0.6.0"):
            return  # It supports the present cluster version. A skip would hide this file's other results.
        cluster = Cluster(RELEASED)
        self.addCleanup(cluster.close)
        first, old, third = cluster.nodes
        for node in (first, third, old):
            cluster.binary = RELEASED if node is old else cairnd_from_environment()
            node.start()
            if node is not first:
                cluster.wait_ready([first, node])
        wait_for(lambda: old.client in run(first, "member", "list"), "the publication")
        self.assertRegex(run(first, "cluster", "finish-upgrade", code=1), r"\(n2\) supports only version \d: upgrade it")
        wait_for(lambda: not any(map(may_raise_version, (first, third))), "the first leader to give up")
        self.replace_binary(cluster, old, cairnd_from_environment(), needs_snapshot=False)
        self.assertEqual(first.metric("cairn_cluster_version"), 1)
        self.assertEqual(run(old, "cluster", "finish-upgrade"), "The cluster version is 6\n")
        stop(old)
        cluster.binary = RELEASED
        self.assertRegex(old.start_refused()[1], "format 6|cluster version 6")
        cluster.binary = cairnd_from_environment()
        old.start()
        cluster.wait_ready()
        run(first, "check", "--cluster")

    def test_a_snapshot_in_etcds_format_goes_back_after_the_command(self):
        if released_before("0.5.0"):
            return  # The manual promises this way back from 0.5.0 on. A skip would hide this file's other results.
        with Cluster(cairnd_from_environment(), 1) as cluster:
            (node,) = cluster.nodes
            for command in ("cluster finish-upgrade", "quota set t/ --bytes=1MB", "user add ann:pw", "put k last"):
                run(node, *command.split())
            ctl(cluster, "snapshot", "save", cluster.directory / "now.db")
            with Cluster(RELEASED, 1, ["--self-managed", f"--restore-from={cluster.directory / 'now.db'}",
                                       "--found-before=2200-01-01T00:00:00Z"]) as restored:
                (old,) = restored.nodes
                self.assertEqual(run(old, "get", "k") + run(old, "user", "list"), "k\nlast\nann\n")
                self.assertIn("t/", run(old, "quota", "list"))

    def test_up_and_back(self):
        with Cluster(RELEASED, extra=["--snapshot-count=50", "--snapshot-catchup-entries=10"]) as cluster:
            with Writers(cluster.nodes, b"written/") as writers, Traveller(cluster, b"read-back/") as reader:
                for binary in (cairnd_from_environment(), RELEASED):
                    for node in cluster.nodes:
                        # For the first, every possible sender runs the other build.
                        self.replace_binary(cluster, node, binary, needs_snapshot=node is cluster.nodes[0])
                        writers.wait_for_more(300)
            self.assertEqual(reader.errors, [])
            wait_for_equal_hashes(cluster.nodes)
            for node in cluster.nodes:
                self.assertEqual(writers.lost(node), [])

    def stop_during_a_removal(self, cluster, node, key_count):
        """Returns the last revision. No release reports its progress, so the stopped store tells whether the delay fitted."""
        for _ in range(12):
            run(cluster.leader(), "move-leader", cluster.nodes[-1].name)  # A follower stops sooner.
            with Client(node) as client:
                for batch in range(600):
                    keys = [b"%04d" % ((batch * 128 + i) % key_count) for i in range(128)]
                    revision = client.put_many((key, filler(b"%s%d" % (key, batch), 100)) for key in keys)
                    if batch % 50 == 0:
                        Rpc(node.client).DeleteRange(key=b"%04d" % (batch * 5), range_end=b"%04d" % (batch * 5 + 20))
            Rpc(node.client).Compact(revision=revision - 5)
            time.sleep(self.stop_delay)
            node.signal(signal.SIGTERM)
            self.assertEqual(node.wait(), 0)
            done, versions = removal_progress(node)
            if 1000 < versions < 72_000:  # Of about 74,000.
                return revision
            self.stop_delay *= 0.4 if done == revision - 5 else 2
            node.start()
            cluster.wait_ready(seconds=90)
            Rpc(node.client).Compact(revision=revision, physical=True)
        self.fail("no stop fell within a removal")

    def test_a_removal_that_one_build_began_is_finished_by_the_other(self):
        if not released_before("0.6.0"):
            return  # Its clusters do not remove versions one by one. A skip would hide this file's other results.
        new = cairnd_from_environment()
        with Cluster(RELEASED, extra=["--auto-compaction-retention=0"]) as cluster:
            node = cluster.nodes[0]
            for number, binary in enumerate((new, RELEASED, new)):
                revision = self.stop_during_a_removal(cluster, node, key_count=3000 - 500 * number)
                cluster.binary = binary
                node.start()
                cluster.wait_ready(seconds=90)
                wait_for_equal_hashes(cluster.nodes)
                Rpc(node.client).Compact(revision=revision - 2, physical=True)
                wait_for_equal_hashes(cluster.nodes)
            with Client(node) as client:
                before = client.hash()
            for other in cluster.nodes[1:]:
                self.replace_binary(cluster, other, new, needs_snapshot=False)
            run(node, "cluster", "finish-upgrade")
            for each in cluster.nodes:
                wait_for(lambda: Rpc(each.client).Status().dbSize < 3 * MIB, f"the space on {each.name}")
                with Client(each) as client:
                    self.assertEqual(client.hash(), before)

    def assert_equal_hashes_beside_writes(self, *nodes):
        revision = min(json.loads(run(node, "get", "any", "-w", "json"))["header"]["revision"] for node in nodes)
        found = [json.loads(run(node, "endpoint", "hashkv", f"--rev={revision}", "-w", "json")) for node in nodes]
        self.assertEqual(len({each[0]["HashKV"]["hash"] for each in found}), 1, found)

    def test_self_managed_members_replace_themselves_beside_either_version(self):
        if released_before("0.4.0"):
            return  # A skip would hide this file's other results.

        def replace(node, binary, leader):
            run(cluster.leader(), "move-leader", leader.name)
            before = member_id(node)
            node.kill()
            shutil.rmtree(node.data)
            cluster.binary = binary
            node.start()
            wait_until_ready(node)
            self.assertNotEqual(member_id(node), before)
            self.assertEqual(resize(leader), ["n1", "n2", "n3"])
            writers.wait_for_more(100)

        with Cluster(RELEASED, extra=["--self-managed"]) as cluster:
            first, second, third = cluster.nodes
            resize(first)
            with Writers(cluster.nodes, b"written/") as writers:
                self.replace_binary(cluster, first, cairnd_from_environment(), needs_snapshot=False)
                replace(first, cairnd_from_environment(), leader=second)
                replace(third, RELEASED, leader=first)
                self.replace_binary(cluster, second, cairnd_from_environment(), needs_snapshot=False)
                replace(second, cairnd_from_environment(), leader=first)
                # The release drops the record of this removal, which must not count as divergence.
                run(cluster.leader(), "move-leader", first.name)
                run(first, "member", "remove", member_id(second))
                self.assert_equal_hashes_beside_writes(first, third)
                run(first, "check", "--cluster")
                run(first, "member", "add", second.name, "--peer-urls", second.peer_url)
                wait_until_ready(second)
                self.assertEqual(resize(first), ["n1", "n2", "n3"])
                self.replace_binary(cluster, third, cairnd_from_environment(), needs_snapshot=False)
                writers.wait_for_more(100)
            wait_for_equal_hashes(cluster.nodes)
            self.assertEqual(run(first, "alarm", "list"), "")
            for node in cluster.nodes:
                self.assertEqual(writers.lost(node), [])

    def test_a_self_managed_member_is_replaced_by_command_under_a_leader_of_either_version(self):
        if released_before("0.4.0"):
            return  # A skip would hide this file's other results.
        with Cluster(RELEASED, extra=["--self-managed"]) as cluster, ThreadPoolExecutor() as pool:
            old, new, replaced = cluster.nodes
            resize(old)
            self.replace_binary(cluster, new, cairnd_from_environment(), needs_snapshot=False)
            with Writers([old, new], b"written/") as writers:
                for leader, name in ((old, "n4"), (new, "n5")):
                    run(cluster.leader(), "move-leader", leader.name)
                    successor = cluster.new_node(name)
                    command = pool.submit(run, leader, "member", "replace", replaced.name, successor.peer_url, "--name", name)
                    wait_for(lambda: successor.peer_url in run(leader, "member", "list"), "the learner")
                    successor.join(",".join(f"{node.name}={node.peer_url}" for node in cluster.nodes))
                    command.result()
                    wait_until_ready(successor)
                    self.assertEqual(resize(leader), ["n1", "n2", name])
                    writers.wait_for_more(100)
                    replaced.kill()
                    cluster.nodes.remove(replaced)
                    replaced = successor
                    run(leader, "check", "--cluster")
            wait_for_equal_hashes(cluster.nodes)
            self.assertEqual(run(old, "alarm", "list"), "")
            for node in cluster.nodes:
                self.assertEqual(writers.lost(node), [])

    def test_the_release_starts_on_a_lineage_with_acknowledged_indexes(self):
        with Cluster(RELEASED) as cluster:
            for node in cluster.nodes:
                self.replace_binary(cluster, node, cairnd_from_environment(), needs_snapshot=False)
            run(cluster.leader(), "put", "k", "v")
            wait_for(lambda: all("acknowledged" in recorded_lineage(node) for node in cluster.nodes), "the records", 90)
            for binary in (RELEASED, cairnd_from_environment()):
                stop(*cluster.nodes)
                cluster.binary = binary
                for node in cluster.nodes:
                    node.start()
                cluster.wait_ready()
                for node in cluster.nodes:
                    self.assertEqual(run(node, "get", "k"), "k\nv\n")
                    self.assertNotRegex(node.log_text(), "split history|do not admit")

    def check_quotas_survive_the_upgrade(self, cluster):
        """For a release that has quotas already."""
        run(cluster.nodes[0], "quota", "set", "a/", "--bytes=1MB", "--keys=1")
        run(cluster.nodes[0], "put", "a/first", "value")
        for binary in (cairnd_from_environment(), RELEASED):
            for node in cluster.nodes:
                self.replace_binary(cluster, node, binary, needs_snapshot=False)
                self.assertIn("database space exceeded", run(node, "put", "a/second", "value", code=1))
                run(node, "put", "a/first", node.name)
                run(node, "check", "--cluster")
        for node in cluster.nodes:
            self.replace_binary(cluster, node, cairnd_from_environment(), needs_snapshot=False)
        run(node, "cluster", "finish-upgrade")
        # A release before 0.6.0 wrote the last version without its size in the index.
        self.assertEqual(quotas(node)["a/"]["live_bytes"], 64 + len("a/first" + node.name))
        run(node, "del", "a/first")
        self.assertEqual([quotas(each)["a/"]["live_bytes"] for each in cluster.nodes], [0] * 3)
        run(node, "check", "--cluster")

    def test_a_quota_needs_the_support_of_the_release(self):
        with Cluster(RELEASED) as cluster:
            if not released_before("0.5.0"):
                return self.check_quotas_survive_the_upgrade(cluster)
            node = cluster.nodes[0]
            self.replace_binary(cluster, node, cairnd_from_environment(), needs_snapshot=False)
            self.assertIn("upgrade it", run(node, "quota", "set", "a/", "--bytes=1", code=1))
            self.replace_binary(cluster, node, RELEASED, needs_snapshot=False)

    def test_doctor_names_each_release(self):
        def releases(node):
            done = run_program(CAIRNCTL, "doctor", "--endpoints", node.client, "-w", "json", code=None)
            return {member["name"]: member["release"] for member in json.loads(done.stdout or "{}").get("members", [])}

        with Cluster(RELEASED) as cluster:
            self.replace_binary(cluster, cluster.nodes[0], cairnd_from_environment(), needs_snapshot=False)
            expected = {"n1": VERSION, "n2": release_of(RELEASED), "n3": release_of(RELEASED)}
            for node in cluster.nodes[:2]:
                wait_for(lambda: releases(node) == expected, lambda: f"{expected}, but got {releases(node)}", seconds=60)

    def test_times_are_known_only_where_new_binaries_wrote_and_applied_them(self):
        with Cluster(RELEASED) as cluster:
            node, old = cluster.nodes[:2]
            has_times = old.metric("cairn_archive_enabled") is not None
            for binary in (cairnd_from_environment(), RELEASED, cairnd_from_environment()):
                self.replace_binary(cluster, node, binary, needs_snapshot=False)
                Rpc(old.client).Put(key=b"k")
                rpc = Rpc(node.client)
                lease = rpc.LeaseGrant(TTL=600).ID
                rpc.DeleteRange(key=b"k")
                rpc.Txn(success=[{"request_put": {"key": b"k", "lease": lease}}])
                rpc.LeaseRevoke(ID=lease)
            wait_for_equal_hashes(cluster.nodes)
            times = [change.unix_ms for change in rpc.Changes(key=b"k").changes]
            if has_times:
                return self.assertEqual([time > 0 for time in times], [True] * 12)
            self.assertEqual([int(time > 0) for time in times], [0, 1, 1, 1, 0, 0, 0, 0, 0, 1, 1, 1])
            self.assertIn("revisions 6 to 10 have no time", outcome(rpc.Resolve, unix_ms=times[3]))

    def check_users_survive_the_upgrade(self, cluster):
        """For a release that has users already."""
        enable(cluster.nodes[0]).Put(key=b"k")
        for binary in (cairnd_from_environment(), RELEASED):
            for node in cluster.nodes:
                self.replace_binary(cluster, node, binary, needs_snapshot=False)
                self.assertEqual(outcome(Rpc(node.client).Range, key=b"k"), NO_USER)
                self.assertEqual(login(node, "root").Range(key=b"k").count, 1)

    def test_users_wait_for_the_last_member(self):
        with Cluster(RELEASED) as cluster:
            first = cluster.nodes[0]
            if first.metric("cairn_cluster_version") is not None:
                return self.check_users_survive_the_upgrade(cluster)
            for node in cluster.nodes:
                if node is not first:
                    self.assertIn("supports only version 1: upgrade it", outcome(Rpc(first.client).UserAdd, name="early"))
                self.replace_binary(cluster, node, cairnd_from_environment(), needs_snapshot=False)
            enable(first).Put(key=b"k")
            first.signal(signal.SIGTERM)
            first.wait()
            cluster.binary = RELEASED  # It would serve the data without authentication.
            self.assertIn("the store has format 5", first.start_refused()[1])
            cluster.binary = cairnd_from_environment()
            first.start()
            cluster.wait_ready()
            self.assertEqual(outcome(Rpc(first.client).Range, key=b"k"), NO_USER)
            self.assertEqual(login(first, "root").Range(key=b"k").count, 1)


@unittest.skipUnless(RELEASED, "RELEASED_CAIRND is not set")
class ThinLinkUpgradeTest(unittest.TestCase):
    """cairn-torture replaces the binaries over lines of 5 Mbit/s with a round trip of 80 ms, and checks the history."""

    def test_up_and_back(self):
        before, after = RELEASED, cairnd_from_environment()
        if released_before(RELEASES[-1][0]):
            return  # A skip would hide this file's other results.
        folder = pathlib.Path(tempfile.mkdtemp(prefix="cairn-it-"))
        # A fault that has begun runs to its end, so one second gives one pass up and one back.
        done = subprocess.run([TORTURE, "run", "--server", before, "--upgrade-to", after,
                               "--nemesis=upgrade", "--time=1s", "--line=delay_ms=20,rate=625000,loss=0.0005", "--min-rate=1",
                               "--fixed-sizes", "--server-flags=--snapshot-count=50 --snapshot-catchup-entries=200",
                               "--clients=1", "--max-rate=50", "--out", folder], stdout=subprocess.PIPE,
                              text=True, timeout=800)
        self.assertEqual(done.returncode, 0, done.stdout)
        logs = [(folder / "logs" / f"n{i}.log").read_text() for i in (1, 2, 3)]
        for log in logs:
            self.assertEqual(re.findall(r"cairnd starts version=(\S+)", log), [*map(release_of, (before, after, before))], folder)
        for after_start in logs[0].split("cairnd starts")[2:]:
            self.assertIn("a snapshot has replaced the state", after_start)
        shutil.rmtree(folder)  # After a failure, the history and the logs stay.


@unittest.skipUnless(RELEASED, "RELEASED_CAIRND is not set")
class MixedUsageTest(UsageCase):
    def test_older_members(self):
        *_, third = self.start(Cluster(RELEASED))
        has_usage = third.metric("cairn_archive_enabled") is not None
        third.kill()
        self.cluster.binary = cairnd_from_environment()
        third.start()
        self.cluster.wait_ready()
        top = self.top_with(lambda: Rpc(third.client).Put(key=b"k"), prefixes=["k"])
        if has_usage:
            return self.assertEqual(top["missing"], [])
        self.assertCountEqual(top["missing"], [{"name": name, "error": "it runs an older release"} for name in ("n1", "n2")])
        self.assertIn("older cairnd", self.ctl("du", ok=False))


@unittest.skipUnless(RELEASED, "RELEASED_CAIRND is not set")
class MixedLostMajorityTest(LostMajorityCase):
    def test_empty_members_beside_a_survivor_of_the_release(self):
        survivor, *lost = self.start_with_data(Cluster(RELEASED))
        wipe(*lost)
        self.cluster.binary = cairnd_from_environment()
        if released_before("0.4.0"):  # Its members cannot tell the empty ones that they had data.
            start_listening(*lost)
            self.assert_found_nothing(*lost)
        else:
            for node in lost:
                self.assert_refuses(node)

        stop(survivor)
        wipe(*lost)
        start_listening(*lost)
        self.cluster.wait_ready(lost)
        self.assert_split(survivor, lost, [b"first"], [])


@unittest.skipUnless(RELEASED and ETCD, "RELEASED_CAIRND is not set, or etcd is missing")
class TakeoverUpgradeTest(unittest.TestCase):
    def test_a_takeover_goes_on(self):
        if "--follow-etcd" not in run_program(RELEASED, "--help").stdout:
            return  # A skip would hide this file's other results.
        etcd = self.enterContext(Cluster(ETCD, 1))
        old = Rpc(etcd.nodes[0].client)
        lease = old.LeaseGrant(TTL=600).ID
        old.Put(key=b"leased", lease=lease)
        self.cluster = cluster = self.enterContext(Cluster(RELEASED, extra=follow_flags(etcd)))
        cluster.binary = cairnd_from_environment()
        with Writers(cluster.nodes, b"w/") as writers:
            for node in cluster.nodes:
                node.signal(signal.SIGTERM)
                self.assertEqual(node.wait(), 0)
                node.start()
                cluster.wait_ready()
                writers.wait_for_more(50)
            cut_over(cluster)
            writers.wait_for_more(50)
        new = Rpc(cluster.nodes[0].client)
        stored = {kv.mod_revision: kv.key for kv in new.Range(key=b"w/", range_end=b"w0", keys_only=True).kvs}
        self.assertLessEqual(writers.acknowledged.items(), stored.items())
        self.assertEqual(list(new.LeaseTimeToLive(ID=lease, keys=True).keys), [b"leased"])
        self.assertEqual(outcome(old.Put, key=b"late"), FENCED)
        ctl(cluster, "check", "--cluster", program=CAIRNCTL)


@unittest.skipUnless(RELEASED, "RELEASED_CAIRND is not set")
class ArchiveUpgradeTest(ArchiveCase):
    def test_leaders_of_both_versions_continue_one_history(self):
        if "--archive" not in run_program(RELEASED, "--help").stdout:
            return  # A skip would hide this file's other results.
        cluster, states = self.members(3), {}
        cluster.extra.append("--backup-interval=1s")
        old, _, new = cluster.nodes
        cluster.binary = RELEASED
        self.start(cluster, cluster.nodes[:2])
        self.archived()
        cluster.binary = cairnd_from_environment()
        self.start(cluster, [new])
        for leader in (old, new, old, new):
            self.run_ctl("--endpoints", cluster.endpoints, "move-leader", f"{read_all(leader).header.member_id:x}")
            self.at(leader, f"put k {len(states)}")
            states[now()] = read_all(leader).kvs
            [history] = self.archived()
            self.assertEqual(history["gaps"], [])
        self.run_ctl("archive", "verify", self.flag)
        for moment, state in states.items():
            [node] = self.members(1).nodes
            self.restore(node, "--to", moment, "--archive-history", history["id"])
            self.start(node.cluster)
            self.assertEqual(read_all(node).kvs, state)
            node.kill()


if __name__ == "__main__":
    suite.main()
