"""A CA file with more names than a TLS handshake can list."""
# ctest: TIER ci SECONDS 10

import pathlib
import ssl
import unittest

from harness import suite
from harness.ctl import ctl
from harness.pki import TlsCluster
from harness.programs import run


class CaBundleTest(unittest.TestCase):
    def test_clients_and_peers_connect(self):
        for count, listed in ((400, True), (1000, False)):  # A name takes 77 bytes.
            cluster = TlsCluster(2)
            model = ssl.PEM_cert_to_DER_cert(pathlib.Path(cluster.authority.issue("x" * 62)[0]).read_text())
            others = "".join(ssl.DER_cert_to_PEM_cert(model.replace(b"x" * 62, b"%062d" % i)) for i in range(count))
            pathlib.Path(cluster.ca).write_text(others + cluster.authority.file.read_text())
            with self.subTest(count), cluster:
                node, (certificate, key) = cluster.nodes[0], cluster.client_pair
                ctl(node.client, f"--cacert={cluster.ca}", f"--cert={certificate}", f"--key={key}", "--dial-timeout=30s",
                    "--command-timeout=30s", "put", "k", "v")
                self.assertEqual(cluster.etcdctl(node, "get", "k"), "k\nv")
                shown = run("openssl", "s_client", "-connect", node.client, "-cert", certificate, "-key", key, code=None,
                            stdin=b"", timeout=60)
                self.assertEqual(b"Acceptable client certificate CA names" in shown, listed)


if __name__ == "__main__":
    suite.main()
