"""An environment variable that asks for authentication is honoured or refused."""
# ctest: TIER ci SECONDS 20

import os
import unittest.mock

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import ctl
from harness.self_managed import findings, run, wait_until_ready

PASSWORD = "s3cret pw"
ROOT = f"--user=root:{PASSWORD}"
UNENFORCEABLE = (("ETCD_ROOT_PASSWORD", PASSWORD * 9, []),
                 ("ETCD_CFG_CLIENT_CERT_AUTH", "true", []), ("ETCD_CFG_PEER_CLIENT_CERT_AUTH", "true", []),
                 ("ETCD_ROOT_PASSWORD", PASSWORD, ["--self-managed"]))


def variables(**values):
    return unittest.mock.patch.dict(os.environ, values)


class AuthVariablesTest(unittest.TestCase):
    def unstarted(self):
        cluster = Cluster(cairnd_from_environment(), 1, ["--log-level=debug"])
        self.addCleanup(cluster.close)
        return cluster.nodes[0]

    def assert_needs_the_password(self, node):
        wait_until_ready(node)
        self.assertIn("user name is empty", run(node, "put", "k", "v", code=1))
        run(node, ROOT, "put", "k", "v")
        self.assertNotIn("s3cret", node.log_text() + str(findings(node)))

    def test_the_password_applies_from_the_first_start(self):
        for allows_none in ("yes", "no"):
            with self.subTest(allows_none), variables(ETCD_ROOT_PASSWORD=PASSWORD, ALLOW_NONE_AUTHENTICATION=allows_none):
                node = self.unstarted()
                node.start()
                self.assert_needs_the_password(node)

    def test_both_forms_apply_beside_a_configuration_file_and_the_file_form_wins(self):
        for has_file in (False, True):
            node = self.unstarted()
            config, secret = node.data.with_name("etcd.yaml"), node.data.with_name("password")
            config.write_text(f"data-dir: {node.data}\nlisten-client-urls: http://{node.client}\n"
                              f"listen-peer-urls: {node.peer_url}\n")
            secret.write_text(PASSWORD + "\n")
            with self.subTest(has_file), variables(ETCD_ROOT_PASSWORD="other" if has_file else PASSWORD,
                                                   ETCD_ROOT_PASSWORD_FILE=str(secret) if has_file else ""):
                node.run([node.cluster.binary, f"--config-file={config}"])
                self.assert_needs_the_password(node)

    def test_what_cannot_be_enforced_stops_every_start(self):
        node = self.unstarted()
        for name, value, node.extra in UNENFORCEABLE:
            with variables(**{name: value}):
                code, said = node.start_refused()
            self.assertEqual((code, (node.data / "identity").exists()), (2, False))
            self.assertIn(name, said.splitlines()[-1])
        node.extra = []
        with variables(ALLOW_NONE_AUTHENTICATION="Yes", ETCD_ROOT_PASSWORD="", ETCD_CFG_CLIENT_CERT_AUTH="false"):
            node.start()
        wait_until_ready(node)
        node.kill()
        for name, value, node.extra in UNENFORCEABLE:
            with variables(**{name: value}):
                self.assertIn(name, node.start_refused()[1])
        self.assertNotIn("s3cret", node.log_text())

    def test_a_password_with_text_that_nobody_sees_or_means_is_not_set(self):
        node = self.unstarted()
        file = node.data.with_name("password")
        for text in (f"{PASSWORD} ", f"\t{PASSWORD}", f"{PASSWORD}\u00a0", f"{PASSWORD}\u200b"):
            file.write_text(text + "\n")
            for name, value in (("ETCD_ROOT_PASSWORD", text), ("ETCD_ROOT_PASSWORD_FILE", str(file))):
                with variables(**{name: value}):
                    self.assertIn("begins or ends with a space", node.start_refused()[1])
        with variables(ETCD_ROOT_PASSWORD=f"{PASSWORD} # of root"):
            self.assertIn("end in a comment", node.start_refused()[1])
        with variables(ETCD_ROOT_PASSWORD=f'"{PASSWORD}"'):
            self.assertIn("is in quotes", node.start_refused()[1])
        node.extra = [f"--root-password-file={file}"]
        self.assertIn("--root-password-file: the password", node.start_refused()[1])
        file.write_text(PASSWORD + "\n")
        node.start()
        self.assert_needs_the_password(node)
        said = ctl(node.client, ROOT, "user", "passwd", "root", "--interactive=false", stdin=b"other \n", code=128)
        self.assertIn(b"begins or ends with a space", said)

    def test_a_store_that_has_such_a_password_still_starts(self):
        with Cluster(cairnd_from_environment(), 1) as cluster:
            (node,) = cluster.nodes
            run(node, "user", "add", f"root:{PASSWORD} ")
            run(node, "auth", "enable")
            node.kill()
            with variables(ETCD_ROOT_PASSWORD=f"{PASSWORD} "):
                node.start()
            wait_until_ready(node)
            run(node, f"{ROOT} ", "put", "k", "v")

    def test_a_store_that_must_not_be_open_serves_only_while_authentication_is_on(self):
        node = self.unstarted()
        for node.extra in (["--self-managed"], []):
            with variables(ALLOW_NONE_AUTHENTICATION="no"):
                self.assertIn("ALLOW_NONE_AUTHENTICATION", node.start_refused()[1])
        for has_auth in (False, True):
            node.start()
            wait_until_ready(node)
            for words in [("user", "add", f"root:{PASSWORD}"), ("auth", "enable")] * has_auth:
                run(node, *words)
            node.kill()
            with variables(ALLOW_NONE_AUTHENTICATION="no"):
                node.start()
            if has_auth:
                self.assert_needs_the_password(node)
                run(node, ROOT, "auth", "disable", code=1)  # It takes effect, so the member no longer responds.
            wait_for(lambda: node.log_text().count("serving no clients while") > has_auth, "the reason")
            self.assertIn("not available until", run(node, "get", "k", "--command-timeout=1s", code=1))
            node.kill()

    def test_the_password_applies_to_a_store_in_use_and_before_the_last_founder_starts(self):
        with Cluster(cairnd_from_environment(), 1) as cluster:
            (node,) = cluster.nodes
            run(node, "put", "k", "v")
            node.kill()
            with variables(ETCD_ROOT_PASSWORD=PASSWORD):
                node.start()
            self.assert_needs_the_password(node)
        cluster = Cluster(cairnd_from_environment())
        self.addCleanup(cluster.close)
        with variables(ETCD_ROOT_PASSWORD=PASSWORD):
            for node in cluster.nodes[:2]:
                node.start()
        self.assert_needs_the_password(node)


if __name__ == "__main__":
    suite.main()
