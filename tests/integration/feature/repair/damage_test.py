"""A member whose files were damaged while it was stopped never answers from them: it refuses to start, or finds the damage and takes itself
out. The others go on."""
# ctest: TIER ci SECONDS 20

import os
import pathlib
import re
import signal
import unittest

import grpc

from harness import suite
from harness.client import Client, filler
from harness.cluster import Cluster, cairnd_from_environment, http_get, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run, run_program

KEYS = 3000
NO_REPAIR = "--self-repair=false"  # repair_test.py has the default.
DAMAGED = 6  # cairnctl's exit code.


def flip(path, offset):
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)
        file.seek(offset)
        file.write(bytes([byte[0] ^ 0x10]))


def tables(node):
    return sorted((node.data / "store").glob("store-*/*.sst"), key=lambda path: path.stat().st_size)


def check(node):
    """`cairnctl check` of a stopped member: exit code and output."""
    done = run_program(CAIRNCTL, "check", "--data-dir", node.data, code=None, timeout=60)
    return done.returncode, done.stdout + done.stderr


class DamageTest(unittest.TestCase):
    def fill(self, cluster):
        with Client(cluster.nodes[0]) as client:
            for first in range(0, KEYS, 20):
                client.put_many((b"k/%05d" % i, os.urandom(500) + b"%05d" % i) for i in range(first, first + 20))

    def stop(self, node):
        node.signal(signal.SIGTERM)
        self.assertEqual(node.wait(), 0)

    def assert_others_serve(self, cluster, victim):
        for node in cluster.nodes:
            if node is victim:
                continue
            cluster.wait_ready([node])
            with Client(node) as client:
                client.put(b"after/" + node.name.encode(), b"1")
                self.assertEqual(client.count(b"k/"), KEYS)

    def assert_out_of_service(self, node, named):
        """By its own word, or because it has ended: with the damaged file in the message."""
        def out():
            if node.process.poll() is not None:
                return True
            try:
                status, body = http_get(node.client, "/health", seconds=2)
            except OSError:
                return False
            return status == 503 and named in body
        wait_for(out, lambda: f"{node.name} to take itself out: {node.log_text()[-2000:]}")
        wait_for(lambda: named in node.log_text(), "the log line, which follows the health check's result")
        if node.process.poll() is None:
            self.assertEqual(node.metric("cairn_data_damaged"), 1)
            with Client(node) as client:
                with self.assertRaises(Exception):
                    client.get(b"k/00000")
        else:
            self.assertNotEqual(node.wait(), 0)

    def test_flipped_bits_in_a_table(self):
        with Cluster(cairnd_from_environment(), extra=[NO_REPAIR]) as cluster:
            self.fill(cluster)
            victim = cluster.nodes[2]
            self.stop(victim)
            code, text = check(victim)
            self.assertEqual(code, 0, text)
            table = tables(victim)[-1]
            flip(table, table.stat().st_size // 2)
            code, text = check(victim)
            self.assertEqual(code, DAMAGED, text)
            self.assertRegex(text, re.escape(table.name) + r" offset \d+")
            victim.start()
            self.assert_out_of_service(victim, table.name)
            self.assert_others_serve(cluster, victim)
            if victim.process is not None:
                # It remembers, and says so at once.
                victim.kill()
                victim.start()
                self.assert_out_of_service(victim, table.name)

    def test_flipped_bits_in_the_rows_that_describe_the_store(self):
        with Cluster(cairnd_from_environment(), extra=[NO_REPAIR]) as cluster:
            self.fill(cluster)
            victim = cluster.nodes[1]
            self.stop(victim)
            # The state row and the members are in a table of their own, the smallest there is with "members" in it.
            table = next(path for path in tables(victim) if b"watermark" in path.read_bytes() or b"genesis" in path.read_bytes())
            flip(table, 10)
            victim.start()
            self.assert_out_of_service(victim, table.name)
            self.assert_others_serve(cluster, victim)

    def test_flipped_bits_in_the_log(self):
        with Cluster(cairnd_from_environment(), extra=[NO_REPAIR]) as cluster:
            self.fill(cluster)
            victim = cluster.nodes[0]
            self.stop(victim)
            segment = sorted(pathlib.Path(victim.data / "log").glob("*.log"))[0]
            flip(segment, 100_000)
            code, text = check(victim)
            self.assertEqual(code, DAMAGED, text)
            self.assertRegex(text, re.escape(segment.name) + r": damaged at offset \d+")
            code, logged = victim.start_refused()
            self.assertNotEqual(code, 0)
            self.assertIn(segment.name, logged)
            self.assert_others_serve(cluster, victim)

    def test_a_member_that_differs_with_all_checksums_right(self):
        # No election, however busy the machine is: what it applies alone is to have the term of what the others have there.
        with Cluster(cairnd_from_environment(), extra=[NO_REPAIR, "--election-timeout", "5000"]) as cluster:
            self.fill(cluster)
            leader = cluster.leader()
            victim = next(node for node in cluster.nodes if node is not leader)
            self.stop(victim)
            with Client(leader) as client:
                client.put(b"k/00000", b"right")
            run(os.environ["APPLY_ALONE"], victim.data / "store", "k/00000", "wrong")
            code, text = check(victim)
            self.assertEqual(code, 0, "nothing is damaged: " + text)
            victim.start()
            # The states are compared when something was written.
            self.assert_others_serve(cluster, victim)
            self.assert_out_of_service(victim, "the state of this member has the digest")
            with Client(leader) as client:
                self.assertEqual(client.get(b"k/00000"), b"right")
            victim.kill()
            victim.start()
            self.assert_out_of_service(victim, "the state of this member has the digest")
            self.assert_others_serve(cluster, victim)
            for _ in range(15):  # etcd's Go client picks any endpoint that is connected.
                run("etcdctl", "--endpoints", f"{victim.client},{leader.client}", "--command-timeout=30s", "put", "k", "1")

    def test_whoever_is_alone_answers_what_is_whole(self):
        keys = [b"large/%03d" % i for i in range(200)]
        with Cluster(cairnd_from_environment(), nodes=1) as cluster:
            node = cluster.nodes[0]
            with Client(node) as client:
                for key in keys:
                    client.put(key, filler(key, 1 << 20))
            self.stop(node)
            # The newest 128 MiB are read at each start, which is refused if they are damaged.
            table = min(pathlib.Path(path) for path in tables(node) if path.stat().st_size > 4 << 20)
            flip(table, table.stat().st_size // 2)
            # It may end when it finds the damage. Started again, it remembers, and stays.
            node.start()
            wait_for((node.data / "damaged").exists, "the damage to be found and recorded")
            node.process.kill()
            node.wait()
            for _ in range(2):
                node.start()
                wait_for(lambda: node.metric("cairn_data_damaged") == 1, "the node to answer")
                with Client(node) as client:
                    answers = [self.read(client, key) for key in keys]
                    self.assertEqual(answers.count(None), 1, "one block is damaged")
                    for key, value in zip(keys, answers):
                        self.assertIn(value, (None, filler(key, 1 << 20)))
                    with self.assertRaisesRegex(grpc.RpcError, "corrupt cluster"):
                        client.put(keys[0], b"1")
                self.assertIn("no other member has a copy", node.log_text())
                node.kill()

    @staticmethod
    def read(client, key):
        """None where the value cannot be read."""
        try:
            return client.get(key)
        except grpc.RpcError as error:
            assert error.code() == grpc.StatusCode.DATA_LOSS, error
            return None

    def test_members_are_compared(self):
        with Cluster(cairnd_from_environment()) as cluster:
            with Client(cluster.nodes[0]) as client:
                client.put(b"k", b"v")
            done = run_program(CAIRNCTL, "check", "--endpoints", cluster.endpoints, timeout=60)
            digests = set(re.findall(r"digest ([0-9a-f]{16}), history ([0-9a-f]{8}); as the others", done.stdout))
            self.assertEqual(len(digests), 1, done.stdout)
            self.assertEqual(len(done.stdout.splitlines()), 3)


if __name__ == "__main__":
    suite.main()
