"""Members with --cores 8, and so with four pollers, whatever the machine has."""
# ctest: TIER ci SECONDS 30

import concurrent.futures
import contextlib
import pathlib
import signal
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment
from harness.pki import TlsCluster, client_files
from harness.rpc import Rpc

FLAGS = ["--cores=8", "--election-timeout=3000"]  # Other tests share the machine.
CLIENTS, ROUNDS = 12, 20


def count_pollers(node):
    count = 0
    for name in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm"):
        with contextlib.suppress(OSError):  # The thread has ended.
            count += name.read_text() == "cairn-poll\n"
    return count


class CoresTest(unittest.TestCase):
    def increment(self, cluster, number):
        rpc = Rpc(cluster.nodes[number % 3].client, files=client_files(cluster), seconds=120)
        lease = rpc.LeaseGrant(TTL=600).ID
        with contextlib.closing(rpc.stream("Watch")) as watch:
            reported = watch.send(create_request={"key": b"counter"}).read().header.revision
            for _ in range(ROUNDS):
                self.assertEqual(rpc.LeaseKeepAlive(ID=lease).TTL, 600)
                watch.send(progress_request={})
                lock = rpc.Lock(name=b"lock", lease=lease).key
                value = int(rpc.Range(key=b"counter").kvs[0].value)
                written = rpc.Put(key=b"counter", value=b"%d" % (value + 1)).header.revision
                rpc.Unlock(key=lock)
                while reported < written:
                    previous, reported = reported, watch.read().header.revision
                    self.assertGreaterEqual(reported, previous)
                self.assertGreaterEqual(rpc.Range(key=b"counter", serializable=True).header.revision, reported)

    def check(self, cluster):
        with cluster, concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            self.assertEqual(cluster.nodes[0].metric("cairn_cpu_cores"), 8)
            self.assertEqual(count_pollers(cluster.nodes[0]), 4)
            rpc = Rpc(cluster.nodes[0].client, files=client_files(cluster))
            rpc.Put(key=b"counter", value=b"0")
            list(pool.map(lambda number: self.increment(cluster, number), range(CLIENTS)))
            self.assertEqual(int(rpc.Range(key=b"counter").kvs[0].value), CLIENTS * ROUNDS)
            cluster.nodes[0].signal(signal.SIGTERM)
            self.assertEqual(cluster.nodes[0].wait(), 0)

    def test_locks_leases_and_watches(self):
        self.check(Cluster(cairnd_from_environment(), extra=FLAGS))

    def test_with_tls(self):
        self.check(TlsCluster(extra=FLAGS))


if __name__ == "__main__":
    suite.main()
