"""Backups of a cluster that is written to, and the clusters that they become."""
# ctest: TIER ci SECONDS 30

import fcntl
import json
import os
import queue
import shutil
import signal
import subprocess
import unittest

from etcd3 import etcdrpc

from harness import suite
from harness.client import Client, Writers, filler, wait_for_equal_hashes
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run_program, running

TOKEN = "integration"  # What cluster.py starts cairnd with.


def ctl(*arguments):
    return run_program(CAIRNCTL, *arguments, code=None, timeout=60)


def restore_command(file, node, *more):
    return ["snapshot", "restore", file, "--name", node.name, "--data-dir", node.data, "--initial-cluster",
            node.cluster.founders, "--initial-cluster-token", TOKEN, "--initial-advertise-peer-urls", f"http://{node.peer}", *more]


class Restored(Cluster):
    """`with Restored(file, nodes=3) as cluster:` gives a cluster whose every member was restored from the file."""

    def __init__(self, file, nodes, more=()):
        super().__init__(cairnd_from_environment(), nodes=nodes)
        for node in self.nodes:
            result = ctl(*restore_command(file, node, *more))
            assert result.returncode == 0, result.stderr


class Watch:
    """A watch that goes on from a revision that it has seen at another cluster."""

    def __init__(self, node, start_revision):
        self.client = Client(node)
        self.requests = queue.Queue()
        self.requests.put(etcdrpc.WatchRequest(create_request=etcdrpc.WatchCreateRequest(
            key=b"\0", range_end=b"\0", start_revision=start_revision)))
        self.answers = etcdrpc.WatchStub(self.client.channel).Watch(iter(self.requests.get, None), timeout=30, wait_for_ready=True)

    def __enter__(self):
        return self.answers

    def __exit__(self, *_):
        self.requests.put(None)
        self.answers.cancel()
        self.client.channel.close()


class BackupTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(cairnd_from_environment())
        cls.cluster.__enter__()
        cls.addClassCleanup(cls.cluster.close)
        cls.file = cls.cluster.directory / "backup.db"
        with Client(cls.cluster.nodes[0]) as client:
            for i in range(40):
                client.put_many([(key, filler(key, 8192)) for key in (b"bulk/%02d/%03d" % (i, j) for j in range(100))])
            lease = client.channel.unary_unary("/etcdserverpb.Lease/LeaseGrant", request_serializer=bytes,
                                               response_deserializer=etcdrpc.LeaseGrantResponse.FromString)(
                etcdrpc.LeaseGrantRequest(TTL=3600).SerializeToString(), timeout=20)
            client.kv.Put(etcdrpc.PutRequest(key=b"leased", lease=lease.ID), timeout=20)
            cls.lease = lease.ID
        with Writers(cls.cluster.nodes, b"live/") as writers:
            writers.wait_for_more(100)
            before = writers.count()
            result = ctl("--endpoints", cls.cluster.endpoints, "snapshot", "save", cls.file)
            assert (result.returncode, result.stdout) == (0, f"Snapshot saved at {cls.file}\n"), result.stderr
            writers.wait_for_more(100)
        print(f"{writers.count() - before} writes were acknowledged during and after the backup")
        cls.writers = writers
        cls.status = json.loads(ctl("snapshot", "status", cls.file, "-w", "json").stdout)

    def check_content(self, node):
        """Exactly what had happened at the revision of the backup, with the revisions of then."""
        revision = self.status["revision"]
        with Client(node) as client:
            self.assertEqual(client.count(b"bulk/"), 4000)
            self.assertEqual(client.get(b"bulk/17/042"), filler(b"bulk/17/042", 8192))
            live = client.keys(b"live/")
            self.assertEqual(client.kv.Range(etcdrpc.RangeRequest(key=b"leased"), timeout=20).kvs[0].lease, self.lease)
        self.assertTrue(all(found <= revision for found in live.values()), "something is newer than the backup")
        missing = [key for at, key in self.writers.acknowledged.items() if at <= revision and live.get(key) != at]
        self.assertEqual(missing, [], "acknowledged before the backup, and not in it")

    def test_status_says_what_is_in_it(self):
        self.assertEqual(self.file.stat().st_size, self.status["totalSize"])
        self.assertEqual(self.file.stat().st_size % 512, 32)
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o600)
        self.assertGreater(self.status["totalKey"], 4100)
        self.assertEqual(list(self.cluster.directory.glob("*.part")), [])
        self.assertEqual([entry.name for node in self.cluster.nodes for entry in (node.data / "store").glob("outgoing-*")], [],
                         "copies are left over")

    def test_becomes_clusters_of_one_three_and_five(self):
        for nodes in (1, 3, 5):
            with self.subTest(nodes=nodes), Restored(self.file, nodes) as cluster:
                wait_for_equal_hashes(cluster.nodes)
                for node in cluster.nodes:
                    self.check_content(node)
                with Client(cluster.nodes[-1]) as client:
                    revision = client.put(b"after", b"1")
                    self.assertGreater(revision, max(self.writers.acknowledged), "time went back")
                # Somebody who watched the old cluster to its end, and somebody whose last event is not in the backup.
                for seen in (self.status["revision"] + 1, max(self.writers.acknowledged) + 1):
                    with Watch(cluster.nodes[0], seen) as answers:
                        created, canceled = next(answers), next(answers)
                    self.assertTrue(created.created and not created.canceled)
                    self.assertTrue(canceled.canceled)
                    self.assertLess(canceled.compact_revision, revision)
                    self.assertGreater(canceled.compact_revision, seen)
                with Watch(cluster.nodes[0], canceled.compact_revision) as answers:
                    next(answers)
                    self.assertEqual([event.kv.key for event in next(answers).events], [b"after"])
                # It goes on as a cluster: through a kill of each member in turn, and of all at once.
                with Writers(cluster.nodes, b"new/", wait_for_ready=True) as writers:
                    for node in cluster.nodes:
                        node.kill()
                        node.start()
                        cluster.wait_ready()
                        writers.wait_for_more(20)
                for node in cluster.nodes:
                    node.kill()
                for node in cluster.nodes:
                    node.start()
                cluster.wait_ready()
                wait_for_equal_hashes(cluster.nodes)
                for node in cluster.nodes:
                    self.assertEqual(writers.lost(node), [])
                self.check_content(cluster.nodes[0])

    def test_a_member_of_the_old_cluster_stays_out(self):
        """With the same names, addresses and token: a node that was forgotten, and goes on with what it has."""
        old = Cluster(cairnd_from_environment())
        self.addCleanup(old.close)
        for node in old.nodes:
            node.start()
        old.wait_ready()
        file = old.directory / "backup.db"
        self.assertEqual(ctl("--endpoints", old.endpoints, "snapshot", "save", file).returncode, 0)
        for node in old.nodes:
            node.kill()
        forgotten = old.nodes[2]
        for node in old.nodes[:2]:
            shutil.rmtree(node.data)
            self.assertEqual(ctl(*restore_command(file, node)).returncode, 0)
        for node in old.nodes:
            node.start()
        old.wait_ready(old.nodes[:2])
        wait_for(lambda: "cluster" in forgotten.log_text().splitlines()[-1], lambda: forgotten.log_text()[-2000:])
        self.assertFalse(old.healthy(forgotten))

    def test_members_of_different_backups_do_not_meet(self):
        """By their flags they are one cluster; their stores differ from the beginning."""
        other = self.cluster.directory / "other.db"
        with Client(self.cluster.nodes[0]) as client:
            client.put(b"between", b"two backups")
        self.assertEqual(ctl("--endpoints", self.cluster.endpoints, "snapshot", "save", other).returncode, 0)
        new = Cluster(cairnd_from_environment())
        self.addCleanup(new.close)
        for node, file in zip(new.nodes, (self.file, other, other)):
            self.assertEqual(ctl(*restore_command(file, node)).returncode, 0)
        for node in new.nodes:
            node.start()
        new.wait_ready(new.nodes[1:])
        odd = new.nodes[0]
        wait_for(lambda: "rejected a stream" in odd.log_text() or new.healthy(odd), lambda: odd.log_text()[-2000:])
        self.assertFalse(new.healthy(odd), odd.log_text()[-2000:])

    def test_who_leaves_the_token_out_is_asked_for_it(self):
        node = Cluster(cairnd_from_environment(), nodes=1).nodes[0]
        self.addCleanup(node.cluster.close)
        result = ctl("snapshot", "restore", self.file, "--name", "a", "--data-dir", node.data,
                     "--initial-cluster", "a=http://127.0.0.1:1,b=http://127.0.0.1:2", "--initial-advertise-peer-urls", "http://127.0.0.1:1")
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertIn("give an --initial-cluster-token", result.stderr)

    def test_damage_is_refused_with_its_place(self):
        damaged = self.cluster.directory / "damaged.db"
        content = bytearray(self.file.read_bytes())
        content[5_000_000] ^= 1
        damaged.write_bytes(content)
        node = Cluster(cairnd_from_environment(), nodes=1).nodes[0]
        self.addCleanup(node.cluster.close)
        for command in (["snapshot", "status", damaged], restore_command(damaged, node), restore_command(damaged, node, "--skip-hash-check")):
            result = ctl(*command)
            self.assertEqual(result.returncode, 1)
            self.assertRegex(result.stderr, r"^Error: \S+/damaged.db: damaged at offset \d+: the next \d+ bytes, which belong to \d+\.sst: checksum")
            self.assertLessEqual(abs(int(result.stderr.split("offset ")[1].split(":")[0]) - 5_000_000), 1 << 20)
        code, log = node.start_refused()
        self.assertEqual(code, 1, log)
        self.assertIn("a backup was being restored into", log)
        damaged.write_bytes(content[:1_000_000])
        self.assertIn("it ends here", ctl("snapshot", "status", damaged).stderr)

        self.assertEqual(ctl(*restore_command(self.file, node)).returncode, 0, "what the failed ones left is in the way")
        again = ctl(*restore_command(self.file, node))
        self.assertEqual((again.returncode, again.stdout), (1, ""))
        self.assertIn("exists and is not empty", again.stderr)

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_root_restores_for_the_owner_of_each_directory(self):
        base = self.cluster.directory / "owners"
        owners = {base / "alone": 60001, base / "data": 60002, base / "wal": 60003}
        for directory, owner in owners.items():
            (directory / "lost+found").mkdir(parents=True)
            os.chown(directory, owner, owner + 10)
        (base / "link").symlink_to("data")
        for flags in ([base / "alone"], [base / "link", "--wal-dir", base / "wal"]):
            result = ctl("snapshot", "restore", self.file, "--data-dir", *flags)
            self.assertEqual(result.returncode, 0, result.stderr)
        for directory, owner in owners.items():
            others = [path.name for path in directory.rglob("*") if (path.stat().st_uid, path.stat().st_gid) != (owner, owner + 10)]
            self.assertEqual(others, ["lost+found"])

    def test_an_export_removes_only_what_a_killed_one_left(self):
        output = self.cluster.directory / "exports/back.db"
        foreign = output.with_name("back.db.part-my-own")
        foreign.mkdir(parents=True)
        export = ["snapshot", "export", self.file, "--output", output]

        def kill_an_export():
            run_program("prlimit", "--core=0", "--fsize=4096", CAIRNCTL, *export, code=-signal.SIGXFSZ, timeout=60)
            [left] = set(output.parent.iterdir()) - {foreign}
            return left

        kill_an_export()
        running = kill_an_export()
        with open(running / "export.lock") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assertEqual(ctl(*export).returncode, 0)
        self.assertEqual(set(output.parent.iterdir()), {foreign, running, output})

    def test_a_restore_that_is_killed_leaves_no_member(self):
        node = Cluster(cairnd_from_environment(), nodes=1).nodes[0]
        self.addCleanup(node.cluster.close)
        moments = {"the first file": node.data / "store" / "incoming", "the store is there": node.data / "store" / "CURRENT",
                   "the log was begun": node.data / "log" / "identity"}
        for what, path in moments.items():
            with running(CAIRNCTL, *restore_command(self.file, node), stdin=subprocess.DEVNULL) as process:
                while not path.exists() and process.poll() is None:
                    pass
            whole = (node.data / "identity").exists()
            print(f"killed when {what}: {'too late, it is a member' if whole else sorted(entry.name for entry in node.data.iterdir())}")
            if whole:
                shutil.rmtree(node.data)
                continue
            code, log = node.start_refused()
            self.assertEqual(code, 1, log)
            self.assertIn("a backup was being restored into", log)
        result = ctl(*restore_command(self.file, node))
        self.assertEqual(result.returncode, 0, result.stderr)
        node.start()
        node.cluster.wait_ready()
        self.check_content(node)


if __name__ == "__main__":
    suite.main()
