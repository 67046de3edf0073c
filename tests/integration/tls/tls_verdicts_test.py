"""cairnd and cairnctl, and with it the C++ client, accept exactly the certificates that etcd and etcdctl accept.

These are the common setups; tls_verdicts_all_test.py has the rest.
"""
# ctest: TIER default SECONDS 10

import contextlib
import os
import pathlib
import socket
import ssl
import subprocess
import tempfile
import unittest

from harness import suite
from harness.certificates import revocation_list
from harness.cluster import Cluster, cairnd_from_environment
from harness.ctl import CAIRNCTL
from harness.pki import HTTP2_PREFACE
from harness.programs import running
from tls.tls_setups import HOST, Generator

ENVIRONMENT = {name: value for name, value in os.environ.items()
               if not name.lower().endswith("_proxy") and not name.startswith(("ETCD", "CAIRNCTL_"))} | {"ETCDCTL_API": "3"}


def tls_context(side, chain_file, key_file):
    """One that presents anything, and verifies nothing."""
    context = ssl.SSLContext(side)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    context.load_cert_chain(chain_file, key_file)
    return context


def is_served(address, context, request):
    host, port = address.split(":")
    try:
        with socket.create_connection((host, port), 60) as plain, context.wrap_socket(plain) as connection:
            connection.sendall(request)
            return connection.recv(1) != b""
    except (ssl.SSLError, ConnectionError):
        return False


def is_trusted(listener, context):
    """Whether the next client sends data to a server with this context."""
    context.set_alpn_protocols(["h2", "http/1.1"])
    with listener.accept()[0] as plain:
        plain.settimeout(60)
        try:
            with context.wrap_socket(plain, server_side=True) as connection:
                return connection.recv(1) != b""
        except (ssl.SSLError, ConnectionError):
            return False


@contextlib.contextmanager
def dialling(command, **variables):
    """Runs `command(address)`, and gives the listener at that address."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(60)
        with running(*command(f"127.0.0.1:{listener.getsockname()[1]}"), env=ENVIRONMENT | variables, stdout=subprocess.DEVNULL,
                     stderr=subprocess.DEVNULL):
            yield listener


class VerdictsTest(unittest.TestCase):
    maxDiff = None

    @staticmethod
    def generate(generator):
        wildcard = generator.chain("wildcard", leaf={"names": ("DNS:*.store", "IP:127.0.0.1")})
        return [*generator.issuers(), *generator.revocations(), wildcard]

    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="cairn-it-")))
        generator = Generator(cls.directory)
        cls.setups = {setup.title: setup for setup in cls.generate(generator)}
        cls.files = {title: (cls.write(f"{number}.crt", setup.presented), setup.presented[0].key.file)
                     for number, (title, setup) in enumerate(cls.setups.items())}
        cls.ca = cls.write("ca.crt", [each for setup in cls.setups.values() for each in setup.trusted])
        cls.crl = cls.directory / "crl"
        serials = [serial for setup in cls.setups.values() for serial in setup.revoked]
        cls.crl.write_bytes(revocation_list(generator.root(), serials))

    @classmethod
    def write(cls, name, certificates):
        (cls.directory / name).write_text("".join(each.pem for each in certificates))
        return cls.directory / name

    def assert_same(self, ours, theirs):
        self.assertEqual(set(theirs.values()), {True, False})
        expected = {title: accepted and not self.setups[title].weak for title, accepted in theirs.items()}
        self.assertEqual({title: "accepted" if accepted else "rejected" for title, accepted in ours.items()
                          if accepted != expected[title]}, {})

    def pair_flags(self, prefix):
        return [f"{prefix}cert-file={self.files['plain'][0]}", f"{prefix}key-file={self.files['plain'][1]}"]

    def listener_verdicts(self, binary, port, request):
        """Only one port has the CA, because a peer port that shares its CA with clients rejects their certificates."""
        prefix, flags = {"client": ("--", [f"--client-cert-allowed-hostname={HOST}", f"--client-crl-file={self.crl}"]),
                         "peer": ("--peer-", [f"--peer-crl-file={self.crl}"])}[port]
        cluster = Cluster(binary, 1, [*flags, *self.pair_flags("--"), *self.pair_flags("--peer-"),
                                      f"{prefix}trusted-ca-file={self.ca}", f"{prefix}client-cert-auth"])
        node = cluster.nodes[0]
        node.scheme, node.context = "https", tls_context(ssl.PROTOCOL_TLS_CLIENT, *self.files["plain"])
        with cluster:
            return {title: is_served(getattr(node, port), tls_context(ssl.PROTOCOL_TLS_CLIENT, *files), request)
                    for title, files in self.files.items()}

    def test_client_and_peer_ports(self):
        version = b"GET /version HTTP/1.0\r\n\r\n"
        for port, request in (("client", version), ("peer", HTTP2_PREFACE)):
            with self.subTest(port):
                self.assert_same(self.listener_verdicts(cairnd_from_environment(), port, request),
                                 self.listener_verdicts("etcd", port, version))

    def client_trusts(self, program, title, *flags, **variables):
        def command(address):
            return [program, f"--endpoints=https://{address}", "--dial-timeout=60s",
                    "--command-timeout=60s", *flags, "get", "k"]

        with dialling(command, **variables) as listener:
            return is_trusted(listener, tls_context(ssl.PROTOCOL_TLS_SERVER, *self.files[title]))

    def test_command_line_clients(self):
        theirs, ours = {}, {}
        for title, setup in self.setups.items():
            ca = self.write("own-ca.crt", setup.trusted or self.setups["plain"].trusted)
            theirs[title] = self.client_trusts("etcdctl", title, f"--cacert={ca}")
            ours[title] = self.client_trusts(CAIRNCTL, title, f"--cacert={ca}")
        self.assert_same(ours, theirs)


if __name__ == "__main__":
    suite.main()
