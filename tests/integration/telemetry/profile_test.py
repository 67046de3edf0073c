"""/debug/pprof."""
# ctest: TIER ci SECONDS 10

import concurrent.futures
import http.client
import json
import signal
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, free_ports, http_get, wait_for
from harness.pki import TlsCluster, client_files
from harness.rpc import Rpc
from harness.users import FAST, add_user, enable, login


def get(node, path, token=None):
    connection = (http.client.HTTPSConnection(node.client, timeout=60, context=node.context) if node.context
                  else http.client.HTTPConnection(node.client, timeout=60))
    connection.request("GET", f"/debug/pprof/{path}", headers={"Connection": "close", "Authorization": token or ""})
    with connection.getresponse() as response:
        return response.status, response.read()


def during_writes(node, *actions):
    rpc = Rpc(node.client)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        results = [pool.submit(action) for action in actions]
        while not all(result.done() for result in results):
            rpc.Txn(success=[{"request_put": {"key": b"secret%d" % i, "value": b"secret" * 50}} for i in range(128)])
    return [result.result() for result in results]


class ProfileCase(unittest.TestCase):
    def start(self, *flags):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes=1, extra=flags))
        return self.cluster.nodes[0]

    def start_with_gperftools(self):
        node = self.start("--enable-pprof")
        if get(node, "heap")[0] == 501:
            self.skipTest("built without gperftools")
        return node


class ProfileTest(ProfileCase):
    def test_off_by_default(self):
        self.assertEqual(get(self.start(), "heap")[0], 404)

    def test_profiles_name_functions_and_hold_no_data(self):
        node = self.start_with_gperftools()

        def complete():
            cpu, trace = during_writes(node, lambda: get(node, "profile?seconds=1")[1], lambda: get(node, "trace")[1])
            heap = get(node, "heap")[1]
            self.assertNotIn(b"secret", cpu + trace + heap)
            names = {event["name"] for event in json.loads(trace)["traceEvents"]}
            return b"ApplyWorker" in cpu and b"rocksdb" in heap and {"etcdserverpb.KV/Txn", "fsync", "apply"} <= names
        wait_for(complete, "samples of the writes")

    def test_bad_requests_disconnects_and_shutdown(self):
        metrics = f"127.0.0.1:{free_ports(1)[0]}"
        node = self.start("--enable-pprof", f"--listen-metrics-urls=http://{metrics}")
        self.assertEqual([http_get(metrics, "/debug/pprof/heap")[0], get(node, "goroutine")[0]], [404, 404])
        for path in ("profile?seconds=0", "profile?seconds=301", "trace?seconds=x", "heap?seconds=1"):
            self.assertEqual(get(node, path)[0], 400, path)
        abandoned = http.client.HTTPConnection(node.client)
        abandoned.request("GET", "/debug/pprof/trace?seconds=300")
        abandoned.close()
        wait_for(lambda: get(node, "trace")[0] == 200, "the abandoned trace to end")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            both = [pool.submit(get, node, "trace?seconds=300") for _ in range(2)]
            self.assertEqual(next(concurrent.futures.as_completed(both)).result()[0], 409)
            node.signal(signal.SIGTERM)
            self.assertEqual(node.wait(), 0)

    def test_only_root_over_tls(self):
        cluster = self.cluster = self.enterContext(TlsCluster(nodes=1, extra=["--enable-pprof", *FAST]))
        node, files = cluster.nodes[0], client_files(cluster)
        root = enable(node, files)
        add_user(root, "app")
        tokens = (None, "wrong", login(node, "app", files).metadata[0][1])
        for path in ("", "heap", "profile", "trace"):
            self.assertEqual([get(node, path, token)[0] for token in tokens], [401, 401, 403])
        self.assertEqual(get(node, "", f"Bearer {root.metadata[0][1]}")[0], 200)


if __name__ == "__main__":
    suite.main()
