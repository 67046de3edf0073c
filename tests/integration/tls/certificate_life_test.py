"""Revocation with `cairnctl cert` and through a CA's rotation, and reloads of certificates that are outside their dates."""
# ctest: TIER ci SECONDS 20

import pathlib
import shutil
import tempfile
import unittest

from harness import suite
from harness.cluster import http_get, wait_for, wait_for_log
from harness.ctl import CAIRNCTL, Background
from harness.pki import Authority, TlsCluster, client_context, valid_between
from harness.programs import run, run_program
from harness.rpc import Rpc, outcome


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

    def reissue(self, name, keep_as):
        """Deletes a pair and issues it again. Afterwards its old certificate is back under another name."""
        old = (self.directory / f"{name}.crt").read_bytes()
        for end in ("crt", "key"):
            (self.directory / f"{name}.{end}").unlink()
        self.cert("issue", name)
        (self.directory / f"{keep_as}.crt").write_bytes(old)

    def test_a_name_covers_the_certificates_that_were_deleted(self):
        self.reissue("a", keep_as="c")
        self.assertIn("2 certificates", self.cert("revoke", "a"))
        self.assertEqual(self.revoked(), ["a", "c"])

    def test_the_current_certificate_can_be_kept(self):
        self.assertIn("no earlier certificate", self.cert("revoke", "a", "--keep-current", code=128))
        self.reissue("a", keep_as="c")
        self.cert("revoke", "a", "--keep-current")
        self.assertEqual(self.revoked(), ["c"])

    def test_a_directory_without_a_record_gets_one_and_needs_no_file_to_revoke(self):
        (self.directory / "ca.issued").unlink()
        self.cert("init", "--hosts=n1")
        (self.directory / "a.crt").rename(self.directory / "away")
        self.cert("revoke", "a")
        (self.directory / "away").rename(self.directory / "a.crt")
        self.assertEqual(self.revoked(), ["a"])

    def test_the_file_is_one_list_in_der_form_with_the_entries_of_an_earlier_authority(self):
        """etcd reads only the first list, from 3.6 on only as DER, and before that nothing may follow it."""
        def openssl(*words):
            return run_program("openssl", *words, cwd=self.directory, stdin=b"").stdout

        self.cert("revoke", "a")
        serials = [openssl("x509", "-in", "a.crt", "-noout", "-serial")]
        earlier = openssl("crl", "-in", "ca.crl", "-outform", "PEM")
        shutil.rmtree(self.directory)
        self.cert("init", "--hosts=n1")
        file = self.directory / "ca.crl"
        file.write_bytes(file.read_bytes() + earlier)
        self.cert("revoke", "root")
        serials.append(openssl("x509", "-in", "root.crt", "-noout", "-serial"))
        self.assertEqual(openssl("crl", "-in", "ca.crl", "-outform", "DER"), file.read_bytes())
        text = openssl("crl", "-in", "ca.crl", "-noout", "-text")
        for expected in (b"Version 2", *(serial.strip().removeprefix(b"serial=") for serial in serials)):
            self.assertIn(expected, text)

    def test_a_damaged_list_and_the_authority_are_refused(self):
        self.assertIn("ca.crt", self.cert("revoke", "ca", code=None))
        self.assertNotIn("Serial Number", run("openssl", "crl", "-in", self.directory / "ca.crl", "-text", "-noout"))
        (self.directory / "ca.crl").write_text("damaged")
        for verb in ("revoke", "renew"):
            self.assertIn("Error", self.cert(verb, "a", code=None))
        self.assertEqual((self.directory / "ca.crl").read_text(), "damaged")


def is_served(node, context):
    try:
        return http_get(node.client, "/version", context=context)[0] == 200
    except OSError:
        return False


def as_der(authority):
    return run_program("openssl", "crl", "-in", authority.crl, "-outform", "DER", stdin=b"").stdout


def expired_authority(authority):
    authority.request("expired", "-addext", "basicConstraints=critical,CA:TRUE", "-keyout", "old.key", "-out", "request")
    authority.ca("-notext", "-selfsign", "-keyfile", "old.key", "-in", "request", "-out", "old.crt", *valid_between(-2, -1))
    return authority.directory / "old.crt"


