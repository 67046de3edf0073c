"""Faults beyond a minority: all members crash, or a majority starts on empty or older disks."""
# ctest: TIER ci SECONDS 180

import os
import shutil
import signal

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for, wait_for_log
from harness.ctl import CAIRNCTL, ctl
from harness.doctor import DoctorCase
from harness.programs import run_program
from harness.rpc import Rpc, outcome


def local_keys(node):
    return [kv.key for kv in Rpc(node.client).Range(key=b"\0", range_end=b"\0", serializable=True).kvs]


def start_listening(*nodes):
    for node in nodes:
        node.start()
    for node in nodes:
        wait_for(lambda n=node: n.metric("etcd_server_has_leader") is not None, f"{node.name} to listen")


def stop(*nodes):
    for node in nodes:
        node.process.terminate()
    for node in nodes:
        node.wait()


def wipe(*nodes):
    for node in nodes:
        if node.process:
            node.kill()
        shutil.rmtree(node.data)


def warnings_of(node, *arguments):
    return run_program(CAIRNCTL, "--endpoints", node.client, *arguments).stderr


class LostMajorityCase(DoctorCase):
    def put(self, node, key):
        """Returns once the member's log has recorded the commit, with the batch of a later entry."""
        ctl(node.client, "--command-timeout=30s", "put", key, "value")
        applied = Rpc(node.client).Status().raftAppliedIndex
        syncs = node.metric("etcd_disk_wal_fsync_duration_seconds_count")

        def recorded():
            ctl(node.client, "--command-timeout=30s", "del", "absent")
            return node.metric("etcd_disk_wal_fsync_duration_seconds_count") >= syncs + 2
        wait_for(recorded, f"two log writes after entry {applied}")

    def start_with_data(self, cluster=None):
        nodes = self.start(cluster)
        wait_for(lambda: all(member.name for member in Rpc(nodes[0].client).MemberList().members), "the members' names")
        self.put(nodes[0], "first")
        return nodes

    def assert_refuses(self, node):
        code, log = node.start_refused()
        self.assertEqual(code, 1, log)
        self.assertIn("lost its data", log)

    def assert_found_nothing(self, *nodes):
        for node in nodes:
            wait_for_log(node, "will not found a cluster")
            self.assertEqual(Rpc(node.client).Status().raftIndex, 0)

    def assert_stopped_by(self, survivor, *empty):
        start_listening(survivor)
        for node in empty:
            self.assertEqual(node.wait(), 1, node.log_text())
            self.assertIn("has founded another beside it", node.log_text())
        self.assertEqual(local_keys(survivor), [b"first"])

    def assert_split(self, survivor, others, first_keys, second_keys):
        start_listening(survivor)
        for node in (survivor, *others):
            wait_for(lambda n=node: n.metric("cairn_split_history") == 1, f"{node.name} to report the split")
            wait_for_log(node, "split history")
        for node in (survivor, others[0]):
            finding, = self.expect(node, ["split-history"])
            self.assertIn("Split history", finding["advice"])
        self.put(others[0], "third")
        self.assertEqual(local_keys(survivor), first_keys)
        self.assertEqual(local_keys(others[0]), [*second_keys, b"third"])


