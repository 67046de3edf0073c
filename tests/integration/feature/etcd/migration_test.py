"""Data moves from a real etcd to cairn and back."""
# ctest: TIER ci SECONDS 20
# ctest: VARIANT etcd35 TIER release SECONDS 20 NEEDS etcd-3.5

import gzip
import hashlib
import json
import random
import shutil
import signal
import unittest

import grpc
from etcd3 import etcdrpc

from harness import suite
from harness.client import Client, filler, wait_for_equal_hashes
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.migration import CAIRNCTL, ETCD, ETCDUTL, ctl, move, restore, run, save, verify

EVERYTHING = {"key": b"\0", "range_end": b"\0"}
LEASES = (1, 2**63 - 2)


def etcd(nodes=1):
    return Cluster(ETCD, nodes, ["--heartbeat-interval=20", "--election-timeout=200", "--bcrypt-cost=4"])


def cairn(nodes=1):
    return Cluster(cairnd_from_environment(), nodes)


def stop(node):
    node.signal(signal.SIGTERM)
    node.wait()


def grant(cluster, lease, seconds):
    with Client(cluster.nodes[0]) as client:
        etcdrpc.LeaseStub(client.channel).LeaseGrant(etcdrpc.LeaseGrantRequest(ID=lease, TTL=seconds), timeout=30)


def write(cluster, seed):
    """Returns the revision of the last put."""
    rng = random.Random(seed)
    with Client(cluster.nodes[0]) as client:
        for _ in range(30):
            puts = [etcdrpc.RequestOp(request_put=etcdrpc.PutRequest(
                key=b"\xff\0%d" % key, value=rng.randbytes(rng.choice((0, 9, 300, 5000))), lease=rng.choice((0, *LEASES))))
                for key in rng.sample(range(400), 25)]
            client.kv.Txn(etcdrpc.TxnRequest(success=puts), timeout=30)
            key = b"\xff\0%d" % rng.randrange(10, 40)
            client.kv.DeleteRange(etcdrpc.DeleteRangeRequest(key=key, range_end=key + b"7"), timeout=30)
        return client.put(b"large", filler(b"%d" % seed, 1 << 20))


def observe(cluster, compacted):
    """All that a client can read: keys at past revisions, the events since the compaction, and leases."""
    with Client(cluster.nodes[-1]) as client:
        current = client.kv.Range(etcdrpc.RangeRequest(key=b"x"), timeout=30).header.revision
        seen = {"revision": current, "events": []}
        for revision in (compacted - 1, *range(compacted, current, 17), current):
            try:
                seen[revision] = list(client.kv.Range(etcdrpc.RangeRequest(revision=revision, **EVERYTHING), timeout=30).kvs)
            except grpc.RpcError as error:
                seen[revision] = error.details()
        create = etcdrpc.WatchCreateRequest(start_revision=compacted + 1, prev_kv=True, **EVERYTHING)
        watch = etcdrpc.WatchStub(client.channel).Watch(iter([etcdrpc.WatchRequest(create_request=create)]), timeout=30)
        while not seen["events"] or seen["events"][-1].kv.mod_revision < current:
            seen["events"] += next(watch).events
        watch.cancel()
    for lease in LEASES:
        found = json.loads(ctl(cluster, "lease", "timetolive", f"{lease:x}", "--keys", "-w", "json").stdout)
        seen[f"lease {lease}"] = (found["granted-ttl"], sorted(found["keys"]))
    return seen


def checksums(directory):
    return {path: hashlib.sha1(path.read_bytes()).digest() for path in directory.rglob("*") if path.is_file()}


