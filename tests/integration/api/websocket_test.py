"""The JSON gateway over WebSocket, with python3-websocket. LikeEtcdTest also passes with etcd 3.5 as CAIRND."""
# ctest: TIER ci SECONDS 10

import base64
import json
import unittest

import websocket

from harness import suite
from harness.client import filler
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.json_clients import encoded, exchange, open_websocket, value_of_event
from harness.pki import TlsCluster, client_files
from harness.rpc import Rpc


class MemberTest(unittest.TestCase):
    def start(self, *flags, cluster=None):
        self.cluster = self.enterContext(cluster or Cluster(cairnd_from_environment(), 1, flags))
        [self.node] = self.cluster.nodes
        self.rpc = Rpc(self.node.client, files=client_files(self.cluster))

    def open(self, method, **how):
        return open_websocket(self, self.node.client, method, client_files(self.cluster), **how)

    def watch(self, key, **how):
        connection = self.open("watch", **how)
        result = exchange(connection, create_request={"key": key})["result"]
        self.assertEqual((result["created"], result.get("cancel_reason")), (True, None))
        return connection

    def enable_auth(self):
        self.rpc.UserAdd(name="root", password="secret")
        self.rpc.UserGrantRole(user="root", role="root")
        self.rpc.AuthEnable()
        return self.rpc.Authenticate(name="root", password="secret").token

    def assert_closes(self, connection, code):
        frame = connection.recv_frame()
        self.assertEqual((frame.opcode, int.from_bytes(frame.data[:2], "big")), (websocket.ABNF.OPCODE_CLOSE, code))


class LikeEtcdTest(MemberTest):
    def test_watches_are_created_and_cancelled_on_one_connection(self):
        self.start()
        connection = self.watch(b"a")
        self.assertEqual(exchange(connection, create_request={"key": b"b"})["result"]["watch_id"], "1")
        self.rpc.Put(key=b"b", value=b"first")
        self.assertEqual(value_of_event(connection.recv()), b"first")
        self.assertTrue(exchange(connection, cancel_request={"watch_id": 1})["result"]["canceled"])
        self.rpc.Put(key=b"b", value=b"unwatched")
        self.rpc.Put(key=b"a", value=b"second")
        self.assertEqual(value_of_event(connection.recv()), b"second")

    def test_keep_alive_and_ping(self):
        self.start()
        self.rpc.LeaseGrant(ID=7, TTL=600)
        connection = self.open("lease/keepalive")
        for _ in range(3):
            connection.ping("text")
            self.assertEqual(connection.recv_data(control_frame=True), (websocket.ABNF.OPCODE_PONG, b"text"))
            self.assertEqual(exchange(connection, ID=7)["result"]["TTL"], "600")

    def test_a_request_in_fragments(self):
        self.start()
        connection = self.open("watch")
        connection.send_frame(websocket.ABNF.create_frame('{"create_request":', websocket.ABNF.OPCODE_TEXT, fin=0))
        connection.send_frame(websocket.ABNF.create_frame('{"key":"aw=="}}', websocket.ABNF.OPCODE_CONT))
        self.assertTrue(json.loads(connection.recv())["result"]["created"])


class CairnTest(MemberTest):
    def test_a_disconnect_ends_the_watch(self):
        self.start()
        for disconnect in (websocket.WebSocket.close, websocket.WebSocket.shutdown):
            connection = self.watch(b"k")
            wait_for(lambda: self.node.metric("etcd_debugging_mvcc_watcher_total") == 1, "one watcher")
            disconnect(connection)
            wait_for(lambda: self.node.metric("etcd_debugging_mvcc_watcher_total") == 0, "no watcher")

    def test_a_token_in_a_header(self):
        self.start()
        self.watch(b"k", header={"Authorization": self.enable_auth()})
        self.assertTrue(exchange(self.open("watch"), create_request={"key": b"k"})["result"]["canceled"])

    def test_a_unary_call_has_one_response(self):
        self.start()
        connection = self.open("kv/put")
        self.assertEqual(exchange(connection, key=b"k", value=b"v")["header"]["revision"], "2")
        self.assert_closes(connection, websocket.STATUS_NORMAL)
        self.assertEqual(exchange(self.open("kv/range"), key=b"k")["kvs"][0]["value"], encoded(b"v"))
        error = exchange(self.open("kv/put"), key=b"k", lease=5)
        self.assertEqual((error["code"], error["message"]), (5, "etcdserver: requested lease not found"))

    def test_a_token_as_a_subprotocol(self):
        self.start()
        self.watch(b"k", subprotocols=["Bearer", self.enable_auth()])
        self.assertEqual(exchange(self.open("kv/range", subprotocols=["Bearer", "wrong"]), key=b"k")["code"], 16)

    def test_a_certificate_identifies_no_user(self):
        self.start(cluster=TlsCluster(1, client_name="root"))
        token = self.enable_auth()
        self.rpc.Put(key=b"k")
        self.assertEqual(exchange(self.open("kv/range"), key=b"k")["message"], "etcdserver: user name is empty")
        self.watch(b"k", header={"Authorization": token})

    def test_only_allowed_origins_connect(self):
        self.start("--cors=https://allowed.example")
        self.watch(b"k", origin="https://allowed.example")
        self.watch(b"k", origin=f"http://{self.node.client}")
        self.watch(b"k", suppress_origin=True)
        by_name = {"host": "etcd.default.svc", "origin": "http://etcd.default.svc:2379"}
        by_proxy = {"origin": "http://proxy:8080"}
        for options in (by_name, by_proxy):
            self.watch(b"k", **options)
        browser = {"header": {"User-Agent": "Mozilla/5.0"}}
        for options in ({"origin": "https://other.example"}, by_name | browser, by_proxy | browser):
            with self.assertRaisesRegex(websocket.WebSocketBadStatusException, "403"):
                self.open("watch", **options)

    def test_large_messages_over_tls(self):
        self.start(cluster=TlsCluster(1))
        values = [filler(b"%d" % i, 1_000_000) for i in range(5)]
        for i, value in enumerate(values):
            self.assertIn("header", exchange(self.open("kv/put"), key=b"k%d" % i, value=value))
        keys = {"key": b"k", "range_end": b"l"}
        self.assertTrue([base64.b64decode(kv["value"]) for kv in exchange(self.open("kv/range"), **keys)["kvs"]] == values)
        connection = self.open("watch")
        exchange(connection, create_request={**keys, "prev_kv": True})
        self.rpc.DeleteRange(**keys)
        events = json.loads(connection.recv())["result"]["events"]
        self.assertTrue([base64.b64decode(event["prev_kv"]["value"]) for event in events] == values)
        self.assertTrue(exchange(connection, cancel_request={})["result"]["canceled"])

    def test_a_request_that_is_too_large(self):
        self.start()
        connection = self.open("kv/put")
        connection.send(json.dumps({"key": "aw==", "value": "A" * (8 << 20)}))
        self.assert_closes(connection, websocket.STATUS_MESSAGE_TOO_BIG)

    def test_a_shutdown_ends_a_watch_with_an_error(self):
        self.start()
        connection = self.watch(b"k")
        self.open("watch")  # A silent client does not prevent the shutdown.
        self.node.process.terminate()
        self.assertEqual(json.loads(connection.recv())["error"]["grpc_code"], 14)
        self.assert_closes(connection, websocket.STATUS_NORMAL)
        self.assertEqual(self.node.wait(), 0)


if __name__ == "__main__":
    suite.main()
