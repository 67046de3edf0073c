"""Members with --memory-limit: under overload, and beside members that have more memory.

It runs alone, since a leader that other tests deprive of CPU time transfers its leadership, which would count as an election.
"""
# ctest: TIER release SECONDS 80 ALONE

import os
import pathlib
import re
import signal
import time
import unittest

import grpc

from harness import suite
from harness.client import Client, wait_for_equal_hashes
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.footprint import memory
from harness.programs import run_program
from harness.rpc import Rpc

CAIRND = pathlib.Path(cairnd_from_environment())
MIB = 1 << 20
LIMIT = ["--memory-limit", "256MiB"]
SLOW_ELECTIONS = ["--election-timeout", "3000"]  # The members and their clients share the machine.


def peak_bytes(node):
    return 1024 * int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1])


def try_put(client, key, value):
    try:
        return client.put(key, value, seconds=60)
    except grpc.RpcError as error:
        if "too many requests" not in error.details():
            raise
        return None


class MemoryLimitTest(unittest.TestCase):
    def test_overload_and_recovery_stay_within_the_limit(self):
        if re.search(rb"__[at]san_init", CAIRND.read_bytes()):
            self.skipTest("a sanitizer multiplies the memory")
        with Cluster(CAIRND, extra=LIMIT + SLOW_ELECTIONS) as cluster:
            elections = [node.metric("etcd_server_leader_changes_seen_total") for node in cluster.nodes]
            for clients, value_size in ((20000, 256), (1500, 200_000)):
                command = [CAIRND.with_name("cairn-bench"), "put", "--endpoints", cluster.endpoints, "--channels", 8, "--json",
                           "--clients", clients, "--value-size", value_size, "--key-space", 1000, "--duration", 5]
                # Requests wait their turn, so on a slow machine none may finish within the five measured seconds.
                before = sum(node.metric("etcd_mvcc_put_total") for node in cluster.nodes)
                run_program(*command, code=None, timeout=120)
                self.assertGreater(sum(node.metric("etcd_mvcc_put_total") for node in cluster.nodes), before)
            self.assertEqual([node.metric("etcd_server_leader_changes_seen_total") for node in cluster.nodes], elections)
            self.assertLess(max(map(peak_bytes, cluster.nodes)), 256 * MIB)
            for node in cluster.nodes:
                node.kill()
                node.start()
            cluster.wait_ready()
            wait_for_equal_hashes(cluster.nodes)
            self.assertLess(max(map(peak_bytes, cluster.nodes)), 256 * MIB)

    def test_grants_to_the_largest_role(self):
        if re.search(rb"__[at]san_init", CAIRND.read_bytes()):
            self.skipTest("a sanitizer multiplies the memory")
        with Cluster(CAIRND, nodes=1, extra=LIMIT) as cluster:
            rpc = Rpc(cluster.endpoints)
            rpc.RoleAdd(name="r")
            for number in range(31):
                rpc.RoleGrantPermission(name="r", perm={"permType": "READWRITE", "key": b"%02d" % number + b"k" * MIB})
            # The role is one row. It is in memory in the state, its encoding, the batch, two memtables and a flush, and a
            # compaction that happens to run holds one version for each input file and one for its output.
            copies = 6 + 8
            self.assertLess(peak_bytes(cluster.nodes[0]), (64 + copies * 31) * MIB)

    def test_a_small_member_replicates_entries_larger_than_its_budgets(self):
        cluster = Cluster(CAIRND, extra=SLOW_ELECTIONS)
        unlimited, large_requests, small = cluster.nodes
        unlimited.extra = ["--memory-limit", "0", "--max-request-bytes", str(50 * MIB)]
        large_requests.extra = [*LIMIT, "--max-request-bytes", str(50 * MIB)]
        small.extra = LIMIT
        value = os.urandom(45 * MIB)
        with cluster:
            self.assertEqual([node.metric("cairn_memory_limit_bytes") for node in cluster.nodes], [0, 256 * MIB, 256 * MIB])
            self.assertIn("can exceed the memory limit of 256 MiB", large_requests.log_text())
            for node in (unlimited, large_requests):
                with Client(node) as client:
                    wait_for(lambda: try_put(client, node.name.encode(), value), "a put")
                    self.assertTrue(client.get(node.name.encode()) == value)
                wait_for_equal_hashes(cluster.nodes)
            with Client(small) as client:
                self.assertTrue(client.get(b"n1") == value)

            small.kill()
            for node in (unlimited, large_requests):  # Whoever leads drops the entries, and has to send a snapshot.
                node.kill()
                node.extra = [*LIMIT, "--max-request-bytes", str(50 * MIB), "--snapshot-count", "1"]
                node.start()
            cluster.wait_ready([unlimited, large_requests])
            leader = cluster.leader()
            with Client(leader) as client:
                for _ in range(2):  # The first flush may be of the replayed entries.
                    flushes = leader.metric("cairn_raft_snapshot_points_total")
                    wait_for(lambda: try_put(client, b"missed", value), "a put")
                    wait_for(lambda: leader.metric("cairn_raft_snapshot_points_total") > flushes, "a flush")
            small.start()
            cluster.wait_ready()
            wait_for_equal_hashes(cluster.nodes)
            self.assertGreater(small.metric("cairn_raft_snapshots_installed_total"), 0)

    def test_a_huge_response_in_a_session_is_built_in_files_on_one_member(self):
        if re.search(rb"__[at]san_init", CAIRND.read_bytes()):
            self.skipTest("a sanitizer multiplies the memory")
        cluster = Cluster(CAIRND, extra=SLOW_ELECTIONS)
        unlimited, *limited = cluster.nodes
        for node in limited:
            node.extra = LIMIT

        def cairnctl(node, *arguments, text=""):
            command = [CAIRND.with_name("cairnctl"), "--endpoints", node.client, "--command-timeout", "60s", *arguments]
            return run_program(*command, code=None, stdin=text, timeout=120)

        with cluster, Client(unlimited) as client:
            for number in range(200):
                wait_for(lambda: try_put(client, b"k%03d" % number, b"v" * 10_000), "a put")
            response_of_240_mb = "\nput done yes\n" + "get k l\n" * 120 + "\n\n"
            self.assertEqual(cairnctl(limited[0], "txn", text=response_of_240_mb).stdout.count("v" * 10_000), 120 * 200)
            # One member builds this response and two only measure it; all have to cache the same.
            self.assertEqual(cairnctl(unlimited, "del", "k", "l", "--prev-kv").stdout.count("v" * 10_000), 200)
            check = cairnctl(unlimited, "check")
            self.assertEqual(check.returncode, 0, check.stdout + check.stderr)
            self.assertLess(max(map(peak_bytes, limited)), 256 * MIB)

    def test_large_responses_of_each_kind_on_many_cores(self):
        if re.search(rb"__[at]san_init", CAIRND.read_bytes()):
            self.skipTest("a sanitizer multiplies the memory")
        with Cluster(CAIRND, nodes=1, extra=[*LIMIT, "--cores=128"]) as cluster:
            [node] = cluster.nodes
            rpc, pods = Rpc(node.client), {"key": b"/pods/", "range_end": b"/pods0"}
            rpc.LeaseGrant(ID=1, TTL=3600)
            rpc.RoleAdd(name="large")
            for first in range(0, 4000, 100):
                rpc.Txn(success=[{"request_put": {"key": b"/pods/%05d" % number + os.urandom(2000), "lease": 1,
                                                  "value": os.urandom(1000)}} for number in range(first, first + 100)])
            for _ in range(8):
                rpc.RoleGrantPermission(name="large", perm={"key": os.urandom(1_000_000)})
            clients = [Rpc(node.client, seconds=120) for _ in range(64)]
            for client in clients:
                client.Version()
            for name, fields in (("Range", pods), ("Range", {**pods, "sort_target": "VALUE", "sort_order": "DESCEND"}),
                                 ("Txn", {"success": [{"request_range": pods}, {"request_put": {"key": b"k"}}]}),
                                 ("LeaseTimeToLive", {"ID": 1, "keys": True}), ("RoleGet", {"role": "large"})):
                node.signal(signal.SIGSTOP)  # The requests start together also on a small machine.
                calls = [client.start(name, **fields) for client in clients]
                node.signal(signal.SIGCONT)
                peak = 0
                while not all(call.done() for call in calls):
                    peak = max(peak, memory(node, "RssAnon"))  # The kernel can evict the responses' files.
                    time.sleep(0.01)
                self.assertGreater(min(len(call.result()) for call in calls), 8_000_000, name)
                self.assertLess(peak, 256 * MIB, (name, list(fields)))

    def test_cores_follow_the_affinity(self):
        cores = os.sched_getaffinity(0)
        self.addCleanup(os.sched_setaffinity, 0, cores)
        os.sched_setaffinity(0, [min(cores)])
        with Cluster(CAIRND, nodes=1) as cluster:
            self.assertEqual(cluster.nodes[0].metric("cairn_cpu_cores"), 1)


if __name__ == "__main__":
    suite.main()