class CrashTest(LostMajorityCase):
    def test_the_last_survivor_has_what_it_applied_and_gives_a_snapshot_only_on_request(self):
        survivor, *_ = nodes = self.start_with_data()
        backup = self.cluster.directory / "backup"
        self.assertEqual(warnings_of(survivor, "snapshot", "save", backup), "")
        confirmed = backup.read_bytes()
        self.put(survivor, "second")
        for node in nodes:
            node.kill()
        self.assertRegex(ctl("unix://none", "check", "--data-dir", survivor.data), rb"the log ends with entry \d+ of term")
        start_listening(survivor)
        self.assertEqual(local_keys(survivor), [b"first", b"second"])
        finding, _ = self.expect(survivor, ["no-quorum", "member-unreachable"])
        self.assertIn("n1 has the most complete log", finding["evidence"])
        restored = self.cluster.directory / "restored"
        for program in filter(None, (CAIRNCTL, shutil.which("etcdctl"))):
            rejected = run_program(program, "--endpoints", survivor.client, "snapshot", "save", backup, code=None, timeout=60)
            self.assertNotEqual(rejected.returncode, 0, program)
            self.assertIn("--consistency s", rejected.stderr)
            self.assertTrue(backup.read_bytes() == confirmed)
        for command in (["save", "--consistency=s"], ["status"], ["restore", "--data-dir", restored],
                        ["export", "--output", f"{backup}.db"]):
            self.assertIn("may lack acknowledged writes after revision 3", warnings_of(survivor, "snapshot", *command, backup))
        survivor.kill()
        survivor.data = restored
        start_listening(survivor)
        self.assertEqual(local_keys(survivor), [b"first", b"second"])

    def test_a_survivor_that_has_kept_running_gives_etcds_clients_a_snapshot(self):
        survivor, *lost = self.start_with_data()
        for node in lost:
            node.kill()
        backup, restored = self.cluster.directory / "backup", self.cluster.directory / "restored"
        run_program("etcdctl", "--endpoints", survivor.client, "snapshot", "save", backup, timeout=60)
        wait_for_log(survivor, "may lack acknowledged writes")
        self.assertIn(b"--consistency s", ctl(survivor.client, "snapshot", "save", f"{backup}.2", code=1))
        survivor.kill()
        run_program(CAIRNCTL, "snapshot", "restore", backup, "--data-dir", restored)
        survivor.data = restored
        start_listening(survivor)
        self.assertEqual(local_keys(survivor), [b"first"])

    def test_a_restore_of_a_copied_placeholder_names_the_cause(self):
        self.cluster = Cluster(cairnd_from_environment(), nodes=1)
        etcd = self.cluster.directory / "etcd"
        etcd.symlink_to(os.path.abspath(self.cluster.binary))
        self.cluster.binary = etcd
        node, = self.start_with_data(self.cluster)
        copy = shutil.copy(node.data / "member/snap/db", self.cluster.directory / "copy.db")
        for command in (["status"], ["restore", "--skip-hash-check", "--data-dir", self.cluster.directory / "restored"]):
            self.assertIn(b"a placeholder that holds no data", ctl("unix://none", "snapshot", *command, copy, code=1))

    def test_an_idle_log_records_the_last_commit(self):
        node, *_ = self.start_with_data()

        def recorded():
            record = (node.data / "log/metadata").read_bytes()[4608:]
            return int.from_bytes(record[16:24], "little") == Rpc(node.client).Status().raftIndex
        wait_for(recorded, "the commit record")


