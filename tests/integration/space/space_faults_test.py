"""Each kind of call that needs space fails for a moment (failing_space.cc), from a member's first start to its backups.

No member may exit, hang or lose an acknowledged write.
"""
# ctest: TIER default SECONDS 40

import os
import pathlib
import random
import signal
import unittest

from harness import suite
from harness.client import Writers, wait_for_equal_hashes
from harness.cluster import Cluster, Node, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run_program

LIBRARY = pathlib.Path(CAIRNCTL).with_name("libfailing_space.so")
PATIENCE = 90  # Seconds; each outage may cost a transfer an attempt.
# Parts of the kinds of calls that the first run must reach.
KINDS = ("mkdir /data", "/identity", "write /log/", "allocate /log/", "MANIFEST", ".sst", "/incoming/", "/outgoing-", "/backups/",
         "/archive")


class SpaceFaultsTest(unittest.TestCase):
    NTH: tuple[int, ...] = (1,)  # Which call of each kind fails, in each run.

    def start(self, node: Node, nth: int) -> None:
        root = node.data.parent
        settings = {"LD_PRELOAD": LIBRARY, "SPACE_ROOT": root, "SPACE_NTH": nth, "SPACE_LOG": root.with_name("outages"),
                    "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        node.wrapper = ["env", *(f"{name}={value}" for name, value in settings.items())]
        node.start()

    def eventually(self, node: Node, *command: str) -> None:
        def succeeds() -> bool:
            self.assertIsNone(node.process.poll(), "the member has exited")
            return run_program(CAIRNCTL, "--endpoints", endpoints, "--command-timeout=20s", *command, code=None).returncode == 0

        endpoints = node.cluster.endpoints if command[0] == "move-leader" else node.client
        wait_for(succeeds, " ".join(command), PATIENCE)

    def write(self, nodes: list[Node]) -> None:
        """Enough for a flush, after which the log is released."""
        with Writers(nodes, b"space/%d/" % len(self.rounds), value_bytes=60_000) as writers:
            self.rounds.append(writers)
            writers.wait_for_more(400, PATIENCE)

    def stop(self, node: Node) -> None:
        node.signal(signal.SIGTERM)
        self.assertEqual(node.wait(), 0)

    def installs_a_snapshot(self, node: Node) -> None:
        wait_for(lambda: node.metric("cairn_raft_snapshots_installed_total"), f"a snapshot at {node.name}", PATIENCE)

    def run_workload(self, nth: int) -> str:
        """Returns the kinds of calls that began an outage."""
        flags = ["--memory-limit=256MiB", "--snapshot-count=100", "--snapshot-catchup-entries=10"]
        cluster = Cluster(cairnd_from_environment(), extra=flags)
        victim, peer, bystander = cluster.nodes
        root = cluster.directory / "volume"
        root.mkdir()
        victim.data, outages, self.rounds = root / "data", root.with_name("outages"), []
        victim.extra = [f"--wal-dir={root}/log", f"--backup-dir={root}/backups", "--backup-interval=1s", "--backup-retention=1",
                        f"--archive=file://{root}/archive"]
        failed = True
        try:
            self.start(victim, nth)
            peer.start()
            bystander.start()
            self.eventually(victim, "move-leader", victim.name)
            wait_for(lambda: any((root / "backups").glob("*.db")), "a backup", PATIENCE)
            self.stop(peer)
            self.write([victim])
            peer.start()
            self.installs_a_snapshot(peer)
            self.eventually(victim, "snapshot", "save", str(cluster.directory / "saved.db"))
            self.eventually(victim, "compaction", "--physical", "--latest")
            self.stop(victim)
            self.write([peer])
            goal = len(outages.read_text().splitlines()) + random.Random(nth).randrange(1, 20)
            self.start(victim, nth)
            wait_for(lambda: len(outages.read_text().splitlines()) >= goal or cluster.healthy(victim), "an outage", PATIENCE)
            victim.kill()
            self.start(victim, nth)
            self.eventually(victim, "put", "last", "v")
            self.eventually(victim, "defrag")
            wait_for_equal_hashes(cluster.nodes)
            self.assertEqual([key for writers in self.rounds for key in writers.lost(victim)], [])
            self.assertEqual([node.process.poll() for node in cluster.nodes], [None] * 3)
            failed = False
            return outages.read_text()
        finally:
            cluster.close(failed)

    def test_outages(self) -> None:
        for nth in self.NTH:
            with self.subTest(nth=nth):
                kinds = self.run_workload(nth)
                self.assertEqual([kind for kind in KINDS if nth == 1 and kind not in kinds], [])


if __name__ == "__main__":
    suite.main()
