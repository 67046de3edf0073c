"""Only a process with a peer certificate for its address, or with the join secret, joins a self-managed cluster."""
# ctest: TIER ci SECONDS 10

import unittest

from harness import suite
from harness.pki import Authority, TlsCluster
from harness.self_managed import managed, resize, run, wait_for_reason, wait_until_ready

ROOT = "--user=root:password"


class AccessTest(unittest.TestCase):
    def assert_refused(self, node, text):
        code, log = node.start_refused()
        self.assertEqual(code, 1)
        self.assertIn(text, log)

    def test_authentication_needs_a_secret_that_the_newcomer_shares(self):
        with managed(1) as cluster:
            def secret(name, text):
                (cluster.directory / name).write_text(text)
                return [f"--join-secret-file={cluster.directory / name}"]

            first, newcomer = cluster.nodes[0], cluster.new_node("n2")
            run(first, "cluster", "resize", "2")
            run(first, "user", "add", "root:password")
            run(first, "user", "add", "other:password")
            self.assertIn("needs --join-secret-file", run(first, "auth", "enable", code=1))
            first.kill()
            first.extra = secret("right", "r" * 32)
            first.start()
            wait_until_ready(first)
            run(first, "auth", "enable")
            self.assertIn("permission denied", run(first, "cluster", "resize", "3", "--user=other:password", code=1))
            for newcomer.extra, text in (([], "differs from the leader's"),
                                         (secret("wrong", "w" * 32), "differs from the leader's"),
                                         (secret("short", "\n"), "16 to 4096 bytes")):
                self.assert_refused(newcomer, text)
            self.assertEqual(len(run(first, "member", "list", ROOT).splitlines()), 1)
            newcomer.extra = secret("line", "r" * 32 + "\r\n")
            newcomer.start()
            self.assertEqual(resize(first, ROOT), ["n1", "n2"])
            self.assertNotIn("r" * 32, first.log_text() + newcomer.log_text())
            first.kill()
            first.extra = []
            self.assert_refused(first, "needs --join-secret-file")

    def test_a_certificate_must_be_valid_for_the_claimed_address(self):
        with TlsCluster(1, ["--self-managed"]) as cluster:
            first, newcomer = cluster.nodes[0], cluster.new_node("n2")
            run(first, "cluster", "resize", "2")
            cluster.secure(newcomer)
            flags, address = newcomer.extra, newcomer.peer

            newcomer.extra = [*flags, f"--initial-advertise-peer-urls=http://{address}"]
            self.assert_refused(newcomer, "needs https peer URLs")

            newcomer.extra, newcomer.peer = flags, address.replace("127.0.0.1", "127.0.0.2")
            newcomer.start()
            wait_for_reason(newcomer, "certificate is not valid")
            newcomer.kill()

            certificate, key = Authority(cluster.directory).issue("member")
            newcomer.extra, newcomer.peer = [*flags, f"--peer-cert-file={certificate}", f"--peer-key-file={key}"], address
            newcomer.start()
            wait_for_reason(newcomer, "does not respond")
            newcomer.kill()

            newcomer.extra = [*flags, "--initial-cluster-token=other"]
            newcomer.start()
            wait_for_reason(newcomer, "another --initial-cluster-token")
            newcomer.kill()
            self.assertEqual(len(run(first, "member", "list").splitlines()), 1)

            newcomer.extra = flags
            newcomer.start()
            self.assertEqual(resize(first), ["n1", "n2"])


if __name__ == "__main__":
    suite.main()
