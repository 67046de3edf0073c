"""A versioned bucket and server-side encryption in a real S3 server. MINIO_BIN names the directory with `minio`."""
# ctest: TIER release SECONDS 40 NEEDS minio

import base64
import contextlib
import os
import pathlib
import tempfile
import unittest
import unittest.mock

from feature.recovery.object_stores import KEYS, LARGE, Contract, StoreTest, signed_curl
from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, free_ports, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run_program, running
from harness.rpc import Rpc
from harness.s3_mock import KEY_ID, SECRET, xml

MINIO = pathlib.Path(os.environ.get("MINIO_BIN", "/usr/local/bin"), "minio")


@contextlib.contextmanager
def minio(max_versions):
    """Yields the endpoint of a server with a versioned s3://bucket, and the KMS key `k1`."""
    address = f"127.0.0.1:{free_ports(1)[0]}"
    with tempfile.TemporaryDirectory(prefix="cairn-it-") as home, open(f"{home}/log", "w") as log:
        variables = {"HOME": home, "PATH": os.defpath, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off",
                     "MINIO_CALLHOME_ENABLE": "off", "AWS_EC2_METADATA_DISABLED": "true",
                     "MINIO_ROOT_USER": KEY_ID, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_API_OBJECT_MAX_VERSIONS": str(max_versions),
                     "MINIO_KMS_SECRET_KEY": "k1:" + base64.b64encode(os.urandom(32)).decode()}
        with running(MINIO, "server", "--quiet", "--address", address, "objects", cwd=home, env=variables, stdout=log,
                     stderr=log):
            wait_for(lambda: signed_curl(f"http://{address}/bucket", "-XPUT").returncode == 0,
                     lambda: "MinIO:\n" + pathlib.Path(log.name).read_text()[-3000:], 120)
            signed_curl(f"http://{address}/bucket?versioning=", "-XPUT", "-Hcontent-type: application/xml",
                        "-d", xml("VersioningConfiguration", Status="Enabled")).check_returncode()
            yield f"http://{address}"


@unittest.skipUnless(MINIO.exists(), "needs MINIO_BIN")
class MinioTest(StoreTest, Contract):
    @classmethod
    def setUpClass(cls):
        cls.endpoint = cls.enterClassContext(minio(max_versions=100))

    def test_server_side_encryption(self):
        for options, shown in (({"AWS_SERVER_SIDE_ENCRYPTION": "AES256"}, b"AES256"), ({"AWS_SSE_KMS_KEY_ID": "k1"}, b"kms:k1")):
            for data in (b"small", LARGE):
                self.open(**options).put("o", data)
                self.assertIn(shown, signed_curl(f"{self.endpoint}/bucket/{self.home.name}/o", "-I").stdout)
                self.assertTrue(self.open().get("o") == data)

    def test_the_archive_outlives_the_limit_on_versions(self):
        endpoint = self.enterContext(minio(max_versions=2))
        variables = {name: os.environ[name] for name in ("PATH", "CAIRND", "CAIRNCTL")}
        self.enterContext(unittest.mock.patch.dict(os.environ, variables, clear=True, HOME=str(self.home),
                                                   AWS_ENDPOINT_URL=endpoint, **KEYS))
        node = self.enterContext(Cluster(cairnd_from_environment(), 1, ["--archive", self.url])).nodes[0]
        wait_for(lambda: node.metric("cairn_archive_restorable"), "the first base backup", 60)
        for _ in range(6):
            revision = Rpc(node.client).Put(key=b"k").header.revision
            wait_for(lambda: node.metric("cairn_archive_revision") == revision, node.log_text, 60)
        listed = run_program(CAIRNCTL, "history", "k", "--archive", self.url, stdin=b"").stdout
        self.assertEqual(listed.count(b"PUT"), 6)


if __name__ == "__main__":
    suite.main()
