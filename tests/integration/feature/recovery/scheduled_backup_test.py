"""Backups that members take by themselves (--backup-dir)."""
# ctest: TIER default SECONDS 10

import pathlib
import signal
import tempfile
import unittest

from feature.recovery.backup_test import Restored, ctl
from harness import suite
from harness.client import Client
from harness.cluster import Cluster, cairnd_from_environment, wait_for

LAST_SUCCESS = "cairn_backup_last_success_timestamp_seconds"
SAVED = "saved and verified a backup"


def wait_for_backups(nodes, count):
    wanted = {node: node.log_text().count(SAVED) + count for node in nodes}
    wait_for(lambda: all(node.log_text().count(SAVED) >= wanted[node] for node in nodes), f"{count} more backups")


class ScheduledBackupTest(unittest.TestCase):
    def setUp(self):
        self.backups = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "backups"

    def members(self, nodes, interval):
        flags = ["--backup-dir", str(self.backups), "--backup-interval", interval, "--backup-retention", "1"]
        return Cluster(cairnd_from_environment(), nodes=nodes, extra=flags)

    def stop(self, node):
        node.signal(signal.SIGTERM)
        self.assertEqual(node.wait(), 0)

    def test_members_share_a_directory_and_a_backup_restores(self):
        with self.members(3, "1s") as cluster:
            for node in cluster.nodes:
                with Client(node) as client:
                    client.put_after_kill(b"key", b"value")  # An election can fail a put without a kill too.
            wait_for_backups(cluster.nodes, 2)
            wait_for(lambda: len(list(self.backups.glob("*.db"))) == 3, "one backup of each member")
            for node in cluster.nodes:
                self.stop(node)
        files = list(self.backups.glob("*.db"))
        self.assertEqual(len({file.name.split("-")[1] for file in files}), 3, files)
        for file in files:
            self.assertEqual(file.stat().st_mode & 0o777, 0o600)
            self.assertEqual(ctl("snapshot", "status", file).returncode, 0)
        with Restored(files[0], nodes=1) as restored, Client(restored.nodes[0]) as client:
            self.assertEqual(client.get(b"key"), b"value")

    def test_a_restart_continues_the_schedule_and_a_new_cluster_keeps_the_old_backups(self):
        with self.members(1, "1h") as cluster:
            node = cluster.nodes[0]
            taken = wait_for(lambda: node.metric(LAST_SUCCESS), "a backup")
            self.assertEqual(node.metric("cairn_backup_interval_seconds"), 3600)
            files = set(self.backups.iterdir())
            node.kill()
            node.start()
            cluster.wait_ready()
            self.assertEqual(wait_for(lambda: node.metric(LAST_SUCCESS), "the time of the backup"), taken)
            self.stop(node)
            self.assertEqual(set(self.backups.iterdir()), files)

            node.data = cluster.directory / "empty"
            node.log = cluster.directory / "empty.log"
            node.start()
            wait_for(lambda: SAVED in node.log_text(), "a backup of the empty cluster")
            self.assertLess(files, set(self.backups.iterdir()))

    def test_an_unusable_destination_fails_only_the_backups(self):
        self.backups.write_text("not a directory")
        with self.members(1, "1s") as cluster, Client(cluster.nodes[0]) as client:
            node = cluster.nodes[0]
            wait_for(lambda: f"cannot make {self.backups}" in node.log_text(), "a warning")
            self.assertGreater(node.metric("cairn_backup_failures_total"), 0)
            self.assertEqual(node.metric(LAST_SUCCESS), 0)
            client.put(b"key", b"value")
            self.backups.unlink()
            wait_for(lambda: node.metric(LAST_SUCCESS), "a backup")


if __name__ == "__main__":
    suite.main()
