"""Backups through pipes, and encrypted ones, in both formats."""
# ctest: TIER ci SECONDS 10

import os
import shutil
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL, ctl
from harness.programs import run_program
from harness.rpc import Rpc

SECRET = os.urandom(300_000)  # It does not compress, so a plain backup has it as it is.


class BackupStreams(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(cairnd_from_environment(), nodes=1)
        self.node, self.directory = self.cluster.nodes[0], self.cluster.directory
        self.key, self.wrong_key = self.directory / "key", self.directory / "wrong"
        self.key.write_text("1" * 64)
        self.wrong_key.write_text("2" * 64)
        self.with_key = f"--archive-key-file={self.key}"
        self.node.extra = [self.with_key, f"--backup-dir={self.directory}/backups", "--backup-interval=1s"]
        self.enterContext(self.cluster)
        Rpc(self.node.client).Put(key=b"k", value=SECRET)
        self.target = self.directory / "restored"

    def snapshot(self, *arguments, stdin=b"", code=0):
        return run_program(CAIRNCTL, "snapshot", *arguments, stdin=stdin, code=code)

    def backups(self, *flags):
        """In cairn's format, and in etcd's."""
        own = ctl(self.node.client, "snapshot", "save", "-", *flags)
        stream = Rpc(self.node.client).stream("Snapshot").send()
        self.addCleanup(stream.close)
        return [own] if flags else [own, b"".join(each.blob for each in stream.responses)]

    def assert_restores(self, *source, stdin=b""):
        other = Cluster(cairnd_from_environment(), nodes=1)
        node = other.nodes[0]
        self.snapshot("restore", *source, f"--data-dir={node.data}", "--name=n1", f"--initial-cluster={other.founders}",
                      f"--initial-advertise-peer-urls={node.peer_url}", stdin=stdin)
        with other:
            self.assertTrue(Rpc(node.client).Range(key=b"k").kvs[0].value == SECRET)

    def assert_rejected(self, backup, *flags):
        for verb in (["status"], ["restore", f"--data-dir={self.target}"]):
            done = self.snapshot(*verb, "-", *flags, stdin=backup, code=None)
            self.assertNotEqual(done.returncode, 0, (verb, len(backup), done.stdout))
            self.assertFalse((self.target / "identity").exists())
            shutil.rmtree(self.target, ignore_errors=True)
        return done.stderr

    def test_a_whole_stream_is_read_like_its_file(self):
        for backup in self.backups():
            (file := self.directory / "file").write_bytes(backup)
            self.assertEqual(self.snapshot("status", "-", stdin=backup).stdout, self.snapshot("status", file).stdout)
            self.assert_restores("-", stdin=backup)

    def test_a_stream_that_is_cut_short_or_goes_on_is_rejected(self):
        for flags in ([], [self.with_key]):
            for backup in self.backups(*flags):
                size = len(backup)
                for length in (0, 7, 4096, 48 + 65_553, size // 2, size - 33, size - 32, size - 17, size - 1):
                    self.assert_rejected(backup[:length], *flags)
                self.assert_rejected(backup + b"x", *flags)

    def test_an_encrypted_backup_needs_its_key(self):
        [backup] = self.backups(self.with_key)
        self.assertIn(SECRET[1000:1032], self.backups()[0])
        self.assertNotIn(SECRET[1000:1032], backup)
        self.assertIn(b"key", self.assert_rejected(backup))
        self.assertIn(b"key", self.assert_rejected(backup, f"--archive-key-file={self.wrong_key}"))
        self.assert_rejected(backup[:100_000] + bytes([backup[100_000] ^ 1]) + backup[100_001:], self.with_key)
        self.assert_restores("-", self.with_key, stdin=backup)
        self.snapshot("export", "-", self.with_key, f"--output={self.directory}/etcd.db", stdin=backup)
        self.assert_restores(self.directory / "etcd.db")

    def test_no_release_without_encrypted_backups_is_said_to_restore_one(self):
        for flags, release in (([], "0.6.0"), ([self.with_key], "0.8.0")):
            status = self.snapshot("status", "-", *flags, stdin=self.backups(*flags)[0])
            self.assertIn(f"release {release} and later can restore it".encode(), status.stderr)

    def test_scheduled_backups_are_encrypted_and_stop_with_a_lost_key(self):
        def large():
            return [each for each in (self.directory / "backups").glob("*.db") if each.stat().st_size > len(SECRET)]
        file = wait_for(large, "a backup with the key")[0]
        self.assertNotIn(SECRET[1000:1032], file.read_bytes())
        self.assert_restores(file, self.with_key)
        self.key.write_text("3" * 64)
        wait_for(lambda: self.node.metric("cairn_backup_failures_total"), "a failed backup")


if __name__ == "__main__":
    suite.main()
