"""The client port serves gRPC, JSON over both HTTP versions, and WebSocket with the same limits, identity and audit."""
# ctest: TIER ci SECONDS 40

import gzip
import http.client
import json
import os
import pathlib
import re
import socket
import subprocess
import threading
import unittest
from unittest import mock

import grpc
import websocket
from etcd3 import etcdrpc

from harness import suite
from harness.client import Client, filler
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.json_clients import Curl, as_json, check_json_calls, exchange, open_websocket, value_of_event
from harness.pki import TlsCluster, client_files
from harness.programs import running
from harness.rpc import Rpc, outcome
from harness.slow_link import SlowLink

CAIRND = cairnd_from_environment()
VERSIONS = ("1.1", "2")


class MemberTest(unittest.TestCase):
    def start(self, *flags, cluster=None):
        self.cluster = self.enterContext(cluster or Cluster(CAIRND, 1, flags))
        [self.node] = self.cluster.nodes
        self.files = client_files(self.cluster)
        self.rpc = Rpc(self.node.client, files=self.files)

    def curl(self, version="2"):
        return Curl(self.node.client, self.files, version)

    def enable_auth(self):
        self.rpc.UserAdd(name="root", password="secret")
        self.rpc.UserGrantRole(user="root", role="root")
        self.rpc.AuthEnable()

    def wait_for_watchers(self, count):
        wait_for(lambda: self.node.metric("etcd_debugging_mvcc_watcher_total") == count, f"{count} watchers")

    def grpc_watch(self, files):
        stream = Rpc(self.node.client, files=files).stream("Watch")
        self.addCleanup(stream.close)
        self.assertTrue(stream.send(create_request={"key": b"k"}).read().created)
        return stream

    def websocket_watch(self, files, **how):
        connection = open_websocket(self, self.node.client, "watch", files, **how)
        self.assertTrue(exchange(connection, create_request={"key": b"k"})["result"]["created"])
        return connection