class Rotation(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(TlsCluster(nodes=1))
        (self.node,), self.old, self.new = self.cluster.nodes, self.cluster.authority, Authority(self.cluster.directory)
        self.file, self.empty = self.old.crl, self.old.crl.read_bytes()
        self.leaked = self.revoke(self.old)
        wait_for(lambda: not is_served(self.node, self.leaked), "the revocation")
        wait_for(lambda: self.node.log_text().count("reloaded the TLS files") == 2, "both ports to take the list")
        self.cluster.reloading(lambda: self.cluster.trust(self.old, self.new))

    def revoke(self, authority):
        pair = authority.issue("leaked")
        authority.revoke(pair[0])
        return client_context(self.cluster.ca, pair)

    def install(self, content):
        self.cluster.reloading(lambda: self.file.write_bytes(content))

    def failing(self):
        return self.node.metric('cairn_tls_reload_failing{port="client"}')

    def test_the_new_list_does_not_undo_the_old_one_but_its_own_authority_can(self):
        second = self.revoke(self.new)
        self.install(self.new.crl.read_bytes())
        self.assertEqual([is_served(self.node, each) for each in (self.leaked, second, self.node.context)], [False, False, True])
        self.assertIn("stays in force only until a restart", self.node.log_text())
        self.assertEqual(self.failing(), 1)
        self.install(self.new.crl.read_bytes() + self.empty)
        self.assertEqual((is_served(self.node, self.leaked), self.failing()), (True, 0))

    def test_lists_in_both_forms_can_be_joined_in_any_order(self):
        second = self.revoke(self.new)
        pem, der = self.old.crl.read_bytes(), as_der(self.new)
        for joined in (pem + der, der + pem):
            self.node.kill()
            self.file.write_bytes(joined)
            self.node.start()
            self.cluster.wait_ready()
            self.assertEqual([is_served(self.node, each) for each in (self.leaked, second)], [False, False])
        self.file.write_bytes(pem + der[:-1])
        wait_for_log(self.node, "a revocation list is truncated")


class Dates(unittest.TestCase):
    def test_a_reload_takes_no_file_whose_only_authority_has_expired_but_takes_revocations(self):
        cluster = self.enterContext(TlsCluster(nodes=1))
        (node,), revoked = cluster.nodes, cluster.authority.issue("revoked")
        context, expired = client_context(cluster.ca, revoked), expired_authority(cluster.authority)
        shutil.copy(expired, cluster.ca)
        wait_for(lambda: "each of its CAs has expired" in node.log_text() or not cluster.healthy(node), "the reload")
        self.assertTrue(is_served(node, context))
        cluster.authority.revoke(revoked[0])
        wait_for(lambda: not is_served(node, context), "the revocation")
        self.assertTrue(cluster.healthy(node))
        self.assertEqual(node.metric('cairn_tls_reload_failing{port="client"}'), 1)
        pathlib.Path(cluster.ca).write_text(expired.read_text() + cluster.authority.file.read_text())
        wait_for(lambda: node.metric('cairn_tls_reload_failing{port="client"}') == 0, "a bundle with one valid CA")

    def test_a_client_keeps_its_files_if_the_new_ones_have_expired(self):
        cluster = self.enterContext(TlsCluster(nodes=1))
        (node,), pair = cluster.nodes, cluster.authority.issue("watcher")
        ca = shutil.copy(cluster.ca, cluster.directory / "own-ca.crt")
        cluster.etcdctl(node, "put", "k", "before")
        watch = self.enterContext(Background(node.client, f"--cacert={ca}", f"--cert={pair[0]}", f"--key={pair[1]}",
                                             "watch", "k", "--rev=1"))
        watch.expect(b"before")
        expired = expired_authority(cluster.authority), *cluster.authority.issue("watcher", valid_between(-2, -1))
        for source, target in zip(expired, (ca, *pair)):
            shutil.copy(source, target)
        node.kill()
        node.start()
        cluster.wait_ready()
        cluster.etcdctl(node, "put", "k", "after")
        watch.expect(b"after")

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