class EmptyDisksTest(LostMajorityCase):
    def test_two_empty_members_refuse_also_once_the_survivor_is_down(self):
        survivor, *lost = self.start_with_data()
        wipe(*lost)
        for node in lost:
            self.assert_refuses(node)
        finding, _ = self.expect(survivor, ["no-quorum", "data-lost"])
        self.assertIn("Recover from lost quorum", finding["advice"])
        stop(survivor)
        start_listening(*lost)
        self.assert_found_nothing(*lost)
        self.assertIn("etcdserver:", outcome(Rpc(lost[0].client).Range, key=b"first", serializable=True))
        self.assertIn(b"no leader", ctl(lost[0].client, "du", code=1))
        self.assertIn(b"has not yet received",
                      ctl(lost[0].client, "snapshot", "save", "--consistency=s", self.cluster.directory / "backup", code=1))
        stop(*lost)
        lost[1].extra = survivor.extra = ["--force-new-cluster"]
        self.assertIn("this member is empty", lost[1].start_refused()[1])

        start_listening(survivor)
        self.assertEqual(local_keys(survivor), [b"first"])
        wipe(lost[0])
        self.assert_refuses(lost[0])  # Although the survivor's cluster ID has changed.

    def test_members_that_are_all_emptied_in_turn_found_a_cluster(self):
        last, *lost = self.start_with_data()
        met = (lost[0].data / "peers").read_bytes()
        wipe(*lost)
        for node in lost:
            self.assert_refuses(node)
        (lost[0].data / "peers").write_bytes(met)  # As when a handshake comes before the refusal.
        wipe(last)
        for node in self.cluster.nodes:
            node.start()
        self.cluster.wait_ready()
        self.assertEqual(local_keys(last), [])

    def test_a_member_that_remembers_the_emptied_cluster_follows_the_first_leader_of_the_new_one(self):
        follower, late, leader = nodes = self.start_with_data()
        wipe(late)
        self.assert_refuses(late)
        wipe(follower, leader)
        # With these timeouts the streams outlast the pause, so the first append arrives before the survey's responses.
        late.extra = leader.extra = ["--election-timeout=20000"]
        follower.extra = ["--election-timeout=50000"]
        logged = len(leader.log_text())
        start_listening(late, leader)
        wait_for(lambda: "connected to member" in leader.log_text()[logged:], "the stream")
        late.signal(signal.SIGSTOP)
        follower.start()
        wait_for(lambda: leader.metric("etcd_server_has_leader") == 1, "the election", 120)
        late.signal(signal.SIGCONT)
        self.cluster.wait_ready()
        for node in nodes:
            self.assertNotIn("split history", node.log_text())

    def test_an_empty_majority_stops_for_good_when_the_survivor_returns(self):
        survivor, *lost = self.start_with_data()
        for _ in range(15):
            self.put(survivor, "first")
        stop(survivor)
        wipe(*lost)
        for _ in range(2):  # A restart does not make it an established cluster.
            start_listening(*lost)
            self.cluster.wait_ready(lost)
            stop(*lost)
        start_listening(*lost)
        self.assert_stopped_by(survivor, *lost)
        stop(survivor)
        self.assertIn("has founded another beside it", lost[0].start_refused()[1])

    def test_a_stray_founder_does_not_stop_a_cluster_that_was_restarted_as_existing(self):
        stray, *kept = self.start_with_data()
        for _ in range(15):
            self.put(stray, "first")
        stop(stray)
        wipe(*kept)
        start_listening(*kept)
        self.cluster.wait_ready(kept)
        # A member serves a read once it is published. Before that it gives way to the stray, as a restored member must.
        for node in kept:
            ctl(node.client, "--command-timeout=30s", "get", "first")
        stop(*kept)
        for node in kept:
            node.joins = self.cluster.founders
        start_listening(*kept, stray)
        for node in kept:
            wait_for_log(node, "split history")
        self.put(kept[0], "second")
        self.assertEqual([node.process.poll() for node in kept], [None, None])

    def test_a_founder_that_ran_only_in_an_empty_cluster_does_not_stop_the_original(self):
        self.cluster = Cluster(cairnd_from_environment())
        self.addCleanup(self.cluster.close)
        *originals, late = self.cluster.nodes
        start_listening(*originals)
        self.cluster.wait_ready(originals)
        for _ in range(15):
            self.put(originals[0], "first")
        stop(*originals)
        for node in originals:
            node.data.rename(f"{node.data}.volume")
        start_listening(*self.cluster.nodes)
        self.cluster.wait_ready()
        wipe(*originals)
        for node in originals:
            os.rename(f"{node.data}.volume", node.data)
        start_listening(*originals)
        for node in originals:
            wait_for_log(node, "split history")
        self.put(originals[0], "second")
        self.assertEqual([node.process.poll() for node in originals], [None, None])

    def test_a_cluster_that_all_founders_began_anew_stops_only_just_after_that(self):
        survivor, *lost = nodes = self.start_with_data()
        stop(*nodes)
        original = survivor.data
        survivor.data = self.cluster.directory / "unmounted"
        for restarted in (False, True):
            wipe(*lost)
            shutil.rmtree(self.cluster.directory / "unmounted", ignore_errors=True)
            survivor.data = self.cluster.directory / "unmounted"
            start_listening(*nodes)
            self.cluster.wait_ready()
            stop(survivor)
            survivor.data = original
            if not restarted:
                self.assert_stopped_by(survivor, *lost)
                stop(survivor)
                continue
            stop(*lost)
            start_listening(*lost)
            self.cluster.wait_ready(lost)
            self.assert_split(survivor, lost, [b"first"], [])

    def test_an_empty_majority_stops_beside_a_restored_member(self):
        survivor, *lost = nodes = self.start_with_data()
        backup = self.cluster.directory / "backup"
        ctl(survivor.client, "snapshot", "save", backup)
        wipe(*nodes)
        ctl("unix://none", "snapshot", "restore", backup, "--data-dir", survivor.data, "--name", survivor.name,
            "--initial-cluster", self.cluster.founders, "--initial-cluster-token=integration",
            "--initial-advertise-peer-urls", survivor.peer_url)
        start_listening(*lost)
        self.cluster.wait_ready(lost)
        etcd = self.cluster.directory / "etcd"
        etcd.symlink_to(os.path.abspath(self.cluster.binary))
        self.cluster.binary = etcd
        self.assert_stopped_by(survivor, *lost)
        for node in lost:  # The operator keeps the empty cluster.
            (node.data / "copy").unlink()
        start_listening(*lost)
        stop(survivor)
        self.cluster.wait_ready(lost)
        self.assert_split(survivor, lost, [b"first"], [])
        wait_for_log(survivor, "no peer accepts this member")
        self.assertNotIn("cluster ID mismatch", survivor.log_text(), "start scripts would delete the data")

    def test_a_split_from_a_forced_cluster_is_reported(self):
        survivor, *lost = self.start_with_data()
        stop(survivor)
        wipe(*lost)
        survivor.extra = ["--force-new-cluster"]
        survivor.start()
        self.cluster.wait_ready([survivor])
        ctl(survivor.client, "member", "add", "successor", "--peer-urls", lost[0].peer_url)
        stop(survivor)
        survivor.extra = []
        start_listening(*lost)
        self.cluster.wait_ready(lost)
        self.assert_split(survivor, lost, [b"first"], [])

    def test_a_founder_that_never_met_the_survivor_does_not_mix_the_histories(self):
        self.cluster = Cluster(cairnd_from_environment())
        self.addCleanup(self.cluster.close)
        survivor, lost, late = self.cluster.nodes
        start_listening(survivor, lost)
        self.cluster.wait_ready([survivor, lost])
        self.put(survivor, "first")
        stop(survivor)
        wipe(lost)
        start_listening(lost, late)
        self.cluster.wait_ready([lost, late])
        self.put(lost, "second")
        self.assert_stopped_by(survivor, lost)
        wait_for(lambda: late.metric("cairn_split_history") == 1, "the split")
        self.assertEqual(local_keys(late), [b"second"])

        # Neither its removal there nor damage makes the survivor give up its data.
        removed = f"{Rpc(survivor.client).Status().header.member_id:x}"
        stop(survivor)
        (lost.data / "copy").unlink()
        start_listening(lost)
        self.cluster.wait_ready([lost, late])
        ctl(lost.client, "member", "remove", removed)
        start_listening(survivor)
        wait_for_log(survivor, "split history")
        wait_for(lambda: late.metric("cairn_split_history") == 0, "the alert to end on the chosen side")
        stop(survivor)
        max(survivor.data.glob("log/*.log")).unlink()
        seen = len(survivor.log_text())
        survivor.start()
        wait_for(lambda: "the repair is waiting" in survivor.log_text()[seen:] and "split history" in survivor.log_text()[seen:],
                 survivor.log_text)


