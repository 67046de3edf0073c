"""The archive in a real S3 server, which checks signatures. SEAWEEDFS_BIN names the directory with `weed`."""
# ctest: TIER release SECONDS 40 NEEDS seaweedfs

import contextlib
import json
import os
import pathlib
import tempfile
import unittest
import unittest.mock

from feature.recovery.object_stores import KEYS, LARGE, Contract, StoreTest, signed_curl
from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, free_ports, http_get, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run_program, running
from harness.s3_mock import KEY_ID, SECRET

WEED = pathlib.Path(os.environ.get("SEAWEEDFS_BIN", "/usr/local/bin"), "weed")


@contextlib.contextmanager
def seaweedfs():
    """Yields the endpoint of a server with s3://bucket."""
    names = [f"{part}.port{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")]
    ports = dict(zip(names, free_ports(len(names))))
    identity = {"name": "test", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}], "actions": ["Admin"]}
    with tempfile.TemporaryDirectory(prefix="cairn-it-") as home, open(f"{home}/log", "w") as log:
        pathlib.Path(home, "s3.json").write_text(json.dumps({"identities": [identity]}))
        command = [WEED, "server", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
                   f"-dir={home}", "-master.volumeSizeLimitMB=100", "-volume.max=30", "-s3", "-s3.config=s3.json",
                   "-s3.port.iceberg=0", "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock",
                   *(f"-{name}={port}" for name, port in ports.items())]
        try:
            with running(*command, cwd=home, env={"HOME": home, "TMPDIR": home}, stdout=log, stderr=log):
                endpoint = f"http://127.0.0.1:{ports['s3.port']}"
                wait_for(lambda: signed_curl(f"{endpoint}/bucket", "-XPUT").returncode == 0,
                         lambda: "SeaweedFS:\n" + pathlib.Path(log.name).read_text()[-3000:], 120)
                yield endpoint
        finally:
            for name, port in ports.items():  # It ignores TMPDIR for these.
                pathlib.Path(f"/tmp/seaweedfs-{name.split('.')[0]}-grpc-{port}.sock").unlink(missing_ok=True)


@unittest.skipUnless(WEED.exists(), "needs SEAWEEDFS_BIN")
class SeaweedTest(StoreTest, Contract):
    @classmethod
    def setUpClass(cls):
        cls.endpoint = cls.enterClassContext(seaweedfs())

    def test_signatures_are_enforced(self):
        self.fails("SignatureDoesNotMatch", self.open(AWS_SECRET_ACCESS_KEY="wrong").put, "o")

    def test_a_missing_bucket_is_not_a_missing_object(self):
        self.url = "s3://absent"
        self.fails("UNKNOWN.*NoSuchBucket", self.open().get, "o")

    def test_a_listing_of_two_pages(self):
        store, names = self.open(), [f"{i // 600}/changes/{i:04}" for i in range(1100)]
        for name in names:
            store.put(name, b"")
        self.assertEqual(store.list(), names)

    def ctl(self, *arguments, stdin=b"", check=True):
        done = run_program(CAIRNCTL, *arguments, code=None, stdin=stdin)
        self.assertFalse(check and done.returncode, done.stderr)
        return done.stdout

    def test_a_cluster_is_restored_from_its_encrypted_archive(self):
        variables = {name: os.environ[name] for name in ("PATH", "CAIRND", "CAIRNCTL")}
        self.enterContext(unittest.mock.patch.dict(os.environ, variables, clear=True, HOME=str(self.home),
                                                   AWS_ENDPOINT_URL=self.endpoint, **KEYS))
        key, value = "5ec2e7" * 12, LARGE[:500_000].hex().encode()
        flags = ["--archive", self.url, "--archive-key-file", self.write("key", key)]
        cluster = self.enterContext(Cluster(cairnd_from_environment(), 1, [*flags, "--log-level=debug"]))
        node, at = cluster.nodes[0], f"--endpoints={cluster.endpoints}"
        wait_for(lambda: node.metric("cairn_archive_revision"), "the first base backup", 60)
        self.ctl(at, "put", "k", stdin=value)
        self.ctl(at, "del", "k")
        wait_for(lambda: node.metric("cairn_archive_revision") == 3, "the changes", 60)
        shown = (node.log_text(), http_get(node.client, "/metrics"), self.ctl(at, "doctor", "-w", "json", check=False),
                 self.ctl("archive", "verify", *flags))
        self.assertNotRegex(str(shown), f"hunter2|{key}")
        node.kill()
        keyless = self.open()
        for name in keyless.list():
            self.fails("is encrypted", keyless.get, name)

        node.data = cluster.directory / "restored"
        self.ctl("snapshot", "restore", *flags, "--to=2", "--data-dir", node.data, "--name", node.name,
                 "--initial-cluster", cluster.founders, "--initial-advertise-peer-urls", node.peer_url)
        node.start()
        cluster.wait_ready()
        self.assertTrue(self.ctl(at, "get", "k", "--print-value-only").strip() == value)


if __name__ == "__main__":
    suite.main()
