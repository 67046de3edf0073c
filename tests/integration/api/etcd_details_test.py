"""Small results that etcd's clients and dashboards rely on: Hash, the order of size checks, and request durations."""
# ctest: TIER ci SECONDS 10

import re
import unittest

import grpc
from etcd3 import etcdrpc

from harness import suite
from harness.client import Client
from harness.cluster import Cluster, cairnd_from_environment, http_get

MAX_REQUEST = 1536 << 10


class EtcdDetailsTest(unittest.TestCase):
    def start(self, *flags):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes=1, extra=flags))
        return self.enterContext(Client(self.cluster.nodes[0]))

    def test_hash_is_never_zero_and_equals_hashkv(self):
        client = self.start()
        self.assertEqual(client.maintenance.Hash(etcdrpc.HashRequest(), timeout=20).hash, 0xffffffff)
        self.assertEqual(client.hash(), (1, 0xffffffff))
        client.put(b"k", b"v")
        self.assertEqual(client.maintenance.Hash(etcdrpc.HashRequest(), timeout=20).hash, client.hash()[1])

    def test_a_quota_a_little_above_the_largest_request(self):
        client = self.start("--quota-backend-bytes", str(int(MAX_REQUEST * 1.2) + 8 * 4096))
        with self.assertRaisesRegex(grpc.RpcError, "request is too large"):
            client.put(b"key", b"a" * (MAX_REQUEST + 100))
        client.put(b"first", b"a" * (MAX_REQUEST - 50))
        with self.assertRaisesRegex(grpc.RpcError, "request is too large"):
            client.put_many([(b"key", b"a" * (MAX_REQUEST + 100))])

    def test_request_durations_have_etcds_labels_and_buckets(self):
        client = self.start()
        client.put(b"k", b"v")
        client.put_many([(b"k", b"v")])
        client.get(b"k")
        client.kv.Txn(etcdrpc.TxnRequest(success=[etcdrpc.RequestOp(request_range=etcdrpc.RangeRequest(key=b"k"))]), timeout=20)
        client.kv.Compact(etcdrpc.CompactionRequest(revision=2), timeout=20)
        etcdrpc.LeaseStub(client.channel).LeaseGrant(etcdrpc.LeaseGrantRequest(TTL=60), timeout=20)
        etcdrpc.AuthStub(client.channel).RoleAdd(etcdrpc.AuthRoleAddRequest(name="role"), timeout=20)
        self.assertRaises(grpc.RpcError, client.kv.Range, etcdrpc.RangeRequest(key=b"k", revision=99), timeout=20)
        self.assertRaises(grpc.RpcError, client.kv.Put, etcdrpc.PutRequest(key=b"k", lease=1), timeout=20)

        text = http_get(self.cluster.nodes[0].client, "/metrics")[1]
        counts = re.findall(r'etcd_server_request_duration_seconds_count\{success="(\w+)",type="(\w+)"\} ([1-9]\d*)', text)
        once = ("Txn", "ReadonlyTxn", "Range", "Compaction", "LeaseGrant", "AuthRoleAdd")
        self.assertCountEqual(counts, [("true", "Put", "2"), ("false", "Range", "1"), *(("true", kind, "1") for kind in once)])
        bounds = re.findall(r'etcd_server_request_duration_seconds_bucket\{success="true",type="Put",le="([\d.]+)"', text)
        self.assertEqual([float(bound) for bound in bounds], [2 ** power / 1000 for power in range(14)])


if __name__ == "__main__":
    suite.main()