class OlderCopiesTest(LostMajorityCase):
    def roll_back_a_majority(self):
        survivor, *old = nodes = self.start_with_data()
        stop(*nodes)
        for node in old:
            shutil.copytree(node.data, f"{node.data}.copy", ignore=shutil.ignore_patterns("reserve", "spare-*"))
        start_listening(*nodes)
        self.cluster.wait_ready()
        self.put(survivor, "newer")
        wipe(*old)
        survivor.kill()
        for node in old:
            shutil.move(f"{node.data}.copy", node.data)
        return survivor, old

    def test_they_elect_only_the_survivor_once_they_have_met_it(self):
        survivor, old = self.roll_back_a_majority()
        survivor.extra = ["--election-timeout=50000"]  # It does not campaign.
        start_listening(survivor)
        for node in old:
            node.start()
            wait_for_log(node, "lacks committed entries")
        survivor.kill()
        finding, _ = self.expect(old[0], ["no-quorum", "member-unreachable"])
        self.assertIn("older copies", finding["advice"])
        survivor.extra = []
        survivor.start()
        self.cluster.wait_ready()
        for node in old:
            self.assertEqual(local_keys(node), [b"first", b"newer"])

    def test_a_survivor_that_returns_later_keeps_its_history(self):
        survivor, old = self.roll_back_a_majority()
        start_listening(*old)
        self.cluster.wait_ready(old)
        self.put(old[0], "second")
        self.assert_split(survivor, old, [b"first", b"newer"], [b"first", b"second"])


if __name__ == "__main__":
    suite.main()
