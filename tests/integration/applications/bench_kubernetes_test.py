"""`cairn-bench kubernetes` does to a store what its README says."""
# ctest: TIER ci SECONDS 20

import json
import pathlib
import unittest

from harness import suite
from harness.client import prefix_end
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.pki import TlsCluster, client_files
from harness.programs import run_program
from harness.rpc import Rpc, outcome

BENCH = pathlib.Path(cairnd_from_environment()).with_name("cairn-bench")
PODS, EVENTS = b"/cairn-bench/pods/", b"/cairn-bench/events/"
LEASES = b"/cairn-bench/leases/"


def below(rpc, prefix, **fields):
    return rpc.Range(key=prefix, range_end=prefix_end(prefix), **fields)


class KubernetesMixTest(unittest.TestCase):
    def run_mix(self, cluster, *flags):
        """A thousand operations."""
        tls = [f"--{flag}={file}" for flag, file in zip(("cacert", "cert", "key"), client_files(cluster) or ())]
        result = run_program(BENCH, "kubernetes", "--endpoints", cluster.endpoints, "--total=1000", "--warm-up=0",
                             "--lease-ttl=600", "--timeout=60", "--clients=8", "--json", *tls, *flags, code=None)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        self.assertEqual(json.loads(result.stdout)["operations"], 1000)
        return json.loads(result.stdout)

    def test_proportions_hold_despite_conflicts_and_history_stays(self):
        with Cluster(cairnd_from_environment(), nodes=1) as cluster:
            self.run_mix(cluster, "--key-space=10", "--channels=2", "--threads=2")
            rpc = Rpc(cluster.endpoints)
            pods, events = below(rpc, PODS), below(rpc, EVENTS).kvs
            updates = sum(pod.version - 1 for pod in pods.kvs)
            # Ratios, because some requests start before the measurement does.
            self.assertGreaterEqual(updates, 500)
            self.assertAlmostEqual(len(events) / updates, 99 / 500, delta=0.02)
            self.assertAlmostEqual((pods.header.revision - 2 - updates - len(events)) / updates, 100 / 500, delta=0.02)
            self.assertTrue(all(2048 <= len(pod.value) <= 8192 for pod in pods.kvs))
            self.assertTrue(all(event.lease for event in events))
            self.assertEqual(below(rpc, PODS, revision=2).count, 10)

    def check_pages_and_compaction(self, cluster):
        rpc = Rpc(cluster.nodes[0].client, files=client_files(cluster))

        def compacted():
            self.run_mix(cluster, "--key-space=600", "--compact-every=0.1", "--rate=2000")
            return "compacted" in outcome(rpc.Range, key=PODS, revision=2)

        wait_for(compacted, "a compaction")
        self.assertIn(below(rpc, PODS, count_only=True).count, range(600, 609))

    def check_node_leases(self, cluster, *flags):
        result = self.run_mix(cluster, "--nodes=250", "--rate=2000", "--compact-every=0.1", *flags)
        self.assertEqual((result["nodes"], result["rate"], result["clients"]), (250, 2000, 8))
        leases = below(Rpc(cluster.nodes[0].client, files=client_files(cluster)), LEASES).kvs
        self.assertEqual([len(lease.value) for lease in leases], [512] * 250)
        renewals = [lease.version - 1 for lease in leases]
        self.assertGreaterEqual(min(renewals), 4)
        self.assertLessEqual(max(renewals) - min(renewals), 1)

    def test_three_members_over_tls(self):
        with TlsCluster() as cluster:
            self.check_pages_and_compaction(cluster)
            self.check_node_leases(cluster)

    def test_the_lean_path_over_tls(self):
        for binary, nodes in ((cairnd_from_environment(), 3), ("etcd", 1)):
            with self.subTest(binary), TlsCluster(nodes=nodes, binary=binary) as cluster:
                self.check_node_leases(cluster, "--lean", "--threads=2", "--channels=3")
                self.run_mix(cluster, "--lean", "--nodes=3", "--rate=2000")  # Its updates conflict.

    def test_the_lean_path_verifies_the_server(self):
        with TlsCluster(nodes=1) as cluster:
            _, cert, key = client_files(cluster)
            result = run_program(BENCH, "put", "--lean", "--endpoints", cluster.endpoints, "--cert", cert, "--key", key,
                                 code=None)
        self.assertNotEqual(result.returncode, 0)
        self.assertIn("the server's certificate", result.stderr)

    def test_etcd(self):
        with Cluster("etcd", nodes=1) as cluster:
            self.check_pages_and_compaction(cluster)
            self.check_node_leases(cluster)


if __name__ == "__main__":
    suite.main()
