"""The flags with which members set up their cluster: root's password, a restore, a deadline and a larger size."""
# ctest: TIER ci SECONDS 70

import concurrent.futures
import json
import os
import pathlib
import shutil
import signal
import unittest.mock

from feature.recovery.archive_test import ArchiveCase
from harness import migration, suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run_program
from harness.self_managed import findings, managed, readiness, resize, run, wait_for_reason, wait_until_ready, wipe

ROOT = "--user=root:s3cret pw"
DEADLINE = "--found-before=2200-01-01T00:00:00Z"


class FoundingTest(ArchiveCase):
    def file(self, name, content):
        path = self.archive.with_name(name)
        path.write_bytes(content)
        return path

    def password(self, content=b"s3cret pw\n"):
        return f"--root-password-file={self.file('password', content)}"

    def unstarted(self, cluster):
        self.addCleanup(cluster.close)
        return cluster

    def snapshot(self):
        with Cluster(migration.ETCD, 1) as etcd:
            migration.ctl(etcd, "put", "k", "old")
            return self.file("etcd.db", migration.save(etcd).read_bytes())

    def test_no_client_is_served_before_authentication_is_on(self):
        cluster = self.unstarted(Cluster(cairnd_from_environment(), 3, [self.password(b"\xef\xbb\xbfs3cret pw\r\n")]))
        first, second, third = cluster.nodes
        first.start()
        wait_for_reason(first, "no leader")

        def attempt(words):
            return run_program(CAIRNCTL, "--endpoints", first.client, "--command-timeout=3s", *words, code=None).returncode

        with concurrent.futures.ThreadPoolExecutor() as pool:
            calls = [pool.submit(attempt, words) for words in (["put", "k", "v"], ["get", "k", "--consistency=s"],
                                                               ["user", "add", "root:other"])]
            second.start()
            self.assertNotIn(0, [call.result() for call in calls])
        third.start()
        for node in cluster.nodes:
            wait_until_ready(node)
            self.assertIn("user name is empty", run(node, "put", "k", "v", code=1))
            self.assertNotIn("s3cret", node.log_text())
        migration.ctl(cluster, ROOT, "put", "k", "v")

    def test_the_password_applies_only_while_authentication_is_off(self):
        with Cluster(cairnd_from_environment()) as cluster:
            node = next(each for each in cluster.nodes if each is not cluster.leader())
            node.extra = [self.password()]

            def restart():
                self.stop(node)
                node.start()
                wait_until_ready(node)

            run(node, "user", "add", "root:anybody's")
            restart()
            migration.run("sh", "-c", 'echo changed | "$@"', "sh", CAIRNCTL, "--endpoints", node.client, "--command-timeout=60s",
                          ROOT, "user", "passwd", "root", "--interactive=false")
            restart()
            wait_for(lambda: "root has another password" in node.log_text(), "the warning")
            run(node, "auth", "disable", "--user=root:changed")
            run(node, "put", "k", "v")
            restart()
            self.assertIn("Status: true", run(node, "auth", "status", ROOT))

    def test_wrong_settings_found_no_cluster(self):
        (node,) = self.unstarted(managed(1)).nodes
        for content in (b"", b"\n", b"s3cret\nmore", b"s3cret" * 13, "s3cret".encode("utf-16-le")):
            node.extra = [self.password(content)]
            self.assertIn("must hold one line", node.start_refused()[1])
        self.assertNotIn("s3cret", node.log_text())
        for flags, reason in (([self.password()], "needs --join-secret-file"), (["--found-before=1h"], "not a time"),
                              (["--grow-to=16"], "1 to 15"), (["--restore-to=5"], "needs an archive's URL"),
                              (["--restore-from=x", "--self-managed=false"], "needs --self-managed"),
                              ([f"--restore-from={node.data}/x"], "must be outside"),
                              ([f"--restore-from={self.archive}", DEADLINE], "No such file"),
                              ([f"--restore-from={self.file('cut', self.snapshot().read_bytes()[:-4096])}", DEADLINE],
                               "--restore-from: ")):
            node.extra = flags
            code, log = node.start_refused()
            self.assertNotEqual(code, 0)
            self.assertIn(reason, log.splitlines()[-1])
            self.assertFalse((node.data / "identity").exists())

    def test_a_socket_in_the_data_directory_hinders_no_restore(self):
        (node,) = self.unstarted(managed(1)).nodes
        node.data.mkdir()
        socket = node.data / "peers"
        node.extra = [f"--restore-from={self.snapshot()}", DEADLINE, f"--listen-peer-urls=http://{node.peer},unix://{socket}"]
        node.start()
        wait_until_ready(node)
        self.assertEqual((run(node, "get", "k"), socket.is_socket()), ("k\nold\n", True))

    def test_a_snapshot_of_etcd_is_restored_once_and_only_if_all_founders_agree(self):
        restore = f"--restore-from={self.snapshot()}"
        cluster = self.unstarted(managed(3, [self.password(), f"--join-secret-file={self.file('join', b'j' * 32)}"]))
        first, second, third = cluster.nodes
        first.extra = second.extra = [restore, DEADLINE]
        for node in cluster.nodes:
            node.start()
        for node in cluster.nodes:
            wait_for_reason(node, "has another --initial-cluster or --restore-from")
        third.kill()
        third.extra = [restore]
        third.start()
        for node in cluster.nodes:
            wait_until_ready(node)
        self.assertEqual(json.loads(run(third, "get", "k", "-w", "json", ROOT))["header"]["revision"], 10**12 + 2)
        self.assertEqual(run(third, "put", "k", "new", "--prev-kv", ROOT), "OK\nk\nold\n")
        wipe(first)
        first.start()
        wait_until_ready(first)
        self.assertEqual(run(first, "get", "k", ROOT), "k\nnew\n")

        for node in (first, second):
            wipe(node)
        first.start()
        wait_for_reason(first, "has data of the cluster")
        for node in (first, third):
            wipe(node)
        for node in cluster.nodes:
            node.extra = [restore, "--found-before=2020-01-01T00:00:00Z"]
            node.start()
        wait_for_reason(first, "started after --found-before")
        self.assertEqual(sum(node.log_text().count("restored the cluster's data") for node in cluster.nodes), 1)

    def test_a_restore_that_is_killed_at_any_sync_completes_later(self):
        restore = f"--restore-from={self.snapshot()}"
        markers = 0
        for syncs in (range(1, 26, 4), range(28, 50, 4)):
            nodes = [self.unstarted(managed(1, [restore, DEADLINE])).nodes[0] for _ in syncs]
            for node, sync in zip(nodes, syncs):
                node.extra = [f"--wal-dir={node.data}.wal"] * (sync % 3 == 0)
                strace = ["strace", "-D", "-o/dev/null", "-etrace=fsync", f"-einject=fsync:signal=KILL:when={sync}"]
                with unittest.mock.patch.object(node, "run", lambda words, _, run=node.run: run(strace + words)):
                    node.start()
            for node in nodes:
                wait_for(lambda: node.process.poll() is not None or readiness(node)[0] == 200, "the kill", 60)
                node.kill()
                markers += (node.data / "restoring").exists()
                node.start()
            for node in nodes:
                wait_until_ready(node)
                self.assertEqual(run(node, "get", "k"), "k\nold\n")
                node.cluster.close()
        self.assertGreater(markers, 1)

    def test_a_drill_only_reads_the_archive_that_it_restores(self):
        (production,) = self.start(self.members(1)).nodes
        self.archived()
        run(production, "put", "k", "good")
        run(production, "put", "k", "mistake")
        self.archived()
        self.stop(production)

        def contents():
            return {path: path.is_file() and path.read_bytes() for path in self.archive.rglob("*")}

        before, own = contents(), pathlib.Path(f"{self.archive}-drill")
        with managed(1, [f"--restore-from=file://{self.archive}", "--restore-to=2", DEADLINE,
                         f"--archive=file://{own}"]) as drill:
            self.assertEqual(run(drill.nodes[0], "get", "k"), "k\ngood\n")
            wait_for(lambda: any(path.is_file() for path in own.rglob("*")), "the drill's own archive")
        self.assertEqual(contents(), before)

    def test_new_members_grow_the_cluster_and_do_not_undo_a_shrink(self):
        with managed(1) as cluster:
            (first,) = cluster.nodes
            for name in ("n2", "n3"):
                node = cluster.new_node(name)
                node.extra = ["--grow-to=3"]
                with unittest.mock.patch.dict(os.environ, CAIRN_NODE=name, CAIRN_ZONE="east"):
                    node.start()
            wait_until_ready(node)
            self.assertEqual(resize(first), ["n1", "n2", "n3"])
            wait_for(lambda: "2 of 3 voters share the zone east" in str(findings(first).get("shared-failure-domain")), "doctor")
            self.assertEqual(resize(first, "1"), ["n1"])
            wait_for_reason(node, "has its declared size of 1")
            node.signal(signal.SIGTERM)
            node.wait()
            node.start()
            wait_for_reason(node, "has just shrunk")

    def test_a_forced_member_records_the_url_at_which_it_runs(self):
        with managed(1) as original:
            run(original.nodes[0], "put", "k", "v")
            self.stop(original.nodes[0])
            copy = managed(1, ["--force-new-cluster"])
            shutil.copytree(original.nodes[0].data, copy.nodes[0].data)
        with copy:
            self.assertIn(copy.nodes[0].peer_url, run(copy.nodes[0], "member", "list"))


if __name__ == "__main__":
    suite.main()
