"""Responses and bursts far above the budgets of --memory-limit 256MiB: all are served, within the limit."""
# ctest: TIER release SECONDS 110

import base64
import concurrent.futures
import http.client
import json
import pathlib
import re
import unittest

import grpc
from etcd3 import etcdrpc

from harness import suite
from harness.client import Client, filler
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run_program

MIB = 1 << 20
KEYS = 300  # More than 256 MiB in all.
ALL = {"key": b"k/", "range_end": b"k0"}
SECONDS = 300


def key_of(number):
    return b"k/%03d" % number


def base64_of(raw):
    return base64.b64encode(raw).decode()


class LargeResponseTest(unittest.TestCase):
    values = {key_of(number): filler(key_of(number), 1_000_000) for number in range(KEYS)}

    def setUp(self):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes=1, extra=["--memory-limit", "256MiB"]))
        self.node = self.cluster.nodes[0]
        self.client = self.enterContext(Client(self.node))
        # Far more at once than the budget for requests in flight.
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            list(pool.map(lambda pair: self.client.put(*pair, seconds=SECONDS), self.values.items()))

    def tearDown(self):
        wait_for(lambda: self.node.metric("cairn_spill_bytes") == 0, "the temporary files to be released")
        peak = 1024 * int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{self.node.process.pid}/status").read_text())[1])
        print(f"peak RSS {peak // MIB} MiB")
        if not re.search(rb"__[at]san_init", pathlib.Path(self.cluster.binary).read_bytes()):
            self.assertLess(peak, 256 * MIB)

    def assert_all(self, kvs, order=None):
        self.assertEqual([kv.key for kv in kvs], order or list(self.values))
        self.assertTrue(all(kv.value == self.values[kv.key] for kv in kvs))

    def post(self, path, body):
        connection = http.client.HTTPConnection(self.node.client, timeout=SECONDS)
        self.addCleanup(connection.close)
        connection.request("POST", path, json.dumps(body))
        response = connection.getresponse()
        self.assertEqual(response.status, 200)
        return response

    def assert_all_in_json(self, kvs):
        self.assertTrue([(kv["key"], kv["value"]) for kv in kvs] == [tuple(map(base64_of, pair)) for pair in self.values.items()])

    def test_ranges(self):
        def read_all(_):
            with Client(self.node) as client:
                response = client.kv.Range(etcdrpc.RangeRequest(**ALL, limit=10000), timeout=SECONDS)
                self.assertEqual((response.count, response.more), (KEYS, False))
                self.assert_all(response.kvs)

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(read_all, range(4)))
        by_value = etcdrpc.RangeRequest(**ALL, sort_target=etcdrpc.RangeRequest.VALUE, sort_order=etcdrpc.RangeRequest.DESCEND)
        self.assert_all(self.client.kv.Range(by_value, timeout=SECONDS).kvs, list(self.values)[::-1])
        read = etcdrpc.RequestOp(request_range=etcdrpc.RangeRequest(**ALL))
        write = etcdrpc.RequestOp(request_put=etcdrpc.PutRequest(key=b"written"))
        for ops in ([read], [read, write]):
            response = self.client.kv.Txn(etcdrpc.TxnRequest(success=ops), timeout=SECONDS)
            self.assert_all(response.responses[0].response_range.kvs)

    def test_a_deletion_and_its_watchers(self):
        def watch(*fields):
            create = etcdrpc.WatchRequest(create_request=etcdrpc.WatchCreateRequest(**ALL, prev_kv=True))
            create.create_request.MergeFromString(b"".join(fields))
            responses = etcdrpc.WatchStub(self.enterContext(Client(self.node)).channel).Watch(iter([create]), timeout=SECONDS)
            self.assertTrue(next(responses).created)
            return responses

        whole, fragmented = watch(), watch(b"\x40\x01")  # The stubs predate the field `fragment`.
        request = {name: base64_of(key) for name, key in ALL.items()}
        lines = self.post("/v3/watch", {"create_request": {**request, "prev_kv": True}})
        self.assertTrue(json.loads(lines.readline())["result"]["created"])

        self.assert_all(self.client.kv.DeleteRange(etcdrpc.DeleteRangeRequest(**ALL, prev_kv=True), timeout=SECONDS).prev_kvs)
        self.assert_all([event.prev_kv for event in next(whole).events])
        events = []
        while len(events) < KEYS:
            piece = next(fragmented)
            self.assertLessEqual(piece.ByteSize(), 2 * MIB)
            events += piece.events
        self.assert_all([event.prev_kv for event in events])
        self.assert_all_in_json([event["prev_kv"] for event in json.loads(lines.readline())["result"]["events"]])

    def test_the_gateway(self):
        def put(pair):
            self.post("/v3/kv/put", {"key": base64_of(pair[0]), "value": base64_of(pair[1])}).read()

        with concurrent.futures.ThreadPoolExecutor(64) as pool:
            list(pool.map(put, list(self.values.items())[:64]))
        request = {name: base64_of(key) for name, key in ALL.items()}
        self.assert_all_in_json(json.load(self.post("/v3/kv/range", request))["kvs"])
        response = json.load(self.post("/v3/kv/txn", {"success": [{"request_delete_range": {**request, "prev_kv": True}}]}))
        self.assert_all_in_json(response["responses"][0]["response_delete_range"]["prev_kvs"])

    def test_cairnctl_which_writes_in_a_session(self):
        for command in (["get"], ["del", "--prev-kv"]):
            result = run_program(CAIRNCTL, "--endpoints", self.node.client, "--command-timeout", f"{SECONDS}s", *command,
                                 "--prefix", "k/", stdin=b"", timeout=SECONDS)
            self.assertTrue(result.stdout.endswith(b"".join(b"%s\n%s\n" % pair for pair in self.values.items())))

    def test_only_what_grpc_cannot_send_is_rejected(self):
        def txn(ranges):
            return etcdrpc.TxnRequest(success=[etcdrpc.RequestOp(request_range=etcdrpc.RangeRequest(**ALL))] * ranges)

        size_of = self.client.channel.unary_unary("/etcdserverpb.KV/Txn", etcdrpc.TxnRequest.SerializeToString, len)
        self.assertGreater(size_of(txn(7), timeout=SECONDS), 2_100_000_000)
        with self.assertRaisesRegex(grpc.RpcError, "RESOURCE_EXHAUSTED"):
            size_of(txn(8), timeout=SECONDS)


if __name__ == "__main__":
    suite.main()
