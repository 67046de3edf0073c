"""A data directory and a backup that a released build wrote open whole.

To record a release: `released_data_test.py record DIRECTORY-OF-ITS-PROGRAMS released/COMMIT.tar.xz`.
Further arguments are flags for its cairnd, as for `released/COMMIT-self-managed.tar.xz`. With `--quota-metrics`, as for
`released/COMMIT-quotas.tar.xz`, it also sets quotas and saves a snapshot with etcdctl.
"""
# ctest: TIER ci SECONDS 40

import json
import os
import pathlib
import shutil
import signal
import sys
import tarfile
import unittest

from harness import suite
from harness.checkout import RELEASED_DATA, ROOT
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.programs import run

RELEASES = sorted(RELEASED_DATA.glob("*.tar.xz"))


def ctl(node, *arguments):
    program = pathlib.Path(node.cluster.binary).with_name("cairnctl")
    return run(program, "--endpoints", node.client, *arguments, timeout=60)


def quotas(node, *fields):
    def counted():
        report = json.loads(ctl(node, "quota", "list", "-w", "json"))
        return not any(each["counting"] for each in report["quotas"]) and report
    return {each["prefix"]: [each[field] for field in fields] for each in wait_for(counted, "the recount")["quotas"]}


def current_state(node):
    state = {"keys": json.loads(ctl(node, "get", "", "--prefix", "-w", "json"))["kvs"], "leases": ctl(node, "lease", "list")}
    if limits := quotas(node, "limit_bytes", "limit_keys", "keys"):
        state["quotas"] = limits
    return state


def history(node):
    digest = json.loads(ctl(node, "endpoint", "hashkv", "-w", "json"))[0]["HashKV"]
    return [digest["hash"], digest["compact_revision"], digest["header"]["revision"],
            json.loads(ctl(node, "get", "", "--prefix", "--rev=25", "-w", "json"))["kvs"]]


def start_second_member(cluster):
    second = cluster.new_node("n2")
    second.peer = "127.0.5.2:11380"  # A removal names the peer URL, so it must be the same in every run.
    second.join(f"{cluster.founders},n2={second.peer_url}")
    return second


def add_and_remove_a_member(cluster):
    node, second = cluster.nodes[0], start_second_member(cluster)
    ctl(node, "cluster", "resize", "2", "--wait")
    cluster.wait_ready()
    ctl(node, "member", "remove", second.name)
    cluster.nodes.pop().kill()


def record(programs, archive, *flags):
    with Cluster(os.path.join(programs, "cairnd"), 1, extra=flags) as cluster:
        node = cluster.nodes[0]
        expected, backups = {}, ["backup"]
        if "--self-managed" in flags:
            wait_for(lambda: node.metric("cairn_membership_declared_size") == 1, "the declared size")
            add_and_remove_a_member(cluster)
            expected["has_removed_member"] = True
        if "--quota-metrics" in flags:
            ctl(node, "quota", "set", "key", "--bytes=1MB", "--keys=15")
            ctl(node, "quota", "set", "removed", "--bytes=1")
        for i in range(40):
            ctl(node, "put", f"key{i % 15}", f"value{i}")
        ctl(node, "put", "leased", "value", "--lease", ctl(node, "lease", "grant", "1000000").split()[1])
        ctl(node, "del", "key3")
        ctl(node, "compaction", "--physical", "20")
        node.signal(signal.SIGTERM)
        node.wait()
        node.start()
        cluster.wait_ready()
        ctl(node, "snapshot", "save", cluster.directory / "backup")
        expected["backup"] = current_state(node)
        if "--quota-metrics" in flags:
            backups.append("backup-by-etcdctl")
            run("etcdctl", "--endpoints", node.client, "snapshot", "save", cluster.directory / backups[-1])
            ctl(node, "quota", "remove", "removed")
            ctl(node, "quota", "set", "only-in-the-log", "--bytes=1MB")
        ctl(node, "put", "only-in-the-log", "value")
        expected.update(directory=current_state(node), history=history(node), quota_bytes=quotas(node, "bytes"))
        node.kill()
        (cluster.directory / "expected.json").write_text(json.dumps(expected))
        with tarfile.open(archive, "w:xz") as tar:
            for name in (node.name, *backups, "expected.json"):
                tar.add(cluster.directory / name, name, filter=lambda entry: None if "/LOG" in entry.name else entry)


class ReleasedDataTest(unittest.TestCase):
    def test_every_release_is_recorded(self):
        commits = (ROOT / ".ci/releases").read_text().split()
        self.assertLessEqual({f"{commit[:7]}.tar.xz" for commit in commits}, {archive.name for archive in RELEASES})

    def unpacked(self, pattern="*"):
        archives = [archive for archive in RELEASES if archive.match(f"{pattern}.tar.xz")]
        self.assertTrue(archives)
        for archive in archives:
            cluster = Cluster(cairnd_from_environment(), 1)
            self.addCleanup(cluster.close)
            with tarfile.open(archive) as tar:
                tar.extractall(cluster.directory)
            cluster.nodes[0].joins = cluster.founders  # The ports differ from those it was made with.
            yield cluster, cluster.nodes[0], json.loads((cluster.directory / "expected.json").read_text())

    def test_a_data_directory_opens_with_its_history_and_log(self):
        for cluster, node, expected in self.unpacked():
            with cluster:
                self.assertEqual(current_state(node), expected["directory"])
                self.assertEqual(history(node), expected["history"])
                self.assertEqual(quotas(node, "bytes"), expected.get("quota_bytes", {}))
                self.assertEqual(ctl(node, "put", "new", "value"), "OK\n")

    def test_a_removed_member_stays_out(self):
        for cluster, _, expected in self.unpacked("*-self-managed"):
            if expected.get("has_removed_member"):
                cluster.extra = ["--self-managed"]
                with cluster:
                    second = start_second_member(cluster)
                    wait_for(lambda: "an operator has removed it" in second.log_text(), "the rejection")

    def test_a_directory_that_was_marked_as_a_copy_starts_only_once_the_operator_decides(self):
        """Release 0.5.0 wrote the file when it ran on a copy of the recorded directory, beside the original."""
        for forces in (False, True):
            [(cluster, node, expected)] = self.unpacked("d90cad2")
            shutil.copy(RELEASES[0].with_name("d90cad2-copy"), node.data / "copy")
            code, log = node.start_refused()
            self.assertEqual(code, 1)
            self.assertRegex(log, "is not the current data directory of .* runs at http://127.0.0.1:39247")
            if forces:
                node.extra = ["--force-new-cluster"]
            else:
                (node.data / "copy").unlink()
            with cluster:
                self.assertEqual(current_state(node), expected["directory"])

    def check_restores(self, backup, releases):
        for cluster, node, expected in self.unpacked(releases):
            node.data = cluster.directory / "restored"
            ctl(node, "snapshot", "restore", cluster.directory / backup, "--data-dir", node.data)
            with cluster:
                self.assertEqual(current_state(node), expected["backup"])

    def test_a_backup_is_restored(self):
        self.check_restores("backup", "*")

    def test_quotas_are_restored_from_a_snapshot_in_etcds_format(self):
        self.check_restores("backup-by-etcdctl", "*-quotas")


if __name__ == "__main__":
    if sys.argv[1:2] == ["record"]:
        record(*sys.argv[2:])
    else:
        suite.main()
