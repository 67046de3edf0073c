"""A real kube-apiserver restarts with 400 MB in one resource, which it lists in a single page.

KUBERNETES_BIN is as in kubernetes_test.py.
"""
# ctest: TIER release SECONDS 90 NEEDS kubernetes

import base64
import concurrent.futures
import os
import pathlib
import re
import threading
import unittest

from applications import kubernetes_test
from harness import suite
from harness.cluster import wait_for
from harness.footprint import memory
from harness.pki import TlsCluster

MIB = 1 << 20
SECRETS = "/api/v1/namespaces/default/secrets"
COUNT = 400


@unittest.skipUnless((kubernetes_test.PROGRAMS / "kube-apiserver").exists(), "KUBERNETES_BIN has no kube-apiserver")
class LargeResourceTest(unittest.TestCase):
    def test_the_api_server_becomes_ready_at_every_memory_limit(self):
        cluster = TlsCluster(1)
        node = cluster.nodes[0]
        flags = list(node.extra)
        node.extra = [*flags, "--memory-limit", "256MiB"]
        self.enterContext(cluster)
        api = kubernetes_test.ApiServer(cluster)
        self.addCleanup(api.stop)
        api.restart()
        data = {"data": base64.b64encode(os.urandom(1_000_000)).decode()}

        def create(number):
            secret = {"metadata": {"name": f"s{number}", "labels": {"number": str(number)}}, "data": data}
            wait_for(lambda: api.status(SECRETS, secret) in (201, 409), f"secret {number} to be created", 120)

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(create, range(COUNT)))

        for limit in (256 * MIB, 1024 * MIB):
            api.stop()
            node.kill()
            node.extra = [*flags, "--memory-limit", str(limit)]
            node.start()
            cluster.wait_ready()
            anonymous, ready = [], threading.Event()

            def sample():
                while not ready.wait(0.01):
                    anonymous.append(memory(node, "RssAnon"))

            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                pool.submit(sample)
                try:
                    api.restart()
                    # Resource version 0 is served from the cache that the list has filled.
                    last = api.list(f"{SECRETS}?resourceVersion=0&labelSelector=number%3D{COUNT - 1}")["items"]
                finally:
                    ready.set()
            self.assertTrue([secret["data"] for secret in last] == [data])
            self.assertGreater(node.metric("etcd_network_client_grpc_sent_bytes_total"), COUNT * 1_000_000)
            peak = memory(node, "VmHWM")
            print(f"limit {limit // MIB} MiB: peak anonymous {max(anonymous) // MIB} MiB, peak RSS {peak // MIB} MiB")
            if not re.search(rb"__[at]san_init", pathlib.Path(cluster.binary).read_bytes()):
                self.assertLess(peak, limit)


if __name__ == "__main__":
    suite.main()