@unittest.skipUnless(ETCD, "etcd is not installed")
class MigrationTest(unittest.TestCase):
    def assert_same(self, left, right, compacted):
        expected, found = observe(left, compacted), observe(right, compacted)
        self.assertIn("compacted", expected[compacted - 1])
        self.assertEqual([name for name in expected if expected[name] != found.get(name)], [])
        self.assertIn(f"Equal at revision {expected['revision']} ", verify(left, right))

    def assert_refused(self, source, *causes):
        target = source.parent / "refused"
        message = run(CAIRNCTL, "snapshot", "restore", source, "--data-dir", target, code=1).stderr
        for cause in causes:
            self.assertIn(cause, message)
        self.assertFalse(target.exists())

    def test_keys_history_and_leases_move_to_cairn_and_back(self):
        first = self.enterContext(etcd())
        for lease in LEASES:
            grant(first, lease, 3600)
        compacted = write(first, 1)
        write(first, 2)
        ctl(first, "compaction", "--physical", compacted)
        second = self.enterContext(move(save(first), cairn(3)))
        self.assert_same(first, second, compacted)

        for cluster in (first, second):
            compacted = write(cluster, 3) - 5
            ctl(cluster, "compaction", compacted)
        self.assert_same(first, second, compacted)
        wait_for_equal_hashes(second.nodes)
        run(CAIRNCTL, "--endpoints", second.endpoints, "check")

        third = self.enterContext(restore(save(second), etcd()))
        self.assert_same(first, third, compacted)
        for cluster in (first, third):  # bbolt splits and merges the exported pages.
            compacted = write(cluster, 4) - 5
            ctl(cluster, "compaction", "--physical", compacted)
        self.assert_same(first, third, compacted)
        file = save(third)
        ours, theirs = (json.loads(run(tool, "snapshot", "status", file, "-w", "json").stdout) for tool in (CAIRNCTL, ETCDUTL))
        for field in ("hash", "revision", "totalSize"):
            self.assertEqual(ours[field], theirs[field])

    def test_an_empty_store_and_a_bumped_revision_move_too(self):
        file = save(self.enterContext(etcd()))
        for bump in (0, 1000):
            with restore(file, cairn(), "--bump-revision", bump) as second, restore(save(second), etcd()) as third:
                self.assertIn(f"Equal at revision {1 + bump} (keys: 0,", verify(second, third))

    def test_a_backup_that_etcd_wrote_gets_no_revision_twice(self):
        source = self.enterContext(etcd())
        ctl(source, "put", "k", "old")
        file = save(source)
        stop(source.nodes[0])
        for backup in (file, source.nodes[0].data):
            with restore(backup, cairn()) as restored:
                self.assertEqual(json.loads(ctl(restored, "get", "k", "-w", "json").stdout)["header"]["revision"], 10**12 + 2)
                self.assertIn("compacted", ctl(restored, "get", "k", "--rev=51", code=1).stderr)

    def test_a_member_that_joins_later_gets_the_imported_keys(self):
        first = self.enterContext(etcd())
        ctl(first, "put", "k", "v")
        second = self.enterContext(move(save(first), cairn()))
        node = second.new_node("n2")
        ctl(second, "member", "add", "n2", "--learner", "--peer-urls", node.peer_url)
        node.join(f"{second.founders},n2={node.peer_url}")
        wait_for(lambda: node.metric("etcd_debugging_mvcc_keys_total") == 1, "the key to arrive")

    def test_users_roles_and_passwords_move_to_cairn_and_back(self):
        first = self.enterContext(etcd())
        for command in ("user add root:top", "user add app:secret", "user add certificate --no-password", "role add reader",
                        "role grant-permission reader read app/ --prefix", "role grant-permission reader write z --from-key",
                        "user grant-role app reader", "put app/k v", "auth enable"):
            ctl(first, *command.split())
        second = self.enterContext(move(save(first, "--user=root:top"), cairn()))
        ctl(second, "--user=root:top", "user", "add", "late:comer")
        ctl(second, "--user=root:top", "user", "grant-role", "late", "reader")
        third = self.enterContext(restore(save(second, "--user=root:top"), etcd()))
        for cluster in (second, third):
            for user in ("app:secret", "late:comer"):
                self.assertEqual(ctl(cluster, "--user", user, "get", "app/k").stdout, "app/k\nv\n")
            ctl(cluster, "--user=app:secret", "put", "zz", "v")
            self.assertIn("permission denied", ctl(cluster, "--user=app:secret", "put", "app/k", "w", code=1).stderr)
            self.assertIn("user name is empty", ctl(cluster, "get", "app/k", code=1).stderr)
        logins = ("--user=root:top", "--dest-user=root:top")
        self.assertIn("users: 4, roles: 2", verify(second, third, *logins))
        ctl(third, "--user=root:top", "role", "grant-permission", "reader", "read", "more")
        self.assertEqual(verify(first, third, *logins, code=6).splitlines()[:-1],
                         ['user "late" is only in the destination', 'role "reader" differs in permissions'])

    def test_verify_names_each_difference(self):
        left, right = self.enterContext(etcd()), self.enterContext(cairn())
        for cluster, ttl, puts in ((left, 600, ("a 1", "b\x1b 1", "d 1")), (right, 900, ("a 2", "d 1", "e 1"))):
            grant(cluster, 1, ttl)
            for put in ("leased 1 --lease=1", *puts):
                ctl(cluster, "put", *put.split())
        self.assertEqual(verify(left, right, code=6).splitlines(), [
            'key "a" differs in value', r'key "b\x1b" is only in the source',
            'key "d" differs in create revision, mod revision', 'key "e" is only in the destination',
            "lease 0000000000000001 has a TTL of 600 s in the source and 900 s in the destination",
            "Differences at revision 5: 5"])
        ctl(left, "put", "late", "1")
        self.assertIn("the destination is only at revision 5", verify(left, right, code=6))
        self.assertIn("Equal at revision 1 ", verify(left, right, "--rev=1"))

    def test_a_data_directory_is_taken_only_if_it_is_complete(self):
        source = self.enterContext(etcd())
        node = source.nodes[0]
        database = node.data / "member/snap/db"
        self.assert_refused(node.data, "running etcd", "etcdctl snapshot save")
        stop(node)
        stale = database.read_bytes()
        node.start()
        source.wait_ready()
        ctl(source, "put", "k", "v")
        ctl(source, "compaction", 2)
        grant(source, 1, 600)
        stop(node)

        before = checksums(node.data)
        with restore(node.data, cairn()) as target:
            self.assertEqual(ctl(target, "get", "k").stdout, "k\nv\n")
        self.assertEqual(checksums(node.data), before)
        self.assert_refused(database, "--skip-hash-check")
        run(CAIRNCTL, "snapshot", "restore", database, "--skip-hash-check", "--data-dir", source.directory / "forced")
        database.write_bytes(stale)  # As after a crash before bbolt's commit.
        self.assert_refused(node.data, "may lack entry", "etcdctl snapshot save")
        shutil.rmtree(node.data / "member/wal")
        self.assert_refused(node.data, "no readable write-ahead log")

    def test_the_directory_of_one_of_several_members_is_refused(self):
        node = self.enterContext(etcd(2)).nodes[0]
        stop(node)
        self.assert_refused(node.data, "other members", "etcdctl snapshot save")

    def test_bad_files_are_refused_and_nothing_is_overwritten(self):
        source = self.enterContext(etcd())
        ctl(source, "put", "k", "precious")
        file = save(source)
        whole = file.read_bytes()
        bad = source.directory / "bad.db"
        for contents, cause in ((whole.replace(b"precious", b"previous"), "SHA-256 does not match"), (whole[:9000], "truncated"),
                                (whole + b"\n", "extra bytes"), (gzip.compress(whole), "compressed")):
            bad.write_bytes(contents)
            self.assert_refused(bad, cause)
        backup = source.directory / "backup.db"
        ctl(self.enterContext(cairn()), "snapshot", "save", backup, program=CAIRNCTL)
        self.assertIn("exists", run(CAIRNCTL, "snapshot", "export", backup, "--output", file, code=1).stderr)
        self.assertEqual(file.read_bytes(), whole)

    def test_cairnd_does_not_start_on_a_failed_import(self):
        source = self.enterContext(etcd())
        ctl(source, "put", "first", "v")
        ctl(source, "put", "second", "v")
        file = save(source)
        bad = source.directory / "bad.db"
        bad.write_bytes(file.read_bytes()[:-32].replace(b"\x06second", b"\x7fsecond"))
        target = cairn()
        with self.assertRaisesRegex(AssertionError, "of bucket key is damaged"):
            restore(bad, target, "--skip-hash-check")
        self.assertIn("restore", target.nodes[0].start_refused()[1])
        with move(file, target):
            self.assertIn("keys: 2,", verify(source, target))


if __name__ == "__main__":
    suite.main()
