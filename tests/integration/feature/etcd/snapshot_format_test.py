"""Each client gets a snapshot in the format that its tools read, and cairnctl takes both."""
# ctest: TIER ci SECONDS 10
# ctest: VARIANT etcd35 TIER release SECONDS 10 NEEDS etcd-3.5

import base64
import contextlib
import json
import signal
import unittest
import urllib.request

import etcd3
import grpc
from etcd3 import etcdrpc

from harness import suite
from harness.client import Client, filler
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.migration import CAIRNCTL, ETCD, ETCDCTL, ETCDUTL, ctl, restore, run, verify

KEYS = 30
BUMP = 10**12


def cairn():
    return Cluster(cairnd_from_environment(), 1)


def status(file, program=CAIRNCTL):
    return json.loads(run(program, "snapshot", "status", file, "-w", "json").stdout)


def revision_of(cluster):
    return json.loads(ctl(cluster, "get", "absent", "-w", "json").stdout)["header"]["revision"]


@unittest.skipUnless(ETCD, "etcd is not installed")
class SnapshotFormatTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(cairn())
        self.node = self.cluster.nodes[0]
        self.client = self.enterContext(Client(self.node))
        for i in range(2 * KEYS):
            self.revision = self.client.put(b"%d" % (i % KEYS), filler(b"%d" % i, 100_000))
        ctl(self.cluster, "compaction", self.revision - 10)

    def save(self, name="saved.db", program=ETCDCTL):
        file = self.cluster.directory / name
        ctl(self.cluster, "snapshot", "save", file, program=program)
        return file

    def checkpoints(self):
        return list((self.node.data / "store").glob("outgoing-*"))

    def stream(self, agent="test", **call):
        """The small window keeps the member from sending everything at once."""
        options = [("grpc.primary_user_agent", agent), ("grpc.http2.bdp_probe", 0), ("grpc.http2.lookahead_bytes", 65536)]
        channel = self.enterContext(grpc.insecure_channel(self.node.client, options))
        return etcdrpc.MaintenanceStub(channel).Snapshot(etcdrpc.SnapshotRequest(), **call)

    def test_etcd_restores_what_etcdctl_saved_and_its_own_snapshots_have_no_label(self):
        file = self.save()
        self.assertEqual(status(file, ETCDUTL)["revision"], self.revision)
        etcd = self.enterContext(restore(file, Cluster(ETCD, 1)))
        self.assertIn(f"Equal at revision {self.revision} ", verify(self.cluster, etcd))
        self.assertIn(b"cairnsnp", file.read_bytes()[:4096])
        self.assertNotIn(b"cairnsnp", (etcd.nodes[0].data / "member/snap/db").read_bytes()[:4096])

    def test_python_and_the_gateway_get_the_same_file(self):
        expected = self.save().read_bytes()
        file = self.cluster.directory / "python.db"
        with file.open("wb") as output, etcd3.client(*self.node.client.split(":"), timeout=60) as client:
            client.snapshot(output)
        self.assertTrue(file.read_bytes() == expected)
        with urllib.request.urlopen(f"http://{self.node.client}/v3/maintenance/snapshot", b"{}", timeout=60) as lines:
            parts = [json.loads(line)["result"] for line in lines]
        blobs = [base64.b64decode(part["blob"]) for part in parts]
        self.assertTrue(b"".join(blobs) == expected)
        self.assertEqual(len(blobs[0]) + int(parts[0]["remaining_bytes"]) + 32, len(expected))

    def test_the_call_decides_the_format(self):
        def is_cairn(agent, name=None, timeout=None):
            parts = list(self.stream(agent, timeout=timeout, metadata=[("cairn-snapshot-format", name)] if name else []))
            return parts[0].blob.startswith(b"cairnbak")

        self.assertTrue(self.save(program=CAIRNCTL).read_bytes().startswith(b"cairnbak"))
        self.assertFalse(is_cairn("grpc-c++/1.51.1"))
        self.assertFalse(is_cairn("tool"))
        self.assertFalse(is_cairn("grpc-c++/1.51.1", "etcd"))
        self.assertTrue(is_cairn("tool", "cairn", 60))
        with self.assertRaisesRegex(grpc.RpcError, "must be cairn or etcd"):
            is_cairn("tool", "zip", 60)

    def test_cairnctl_treats_both_formats_alike(self):
        exports = []
        for file in (self.save(), self.save("cairn.db", CAIRNCTL)):
            found = status(file)
            self.assertEqual((found["revision"], found["totalKey"], found["totalSize"]),
                             (self.revision, KEYS, file.stat().st_size))
            with restore(file, cairn(), "--mark-compacted") as restored:
                self.assertEqual(revision_of(restored), self.revision + BUMP)
                ctl(restored, "snapshot", "save", restored.directory / "again.db")
                self.assertEqual(status(restored.directory / "again.db", ETCDUTL)["revision"], self.revision + BUMP)
            output = file.with_suffix(".export")
            self.assertIn(f"revision {self.revision} ", run(CAIRNCTL, "snapshot", "export", file, "--output", output).stdout)
            exports.append(output.read_bytes())
        self.assertTrue(exports[0] == exports[1])

    def test_cairnctl_under_the_name_etcdctl_saves_etcds_format_and_restores_with_a_higher_revision(self):
        link = self.cluster.directory / "etcdctl"
        link.symlink_to(CAIRNCTL)
        ctl(self.cluster, "user", "add", "root:secret")
        ctl(self.cluster, "auth", "enable")
        file = self.cluster.directory / "saved.db"
        self.assertIn("user name is empty", ctl(self.cluster, "snapshot", "save", file, program=link, code=1).stderr)
        ctl(self.cluster, "--user=root:secret", "snapshot", "save", file, program=link)
        self.assertEqual(status(file, ETCDUTL)["revision"], self.revision)
        with contextlib.chdir(self.cluster.directory):
            self.assertIn(f"restored revision {self.revision + BUMP} ", run(link, "snapshot", "restore", file).stderr)
        self.assertTrue((self.cluster.directory / "default.etcd").is_dir())

    def test_a_damaged_snapshot_is_not_exported(self):
        file = self.save()
        file.write_bytes(file.read_bytes().replace(b"cairnsnp", b"cairnsnq"))
        self.assertIn("SHA-256", run(CAIRNCTL, "snapshot", "export", file, "--output", file.with_name("out"), code=1).stderr)
        self.assertEqual(list(file.parent.glob("out*")), [])

    def test_a_nospace_alarm_does_not_stop_it(self):
        member = self.client.maintenance.Status(etcdrpc.StatusRequest(), timeout=30).header.member_id
        self.client.maintenance.Alarm(etcdrpc.AlarmRequest(action="ACTIVATE", memberID=member, alarm="NOSPACE"), timeout=30)
        self.assertIn("space exceeded", ctl(self.cluster, "put", "k", "v", code=1).stderr)
        self.assertEqual(status(self.save(), ETCDUTL)["revision"], self.revision)

    def test_an_interrupted_download_leaves_nothing(self):
        def begin():
            stream = self.stream(timeout=60, wait_for_ready=True)
            next(stream)
            self.assertEqual(len(self.checkpoints()), 1)
            return stream

        for i in range(16):
            self.client.put(b"large", bytes([i]) * 1_000_000)
        begin().cancel()
        wait_for(lambda: not self.checkpoints(), self.checkpoints)
        for end in (signal.SIGKILL, signal.SIGTERM):
            stream = begin()
            self.node.signal(end)
            self.assertEqual(self.node.wait(), 0 if end == signal.SIGTERM else -end)
            self.assertRaises(grpc.RpcError, list, stream)
            self.node.start()
            self.cluster.wait_ready()
            self.assertEqual(self.checkpoints(), [])


if __name__ == "__main__":
    suite.main()
