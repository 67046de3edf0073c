"""A rolling upgrade from the last release and back, under checked load, with snapshots sent both ways.

RELEASED_CAIRND names the released build; `.ci/with last-release` makes it.
"""
# ctest: TIER release SECONDS 200 NEEDS last-release

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from feature.recovery.archive_test import ArchiveCase, now, read_all
from harness import suite
from harness.checkout import VERSION, release_of
from harness.client import Client, Traveller, Writers, filler, wait_for_equal_hashes
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.migration import CAIRNCTL, ETCD, ctl
from harness.programs import run_program
from harness.replace_etcd import FENCED, cut_over, follow_flags
from harness.rpc import Rpc, outcome
from harness.self_managed import member_id, resize, run, wait_until_ready
from harness.users import NO_USER, enable, login, password
from membership.lost_majority_test import LostMajorityCase, start_listening, stop, wipe
from store.snapshot_test import INSTALLED, MIB, MISSED
from torture.torture_test import TORTURE

RELEASED = os.environ.get("RELEASED_CAIRND")


@unittest.skipUnless(RELEASED, "RELEASED_CAIRND is not set")
class UpgradeTest(unittest.TestCase):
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

    def test_beside_a_member_without_the_flag_no_size_is_declared(self):
        with Cluster(RELEASED) as cluster:
            new = cluster.nodes[0]
            new.extra = ["--self-managed"]
            self.replace_binary(cluster, new, cairnd_from_environment(), needs_snapshot=False)
            run(cluster.leader(), "move-leader", new.name)
            wait_for(lambda: "has not responded with --self-managed" in new.log_text(), "the reason for declaring no size", 90)

    def test_a_snapshot_in_etcds_format_goes_back(self):
        with Cluster(cairnd_from_environment(), 1) as cluster:
            (node,) = cluster.nodes
            for command in ("quota set t/ --bytes=1MB", "user add ann:pw", "put k last"):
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

    def assert_equal_hashes_beside_writes(self, *nodes):
        revision = min(json.loads(run(node, "get", "any", "-w", "json"))["header"]["revision"] for node in nodes)
        found = [json.loads(run(node, "endpoint", "hashkv", f"--rev={revision}", "-w", "json")) for node in nodes]
        self.assertEqual(len({each[0]["HashKV"]["hash"] for each in found}), 1, found)

    def test_self_managed_members_replace_themselves_beside_either_version(self):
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

    def test_quotas_and_users_survive(self):
        with Cluster(RELEASED) as cluster:
            run(cluster.nodes[0], "quota", "set", "a/", "--bytes=1MB", "--keys=1")
            enable(cluster.nodes[0]).Put(key=b"a/first")
            for binary in (cairnd_from_environment(), RELEASED):
                for node in cluster.nodes:
                    self.replace_binary(cluster, node, binary, needs_snapshot=False)
                    self.assertEqual(outcome(Rpc(node.client).Range, key=b"a/first"), NO_USER)
                    root = login(node, "root")
                    self.assertIn("database space exceeded", outcome(root.Put, key=b"a/second"))
                    root.Put(key=b"a/first", value=node.name.encode())
                    run(node, "check", "--cluster", f"--user=root:{password('root')}")

    def test_a_logout_is_confirmed_beside_members_of_the_release(self):
        with Cluster(RELEASED) as cluster:
            enable(cluster.nodes[0])
            for node in cluster.nodes:
                self.replace_binary(cluster, node, cairnd_from_environment(), needs_snapshot=False)
                wait_for(lambda: node.metric("cairn_failure_tolerance") == 1, "streams to both peers")
                self.assertTrue(login(node, "root").Logout().ended)

    def test_doctor_names_each_release(self):
        def releases(node):
            done = run_program(CAIRNCTL, "doctor", "--endpoints", node.client, "-w", "json", code=None)
            return {member["name"]: member["release"] for member in json.loads(done.stdout or "{}").get("members", [])}

        with Cluster(RELEASED) as cluster:
            self.replace_binary(cluster, cluster.nodes[0], cairnd_from_environment(), needs_snapshot=False)
            expected = {"n1": VERSION, "n2": release_of(RELEASED), "n3": release_of(RELEASED)}
            for node in cluster.nodes[:2]:
                wait_for(lambda: releases(node) == expected, lambda: f"{expected}, but got {releases(node)}", seconds=60)


@unittest.skipUnless(RELEASED, "RELEASED_CAIRND is not set")
class ThinLinkUpgradeTest(unittest.TestCase):
    """cairn-torture replaces the binaries over lines of 5 Mbit/s with a round trip of 80 ms, and checks the history."""

    def test_up_and_back(self):
        before, after = RELEASED, cairnd_from_environment()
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
class MixedLostMajorityTest(LostMajorityCase):
    def test_empty_members_beside_a_survivor_of_the_release(self):
        survivor, *lost = self.start_with_data(Cluster(RELEASED))
        wipe(*lost)
        self.cluster.binary = cairnd_from_environment()
        for node in lost:
            self.assert_refuses(node)

        stop(survivor)
        wipe(*lost)
        start_listening(*lost)
        self.cluster.wait_ready(lost)
        self.assert_stopped_by(survivor, *lost)


@unittest.skipUnless(RELEASED and ETCD, "RELEASED_CAIRND is not set, or etcd is missing")
class TakeoverUpgradeTest(unittest.TestCase):
    def test_a_takeover_goes_on(self):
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