class HttpTest(MemberTest):
    def check_http2(self):
        curl = self.curl()
        check_json_calls(self, curl)
        self.wait_for_watchers(0)
        self.assertEqual(json.loads(curl.request("/health").body)["health"], "true")
        self.assertEqual(curl.request("/missing").status, 404)
        self.assertEqual(curl.request("/v3/kv/put").status, 405)
        for header in ("Content-Length:", "Expect: 100-continue"):
            value = filler(header.encode(), 1_200_000)
            self.assertEqual(curl.post("kv/put", "-H", header, key=b"k", value=value)[0], 200)
            self.assertTrue(self.rpc.Range(key=b"k").kvs[0].value == value)

    def test_http2_without_tls(self):
        self.start("--memory-limit=256MiB")
        self.check_http2()

    def test_http2_with_alpn(self):
        self.start(cluster=TlsCluster(1))
        self.check_http2()

    def test_a_body_that_is_too_large_or_unwanted_gets_an_error(self):
        self.start()
        for version in VERSIONS:
            status, error = self.curl(version).post("kv/put", key=b"k", value=bytes(8 << 20))
            self.assertEqual((status, error["code"]), (429, 8))
        self.assertEqual(self.curl().request("/missing", body="x" * (2 << 20)).status, 404)

    def test_a_watch_gets_events_and_requests_while_its_body_is_open(self):
        self.start()
        for curl in map(self.curl, VERSIONS):
            # With a timeout of its own, curl reads no response while it waits for input.
            with running(*curl.command, "-N", "--max-time", "0", "-X", "POST", "-T", ".", f"{curl.url}/v3/watch",
                         stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
                (timeout := threading.Timer(60, process.kill)).start()
                self.addCleanup(timeout.cancel)
                for key in (b"a", b"b" * 20_000):
                    process.stdin.write(as_json(create_request={"key": key}).encode())
                    process.stdin.flush()
                    self.assertTrue(json.loads(process.stdout.readline())["result"]["created"])
                    self.rpc.Put(key=key, value=b"v")
                    self.assertEqual(value_of_event(process.stdout.readline()), b"v")
            self.wait_for_watchers(0)

    def test_a_connection_is_reused_after_an_open_body_has_ended(self):
        self.start()
        request = as_json(ID=self.rpc.LeaseGrant(TTL=60).ID).encode()
        connection = http.client.HTTPConnection(self.node.client, timeout=60)
        self.addCleanup(connection.close)
        for _ in range(2):
            connection.request("POST", "/v3/lease/keepalive", iter([request[:5], request[5:], b" " * 50_000, request]))
            response = connection.getresponse()
            self.assertEqual([json.loads(line)["result"]["TTL"] for line in response], ["60", "60"])
            self.assertFalse(response.will_close)

    def test_an_event_is_one_chunk_while_a_slow_reader_holds_the_memory_for_responses(self):
        self.start("--memory-limit=256MiB")
        self.rpc.Put(key=b"large", value=bytes(50_000))
        slow = Rpc(self.enterContext(SlowLink(self.node.client, 1e6)).address)
        self.addCleanup(slow.channel.close)
        reads = [slow.start("Range", key=b"large") for _ in range(1500)]
        wait_for(lambda: self.node.metric("cairn_response_bytes_in_flight") > 60e6, "the responses")
        revision = self.rpc.Put(key=b"k", value=bytes(300_000)).header.revision
        connection = http.client.HTTPConnection(self.node.client, timeout=60)
        self.addCleanup(connection.close)
        connection.request("POST", "/v3/watch", as_json(create_request={"key": b"k", "start_revision": revision}))
        response = connection.getresponse()
        _, event = (response.fp.read(int(response.fp.readline(), 16) + 2) for _ in range(2))
        self.assertEqual(len(value_of_event(event)), 300_000)
        self.assertFalse(all(read.done() for read in reads))

    def test_metrics_are_compressed_on_request(self):
        self.start()
        for version in VERSIONS:
            for accepted, compressed in (("", False), ("gzip;q=0", False), ("gzip", True), ("br, gzip;q=0.5", True)):
                response = self.curl(version).request("/metrics", "-H", f"Accept-Encoding: {accepted}")
                self.assertEqual(response.headers.get("content-encoding"), ["gzip"] if compressed else None)
                self.assertIn(b"\netcd_server_has_leader 1\n", gzip.decompress(response.body) if compressed else response.body)

    def test_the_poll_strategy_of_grpc_does_not_matter(self):
        with mock.patch.dict(os.environ, GRPC_POLL_STRATEGY="poll"):
            cluster = self.enterContext(Cluster(CAIRND))
        for node in cluster.nodes:
            self.assertEqual(Curl(node.client, version="1.1").post("kv/put", key=b"k")[0], 200)
        self.assertEqual(Rpc(node.client).Range(key=b"k").kvs[0].version, 3)

    def test_the_audit_log_has_the_address_of_a_json_client(self):
        cluster = Cluster(CAIRND, 1)
        audit = cluster.directory / "audit"
        cluster.extra = [f"--audit-log={audit}"]
        self.start(cluster=cluster)
        self.enable_auth()
        login = {"name": "root", "password": "mistyped"}
        for version, address in zip(VERSIONS, ("127.0.0.7", "127.0.0.8")):
            self.curl(version).post("auth/authenticate", "--interface", address, **login)
            wait_for(lambda: address in audit.read_text(), audit.read_text)
        bound = socket.create_connection(self.node.client.split(":"), 30, ("127.0.0.9", 0))
        exchange(open_websocket(self, self.node.client, "auth/authenticate", socket=bound), **login)
        wait_for(lambda: "127.0.0.9" in audit.read_text(), audit.read_text)

    def test_stalled_watchers_stay_within_the_memory_limit_and_lose_no_event(self):
        self.start("--memory-limit=256MiB")
        readers = []
        for _ in range(80):
            connection = http.client.HTTPConnection(self.node.client, timeout=60)
            self.addCleanup(connection.close)
            connection.request("POST", "/v3/watch", as_json(create_request={"key": b"k"}))
            readers.append(connection.getresponse().readline)
            readers[-1]()
        readers += [self.websocket_watch(None).recv for _ in range(80)]
        readers += [self.enterContext(self.curl().watch(b"k")).readline for _ in range(5)]
        revisions = [self.rpc.Put(key=b"k", value=os.urandom(80_000)).header.revision for _ in range(200)]
        for read in readers[::80]:
            seen = []
            while len(seen) < len(revisions):
                seen += [int(event["kv"]["mod_revision"]) for event in json.loads(read())["result"]["events"]]
            self.assertEqual(seen, revisions)
        if not re.search(rb"__[at]san_init", pathlib.Path(CAIRND).read_bytes()):  # A sanitizer multiplies the memory.
            status = pathlib.Path(f"/proc/{self.node.process.pid}/status").read_text()
            self.assertLess(int(re.search(r"VmHWM:\s*(\d+)", status)[1]), 256 << 10)


class TlsTest(MemberTest):
    def setUp(self):
        self.start(cluster=TlsCluster(1, client_name="root"))

    def test_a_certificate_identifies_no_json_client(self):
        self.enable_auth()
        self.rpc.Put(key=b"k")
        token = self.rpc.Authenticate(name="root", password="secret").token
        for curl in map(self.curl, VERSIONS):
            self.assertEqual(curl.post("kv/put", key=b"k")[1]["message"], "etcdserver: user name is empty")
            self.assertEqual(curl.post("kv/put", "-H", f"Authorization: {token}", key=b"k")[0], 200)

    def test_a_connection_has_one_descriptor(self):
        def descriptors():
            return len(os.listdir(f"/proc/{self.node.process.pid}/fd"))

        for connect in (self.grpc_watch, self.websocket_watch, lambda _: self.enterContext(self.curl("1.1").watch(b"k"))):
            before = descriptors()
            for _ in range(10):
                connect(self.files)
            self.assertLess(descriptors() - before, 18)  # The member may open a few files meanwhile.

    def test_revocation_closes_the_connections_of_that_certificate(self):
        revoked = (self.cluster.ca, *self.cluster.authority.issue("revoked"))
        stream, connection = self.grpc_watch(revoked), self.websocket_watch(revoked)
        outputs = [self.enterContext(Curl(self.node.client, revoked, version).watch(b"k")) for version in VERSIONS]
        kept = self.websocket_watch(self.files)
        self.wait_for_watchers(5)
        self.cluster.authority.revoke(revoked[1])
        self.wait_for_watchers(1)
        self.rpc.Put(key=b"k", value=b"v")
        self.assertEqual(value_of_event(kept.recv()), b"v")
        self.assertRegex(outcome(stream.read), "^UNAVAILABLE")
        self.assertRaises((websocket.WebSocketConnectionClosedException, ConnectionError), connection.recv)
        self.assertEqual([output.read() for output in outputs], [b"", b""])


class GrpcTest(MemberTest):
    def test_gzip(self):
        self.start("--memory-limit=256MiB")
        client = self.enterContext(Client(self.node))

        def put(key, value):
            return client.kv.Put.future(etcdrpc.PutRequest(key=key, value=value), 60, compression=grpc.Compression.Gzip)

        values = [bytes(1000), bytes(1_000_000), os.urandom(100_000).hex().encode()] * 10
        for i, call in enumerate([put(b"%d" % i, value) for i, value in enumerate(values)]):
            call.result()
            self.assertTrue(client.get(b"%d" % i) == values[i])
        self.assertRegex(outcome(put(b"k", bytes(8 << 20)).result), "RESOURCE_EXHAUSTED .*after decompression larger than max")

    def test_cancelling_5000_watches_keeps_the_connection(self):
        self.start()
        watch = self.rpc.channel.unary_stream(
            "/etcdserverpb.Watch/Watch", etcdrpc.WatchRequest.SerializeToString, etcdrpc.WatchResponse.FromString)
        kept, *others = [watch(etcdrpc.WatchRequest(create_request={"key": b"k"}), 120) for _ in range(5001)]
        self.wait_for_watchers(5001)
        for call in others:
            call.cancel()
        self.wait_for_watchers(1)
        self.rpc.Put(key=b"k", value=b"v")
        self.assertTrue(next(kept).created)
        self.assertEqual(next(kept).events[0].kv.value, b"v")
        kept.cancel()


if __name__ == "__main__":
    suite.main()
