"""Revocation with `cairnctl cert`, and reloads of certificates that are outside their dates."""

import pathlib
import tempfile
import unittest

import suite
from cluster import http_get, wait_for, wait_for_log
from ctl import CAIRNCTL
from pki import TlsCluster, client_context, valid_between
from programs import run, run_program
from rpc import Rpc, outcome


class Revocation(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cert("init", "--hosts=n1")
        for name in "abc":
            self.cert("issue", name)

    def cert(self, *arguments, code=0):
        done = run_program(CAIRNCTL, "cert", *arguments, "--dir", self.directory, code=code)
        return done.stdout + done.stderr

    def revoked(self):
        """As OpenSSL sees it, which also checks the list's signature and dates."""
        def verdict(name):
            done = run_program("openssl", "verify", "-crl_check", "-CAfile=ca.crt", "-CRLfile=ca.crl", f"{name}.crt",
                               cwd=self.directory, code=None)
            self.assertRegex(done.stdout + done.stderr, "OK|certificate revoked")
            return done.returncode
        return [name for name in "abc" if verdict(name)]

    def test_the_list_only_grows(self):
        self.assertEqual(self.revoked(), [])
        for name in "aab":
            self.cert("revoke", name)
        self.cert("init", "--hosts=n2")
        self.assertIn("absent.crt does not exist", self.cert("revoke", "c", "absent", code=128))
        self.cert("renew", "ca")
        self.assertEqual(self.revoked(), ["a", "b"])

    def test_a_revoked_certificate_is_not_renewed(self):
        self.cert("revoke", "a")
        renewed = self.cert("renew", "--days=9")
        self.assertEqual(("/a.crt" in renewed, "/b.crt" in renewed), (False, True))
        self.assertIn("a.crt is revoked", self.cert("renew", "a", code=1))

    def test_a_damaged_list_and_the_authority_are_refused(self):
        self.assertIn("ca.crt", self.cert("revoke", "ca", code=None))
        self.assertNotIn("Serial Number", run("openssl", "crl", "-in", self.directory / "ca.crl", "-text", "-noout"))
        (self.directory / "ca.crl").write_text("damaged")
        for verb in ("revoke", "renew"):
            self.assertIn("Error", self.cert(verb, "a", code=None))
        self.assertEqual((self.directory / "ca.crl").read_text(), "damaged")


class Dates(unittest.TestCase):
    def test_a_reload_waits_for_valid_dates(self):
        def dated(*seconds):
            return cluster.authority.issue("member", valid_between(*(each / 86400 for each in seconds)))

        cluster = self.enterContext(TlsCluster(nodes=1))
        node = cluster.nodes[0]
        for pair, complaint in ((dated(3600, 7200), "not yet valid"), (dated(-7200, -3600), "expired")):
            cluster.install(node, pair)
            wait_for_log(node, complaint)
            self.assertTrue(cluster.healthy(node))
        self.assertNotIn("reloaded the TLS files", node.log_text())
        revoked = cluster.authority.issue("revoked")
        context = client_context(cluster.ca, revoked)
        self.assertEqual(http_get(node.client, "/version", context=context)[0], 200)
        watch = Rpc(node.client, files=(cluster.ca, *revoked)).stream("Watch").send(create_request={"key": b"k"})
        self.addCleanup(watch.close)
        watch.read()
        cluster.authority.revoke(revoked[0])
        self.assertIn("UNAVAILABLE", outcome(watch.read))
        self.assertRaises(OSError, http_get, node.client, "/version", context=context)
        wait_for(lambda: node.log_text().count("reloaded the TLS files") == 2, "both ports to take the list")
        cluster.reloading(lambda: cluster.install(node, dated(4, 3600)))
        wait_for(lambda: cluster.healthy(node), "a handshake with the new certificate")


if __name__ == "__main__":
    suite.main()
