"""SIGTERM fails no request, whichever protocol carries it."""
# ctest: TIER release SECONDS 20

import concurrent.futures
import http.client
import json
import os
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.json_clients import Curl, as_json, exchange, open_websocket
from harness.rpc import Rpc
from harness.slow_link import SlowLink

CAIRND = cairnd_from_environment()
VALUE = os.urandom(1_000_000)
ALL = {"key": b"k", "range_end": b"l"}


class PlannedStopTest(unittest.TestCase):
    def test_transfers_on_slow_links_finish(self):
        [node] = self.enterContext(Cluster(CAIRND, 1)).nodes
        for i in range(8):
            Rpc(node.client).Put(key=b"k%d" % i, value=VALUE)

        def streamed(address, method, **fields):
            stream = Rpc(address).stream(method)
            self.addCleanup(stream.close)
            return sum(each.ByteSize() for each in stream.send(**fields).responses) > 8e6

        downloads = [
            lambda address: Rpc(address).Range(**ALL).count == 8,
            lambda address: streamed(address, "RangeStream", **ALL),
            lambda address: streamed(address, "Snapshot"),
            lambda address: len(Curl(address, version="1.1").post("kv/range", **ALL)[1]["kvs"]) == 8,
            lambda address: len(Curl(address, version="2").post("kv/range", **ALL)[1]["kvs"]) == 8,
            lambda address: len(exchange(open_websocket(self, address, "kv/range"), **ALL)["kvs"]) == 8]
        uploads = [
            lambda address: Rpc(address).Put(key=b"p", value=VALUE).header.revision > 0,
            lambda address: Curl(address, version="1.1").post("kv/put", key=b"p", value=VALUE)[0] == 200,
            lambda address: Curl(address, version="2").post("kv/put", key=b"p", value=VALUE)[0] == 200]
        rates = [4e6] * len(downloads) + [400e3] * len(uploads)
        links = [self.enterContext(SlowLink(node.client, rate)) for rate in rates]
        with concurrent.futures.ThreadPoolExecutor(len(links)) as pool:
            calls = [pool.submit(call, link.address) for call, link in zip(downloads + uploads, links)]
            wait_for(lambda: all(link.uploaded + link.downloaded > 50_000 for link in links), "the transfers to begin")
            node.process.terminate()
            self.assertEqual([call.exception() or call.result() for call in calls], [True] * len(calls))
        self.assertEqual(node.wait(), 0)

    def test_an_idle_client_sends_its_next_request_to_another_member(self):
        cluster = self.enterContext(Cluster(CAIRND))
        clients = [Rpc(f"ipv4:{cluster.endpoints}") for _ in range(3)]
        puts = [client.channel.unary_unary("/etcdserverpb.KV/Put") for client in clients]
        for put in puts:
            put(b"\n\1k", 30)
        cluster.nodes[0].process.terminate()
        self.assertEqual(cluster.nodes[0].wait(), 0)
        for put in puts:
            put(b"\n\1k", 30)
        self.assertEqual(clients[0].Range(key=b"k").kvs[0].version, 6)

    def test_a_client_that_has_only_connected_is_served(self):
        [node] = self.enterContext(Cluster(CAIRND, 1)).nodes
        connection = http.client.HTTPConnection(node.client, timeout=30)
        self.addCleanup(connection.close)
        connection.connect()
        node.process.terminate()
        wait_for(lambda: node.metric("etcd_server_has_leader") is None, "the listener to close")
        connection.request("POST", "/v3/kv/put", as_json(key=b"k"))
        self.assertEqual(connection.getresponse().status, 200)

    def test_a_json_client_renews_its_lease_until_it_is_told_to_reconnect(self):
        [node] = self.enterContext(Cluster(CAIRND, 1)).nodes
        lease = Rpc(node.client).LeaseGrant(TTL=60).ID
        connection = http.client.HTTPConnection(node.client, timeout=30)
        self.addCleanup(connection.close)

        def renew():
            connection.request("POST", "/v3/lease/keepalive", as_json(ID=lease))
            response = connection.getresponse()
            self.assertEqual(json.load(response)["result"]["TTL"], "60")
            return response.will_close

        self.assertFalse(renew())
        node.process.terminate()
        wait_for(renew, "Connection: close")
        self.assertEqual(node.wait(), 0)


if __name__ == "__main__":
    suite.main()
