"""Flags of etcd whose effect a client sees."""
# ctest: TIER ci SECONDS 10

import socket
import struct
import tempfile
import time
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, free_ports, http_get
from harness.http2_mock import ACK, PING, SETTINGS
from harness.pki import Authority, TlsCluster, client_context
from harness.rpc import Rpc, outcome

GOAWAY, MAX_CONCURRENT_STREAMS = 7, 3


class Frames:
    """An HTTP/2 connection without streams."""

    def __init__(self, test, node):
        self.socket = test.enterContext(socket.create_connection(node.client.split(":"), timeout=30))
        if node.context:
            self.socket = test.enterContext(node.context.wrap_socket(self.socket, server_hostname="127.0.0.1"))
        self.input = test.enterContext(self.socket.makefile("rb"))
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send(SETTINGS)
        self.settings = dict(struct.iter_unpack(">HI", self.read(SETTINGS)))
        self.send(SETTINGS, flags=ACK)

    def send(self, kind, payload=b"", flags=0):
        self.socket.sendall(len(payload).to_bytes(3, "big") + bytes([kind, flags, 0, 0, 0, 0]) + payload)

    def read(self, kind):
        """The payload of the next such frame, or None if the server ends the connection."""
        while (head := self.input.read(9)) and head[3] != GOAWAY:
            payload = self.input.read(int.from_bytes(head[:3], "big"))
            if head[3] == kind:
                return payload
        return None

    def survives_pings(self):
        for _ in range(6):
            time.sleep(0.1)
            self.send(PING, bytes(8))
            if self.read(PING) is None:
                return False
        return True


class ClientFlags(unittest.TestCase):
    def start(self, *flags):
        return self.enterContext(Cluster(cairnd_from_environment(), 1, flags)).nodes[0]

    def test_one_address_with_and_without_tls(self):
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        pair = authority.issue("member")
        for schemes in ("http", "https"), ("https", "http"):
            cluster = Cluster(cairnd_from_environment(), 1)
            node, = cluster.nodes
            node.extra = ["--listen-client-urls=" + ",".join(f"{scheme}://{node.client}" for scheme in schemes),
                          f"--cert-file={pair[0]}", f"--key-file={pair[1]}", f"--trusted-ca-file={authority.file}"]
            with cluster, socket.create_connection(node.client.split(":"), timeout=30) as silent:
                Rpc(node.client).Put(key=b"k", value=b"v")
                self.assertEqual(Rpc(node.client, files=(authority.file, *pair)).Range(key=b"k").kvs[0].value, b"v")
                context = client_context(authority.file, pair)
                self.assertEqual(http_get(node.client, "/health", context=context)[0], 200)
                self.assertRaises(OSError, http_get, node.client, "/health", context=client_context(authority.file))
                context.wrap_socket(silent, server_hostname="127.0.0.1").close()

    def test_keepalive_min_time(self):
        self.assertFalse(Frames(self, self.start()).survives_pings())
        self.assertTrue(Frames(self, self.start("--grpc-keepalive-min-time=50ms")).survives_pings())
        self.assertTrue(Frames(self, self.enterContext(TlsCluster(1)).nodes[0]).survives_pings())

    def test_a_silent_client_is_pinged_and_then_disconnected(self):
        connection = Frames(self, self.start("--grpc-keepalive-interval=1s", "--grpc-keepalive-timeout=1s"))
        self.assertIsNotNone(connection.read(PING))
        connection.socket.settimeout(15)  # Below the default timeout.
        self.assertIsNone(connection.read(PING))

    def test_limits_in_a_configuration_file(self):
        node = self.start()
        node.kill()
        file = node.cluster.directory / "etcd.yaml"
        file.write_text(f"name: {node.name}\ndata-dir: {node.data}\nlisten-client-urls: http://{node.client}\n"
                        f"listen-peer-urls: {node.peer_url}\ngrpc-keepalive-min-time: 50000000\nmax-concurrent-streams: 7\n")
        node.run([node.cluster.binary, f"--config-file={file}"])
        node.cluster.wait_ready()
        connection = Frames(self, node)
        self.assertEqual(connection.settings[MAX_CONCURRENT_STREAMS], 7)
        self.assertTrue(connection.survives_pings())

    def test_members_can_be_added_before_any_starts(self):
        urls = [f"http://127.0.0.1:{port}" for port in free_ports(3)]
        strict = Rpc(self.start().client)
        strict.MemberAdd(peerURLs=urls[:1])
        self.assertIn("not enough started members", outcome(strict.MemberAdd, peerURLs=urls[1:2]))
        rpc = Rpc(self.start("--strict-reconfig-check=false").client)
        added = [rpc.MemberAdd(peerURLs=[url]).member.ID for url in urls]
        rpc.MemberRemove(ID=added[0])
        only_voter = rpc.Put(key=b"k").header.member_id
        self.assertIn("unhealthy cluster", outcome(rpc.MemberRemove, ID=only_voter))


if __name__ == "__main__":
    suite.main()
