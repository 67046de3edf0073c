"""JSON as scripts write it, and JSON that is nested too deeply."""
# ctest: TIER ci SECONDS 10

import base64
import http.client
import json
import unittest

from harness import suite
from harness.client import Client
from harness.cluster import Cluster, cairnd_from_environment


class GatewayInput(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes=1))
        self.client = self.enterContext(Client(self.cluster.nodes[0]))

    def post(self, path, body):
        connection = http.client.HTTPConnection(self.cluster.nodes[0].client, timeout=30)
        self.addCleanup(connection.close)
        connection.request("POST", "/v3/" + path, body)
        response = connection.getresponse()
        return response.status, response.read()

    def test_base64_with_line_breaks(self):
        for newline in ("\n", "\r\n"):
            data = newline.encode() * 100
            text = base64.encodebytes(data).decode().replace("\n", newline)
            self.post("kv/txn", json.dumps({"success": [{"request_put": {"key": text, "value": text}}]}))
            self.assertEqual(self.client.get(data), data)

    def test_a_nested_transaction_succeeds_or_is_not_applied(self):
        for wrap in (lambda op: [op], lambda op: op):
            txn = {"success": wrap({"request_put": {"key": "aw==", "prev_kv": True}})}
            for depth in range(60):
                before = self.client.versions(b"k")
                status, _ = self.post("kv/txn", json.dumps(txn))
                self.assertEqual((status, self.client.versions(b"k") - before), (200, 1) if depth <= 30 else (400, 0), depth)
                txn = {"success": wrap({"request_txn": txn})}

    def test_deep_nesting_is_refused(self):
        for path in ("kv/txn", "watch"):
            for value in ("[" * 2_000_000 + "]" * 2_000_000, '{"a":' * 100_000 + "1" + "}" * 100_000):
                self.assertIn(b"nested too deeply", self.post(path, '{"success":' + value + "}")[1])


if __name__ == "__main__":
    suite.main()
