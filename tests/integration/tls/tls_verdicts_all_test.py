"""As tls_verdicts_test.py, with every setup, odd files, the system's CAs, and members that dial.

TLS_SEED and TLS_MIXED choose other or more random setups.
"""
# ctest: TIER release SECONDS 60

import contextlib
import os
import socket
import ssl

from harness import suite
from harness.certificates import pem
from harness.cluster import Cluster, cairnd_from_environment
from harness.programs import run_program
from tls import tls_verdicts_test
from tls.tls_verdicts_test import CAIRNCTL, ENVIRONMENT, dialling, is_trusted, tls_context


class AllVerdictsTest(tls_verdicts_test.VerdictsTest):
    @staticmethod
    def generate(generator):
        return [*generator.fixed(), *generator.mixed(int(os.environ.get("TLS_SEED", 1)), int(os.environ.get("TLS_MIXED", 20)))]

    def test_system_authorities(self):
        store = self.directory / "store"
        store.mkdir()
        file = self.write("store/any name", self.setups["plain"].trusted)
        for variables, expected in (({"SSL_CERT_FILE": str(file)}, True),
                                    ({"SSL_CERT_DIR": f"/missing:{store}"}, True), ({}, False)):
            for program in ("etcdctl", CAIRNCTL):
                self.assertEqual(self.client_trusts(program, "plain", **variables), expected, (program, variables))
        for binary in ("etcd", cairnd_from_environment()):
            with self.member(binary, [], SSL_CERT_FILE=str(file)) as listener:
                self.assertTrue(is_trusted(listener, tls_context(ssl.PROTOCOL_TLS_SERVER, *self.files["plain"])), binary)

    def test_ca_files_with_other_text(self):
        good, other = self.setups["plain"].trusted[0].pem, self.setups["CA renewed with its key"].trusted[0].pem
        begin, *body, end = good.splitlines()
        texts = [good + "---", good + "- renewed each year\n", "-- note\n" + good, good + "\0", good + other[:200],
                 other[:200] + "\n" + good, other.replace("M", "!") + good, f"{begin}\nNote: ours\n\n{''.join(body)}\n{end}",
                 "\n".join([begin, *(f"{line[:9]} {line[9:]}" for line in body), end]), good.replace("\n", "\r\n"),
                 good.replace("CERTIFICATE", "X509 CERTIFICATE"), other + "".join(f"# {line}\n" for line in good.splitlines()),
                 other + good[:-30], other + good.replace("END CERTIFICATE", "END KEY")]
        file = self.directory / "text.crt"
        verdicts = {"etcdctl": [], CAIRNCTL: []}
        for text in texts:
            file.write_text(text)
            for program, list_ in verdicts.items():
                list_.append(self.client_trusts(program, "plain", f"--cacert={file}"))
        self.assertEqual(verdicts[CAIRNCTL], verdicts["etcdctl"])
        file.write_text(good + pem("CERTIFICATE", b"no DER"))
        with socket.create_server(("127.0.0.1", 0)) as listener:
            for program in verdicts:
                endpoint = f"127.0.0.1:{listener.getsockname()[1]}"
                done = run_program(program, f"--endpoints={endpoint}", f"--cacert={file}", "get", "k", code=None, stdin=b"",
                                   env=ENVIRONMENT, timeout=60)
                self.assertNotEqual(done.returncode, 0)
                self.assertRegex(done.stderr, b"x509: malformed|truncated or damaged")

    @contextlib.contextmanager
    def member(self, binary, flags, **variables):
        """A member whose only peer is the listener that this gives."""
        cluster = Cluster(binary, 1)
        node = cluster.nodes[0]

        def command(address):
            return [binary, "--name=n1", f"--data-dir={node.data}", f"--listen-client-urls=http://{node.client}",
                    f"--advertise-client-urls=http://{node.client}", f"--listen-peer-urls=http://{node.peer}",
                    f"--initial-advertise-peer-urls=http://{node.peer}",
                    f"--initial-cluster=n1=http://{node.peer},n2=https://{address}", *flags]

        with contextlib.closing(cluster), dialling(command, **variables) as listener:
            yield listener

    def test_members_that_dial(self):
        titles = ["plain", "unknown CA", "subject of the CA", "self-signed with the subject of the CA",
                  "second CA of one name, the first without key ID", "names ('IP:127.0.0.2',)", "leaf with RSA-1024",
                  "first copy of the intermediate expired", "serial number of the sent intermediate is listed"]
        verdicts = []
        for binary in (cairnd_from_environment(), "etcd"):
            with self.member(binary, [*self.pair_flags("--peer-"), f"--peer-trusted-ca-file={self.ca}",
                                      f"--peer-crl-file={self.crl}"]) as listener:
                verdicts.append({title: is_trusted(listener, tls_context(ssl.PROTOCOL_TLS_SERVER, *self.files[title]))
                                 for title in titles})
        self.assert_same(*verdicts)

    def test_members_dial_with_their_versions_and_cipher_suites(self):
        v12, v13 = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3
        chacha = "--cipher-suites=TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305,TLS_RSA_WITH_3DES_EDE_CBC_SHA"
        cases = {("--tls-min-version=TLS1.3",): [("plain", v13, "ALL", True), ("plain", v12, "ALL", False)],
                 ("--tls-max-version=TLS1.2", chacha): [("plain", v13, "ALL", False), ("plain", v12, "AESGCM", False),
                                                        ("plain", v12, "CHACHA20", True), ("leaf with P-384", v12, "ALL", True)]}
        for flags, servers in cases.items():
            with self.member(cairnd_from_environment(), [f"--peer-trusted-ca-file={self.ca}", *flags]) as listener:
                for title, version, ciphers, expected in servers:
                    context = tls_context(ssl.PROTOCOL_TLS_SERVER, *self.files[title])
                    context.minimum_version = context.maximum_version = version
                    context.set_ciphers(ciphers)
                    self.assertEqual(is_trusted(listener, context), expected, (flags, title, version, ciphers))


if __name__ == "__main__":
    suite.main()
