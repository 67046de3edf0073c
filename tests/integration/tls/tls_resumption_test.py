"""TLS sessions are resumed in both versions, and only while a full handshake would succeed."""
# ctest: TIER ci SECONDS 20

import itertools
import socket
import ssl
import time
import unittest

from harness import suite
from harness.certificates import Certificate, Key, name, pem, revocation_list
from harness.cluster import wait_for
from harness.http2_mock import DATA, END_STREAM, HEADERS, headers, message
from harness.pki import HTTP2_PREFACE, TlsCluster, client_context, client_files
from harness.users import FAST, add_user, enable

VERSIONS = (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)
FULL, RESUMED, REJECTED = "full", "resumed", "rejected"


class ResumingClient:
    """Offers the session of its last accepted connection, which stays open."""

    def __init__(self, address, context):
        self.host, self.port = address.split(":")
        self.context, self.session, self.connection = context, None, None

    def close(self):
        if self.connection:
            self.connection.close()

    def connect(self):
        self.close()
        self.streams = itertools.count(1, 2)
        with socket.create_connection((self.host, self.port), timeout=20) as plain:
            try:
                self.connection = self.context.wrap_socket(plain, server_hostname=self.host, session=self.session)
                self.connection.sendall(HTTP2_PREFACE)
                self.frame()
            except (ssl.SSLError, ConnectionError):
                return REJECTED
        self.session = self.connection.session
        return RESUMED if self.connection.session_reused else FULL

    def read(self, size):
        data = b""
        while len(data) < size:
            if not (part := self.connection.recv(size - len(data))):
                raise ConnectionError
            data += part
        return data

    def frame(self):
        head = self.read(9)
        self.read(int.from_bytes(head[:3], "big"))
        return head[3], head[4]

    def may_read(self, key=b"key"):
        """Whether a gRPC Range gets a response message."""
        stream = next(self.streams).to_bytes(4, "big")
        head = headers({b":method": b"POST", b":scheme": b"https", b":authority": b"127.0.0.1",
                        b":path": b"/etcdserverpb.KV/Range", b"content-type": b"application/grpc", b"te": b"trailers"})
        kinds = set()
        try:
            for kind, flags, body in (head, (DATA, END_STREAM, message(b"\n%c%s" % (len(key), key))[2])):
                self.connection.sendall(len(body).to_bytes(3, "big") + bytes([kind, flags]) + stream + body)
            while True:
                kind, flags = self.frame()
                kinds.add(kind)
                if kind == HEADERS and flags & END_STREAM:
                    return DATA in kinds
        except (ssl.SSLError, ConnectionError):
            return False


class TlsResumption(unittest.TestCase):
    def setUp(self):
        self.cluster = TlsCluster(1, FAST)
        self.node = self.cluster.nodes[0]
        self.root = self.certificate("root", 1, None, ca=True)
        with open(self.cluster.ca, "a") as file:
            file.write(self.root.pem)
        self.enterContext(self.cluster)

    def certificate(self, subject, serial, issuer, **fields):
        return Certificate(name(subject), Key(self.cluster.directory / f"{subject}.key", "P-256"), serial, issuer, **fields)

    def chain(self, intermediate_days=(-1, 30), **fields):
        """The files of the user `app`, issued by an intermediate CA with the serial number 2."""
        intermediate = self.certificate("intermediate", 2, self.root, ca=True, days=intermediate_days)
        leaf = self.certificate("app", 3, intermediate, **fields)
        file = self.cluster.directory / "chain.crt"
        file.write_text(leaf.pem + intermediate.pem)
        return file, leaf.key.file

    def clients(self, pair, then=RESUMED):
        """One for each version. The third connection of TLS 1.3 uses a renewed ticket."""
        clients = [ResumingClient(self.node.client, client_context(self.cluster.ca, pair)) for _ in VERSIONS]
        for client, version in zip(clients, VERSIONS):
            self.addCleanup(client.close)
            client.context.maximum_version = version
            self.assertEqual([client.connect() for _ in range(3)], [FULL, then, then], version)
        return clients

    def assert_connect(self, clients, outcome):
        self.assertEqual([client.connect() for client in clients], [outcome] * len(clients))

    def restart(self, flags):
        self.node.kill()
        self.node.extra = flags
        self.node.start()
        self.cluster.wait_ready()

    def revoke(self, serial):
        revoked = pem("X509 CRL", revocation_list(self.root, [serial]))
        self.cluster.reloading(lambda: self.cluster.authority.crl.write_text(revoked))

    def test_the_certificate_still_names_the_user(self):
        add_user(enable(self.node, client_files(self.cluster)), "app")
        for client in self.clients(self.chain()):
            self.assertEqual([client.may_read(key) for key in (b"app/key", b"other")], [True, False])

    def test_without_client_certificates(self):
        self.restart([flag for flag in self.node.extra if not flag.startswith(("--client-", "--trusted-"))])
        self.assertTrue(all(client.may_read() for client in self.clients(None)))

    def test_a_reload_closes_a_resumed_connection_only_if_its_chain_is_revoked(self):
        clients, witnesses = self.clients(self.chain()), self.clients(self.cluster.client_pair)
        self.cluster.reloading(lambda: self.cluster.authority.revoke(self.cluster.client_pair[0]))
        wait_for(lambda: not any(each.may_read() for each in witnesses), "the revoked leaf's connections to close")
        self.assert_connect(witnesses, REJECTED)
        self.assertTrue(all(client.may_read() for client in clients))
        self.revoke(2)
        wait_for(lambda: not any(each.may_read() for each in clients), "the revoked CA's connections to close")
        self.assert_connect(clients, REJECTED)

    def test_a_removed_authority(self):
        removed, kept = self.clients(self.chain()), self.clients(self.cluster.client_pair)
        self.cluster.reloading(lambda: self.cluster.trust(self.cluster.authority))
        self.assert_connect(removed, REJECTED)
        self.assert_connect(kept, FULL)
        self.assert_connect(kept, RESUMED)

    def test_an_expired_leaf_or_intermediate(self):
        seconds = 6
        days = (-1, seconds / 86400)
        clients = self.clients(self.chain(days=days)) + self.clients(self.chain(intermediate_days=days))
        time.sleep(seconds + 1)
        self.assert_connect(clients, REJECTED)

    def test_allowed_names_hold_across_restarts_and_ports(self):
        unnamed = self.clients(self.chain())
        self.restart([*self.node.extra, "--client-cert-allowed-hostname=127.0.0.1", "--peer-cert-allowed-cn=member"])
        self.assert_connect(unnamed, REJECTED)
        named = self.clients(self.cluster.client_pair)
        for client in named:
            client.host, client.port = self.node.peer.split(":")
        self.assert_connect(named, REJECTED)

    def test_a_chain_too_large_for_a_ticket_gets_full_handshakes(self):
        self.clients(self.chain(names=[f"DNS:host-{number:04}.example" for number in range(3000)]), then=FULL)


if __name__ == "__main__":
    suite.main()
