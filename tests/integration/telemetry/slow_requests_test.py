"""The slow request log and `cairnctl slow-requests`."""
# ctest: TIER ci SECONDS 10

import base64
import json
import re
import signal
import socket
import unittest

import grpc

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, free_ports, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run_program
from harness.rpc import Rpc
from harness.users import FAST, add_user, enable, password

STAGES = ("queue", "fsync", "quorum", "apply", "read", "other")


def cairnctl(node, *flags):
    return run_program(CAIRNCTL, "slow-requests", f"--endpoints={node.client}", *flags, code=None)


def listed(node, key, *flags):
    return [each for each in json.loads(cairnctl(node, "-w", "json", *flags).stdout) if base64.b64decode(each["key"]) == key]


class SlowRequestsTest(unittest.TestCase):
    def start(self, *flags, nodes=1):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes=nodes, extra=flags))
        return self.cluster.leader()

    def test_slow_disk_here_and_elsewhere(self):
        cluster = Cluster(cairnd_from_environment(), nodes=2, extra=["--experimental-warning-unary-request-duration=40ms"])
        fast, slow = cluster.nodes
        run = slow.run
        strace = ["strace", "-D", "-f", "-o/dev/null", "-etrace=fdatasync", "-einject=fdatasync:delay_enter=50ms"]
        slow.run = lambda arguments, preexec: run([*strace, *arguments], preexec)
        self.enterContext(cluster)
        for node, stage in ((slow, "fsync"), (fast, "quorum")):
            def explained():
                Rpc(node.client).Put([("traceparent", f"00-{'ab' * 16}-{'1' * 16}-00")], key=stage.encode())
                return [each for each in listed(fast, stage.encode(), "--cluster") if each[f"{stage}_micros"] >= 40_000]
            request = wait_for(explained, f"a request that waited for {stage}")[0]
            self.assertAlmostEqual(sum(request[f"{each}_micros"] for each in STAGES), request["total_micros"], delta=6)
            self.assertEqual((request["endpoint"], request["trace_id"]), (f"http://{node.client}", "ab" * 16))
            wait_for(lambda: re.search(r"slow request.*KV/Put.* fsync=[\d.]+ms.* client=127.0.0.1:", node.log_text()), "a line")

    def test_a_timeout_without_quorum_names_the_stage(self):
        leader = self.start(nodes=2)
        Rpc(leader.client).Put(key=b"k")
        next(node for node in self.cluster.nodes if node is not leader).signal(signal.SIGKILL)
        with self.assertRaises(grpc.RpcError):
            Rpc(leader.client).Put(key=b"lost")
        request, = wait_for(lambda: listed(leader, b"lost"), "the failed write")
        # `queue` if the leader had stepped down before the write arrived.
        self.assertIn(max(STAGES, key=lambda stage: request[f"{stage}_micros"]), ("quorum", "queue"))

    def test_keys_are_for_root_and_values_for_nobody(self):
        node = self.start("--warning-apply-duration=1ms", *FAST)
        root = enable(node)
        add_user(root, "app")
        as_root = f"--user=root:{password('root')}"
        puts = [{"request_put": {"key": b"name\x1b\xff%d" % i + b"k" * 200, "value": b"secret" * 1500}} for i in range(128)]
        wait_for(lambda: root.Txn(success=puts) and listed(node, puts[0]["request_put"]["key"][:128], as_root), "a write")
        ranges = [{"request_range": {"key": b"name", "range_end": b"o", "sort_target": "VALUE", "limit": 1}}] * 128

        def slow_reads():
            root.Txn(success=ranges)
            return [each for each in listed(node, b"name", as_root) if each["read_micros"] >= 1000]

        read = wait_for(slow_reads, "a slow read")[0]
        self.assertEqual((read["user"], read["code"]), ("root", "OK"))
        text = cairnctl(node, as_root).stdout
        self.assertIn(r'KV/Txn "name\x1b\xff0k', text)
        wait_for(lambda: sum(1 + int(count) for count in re.findall(r"slow request.*suppressed=(\d+)", node.log_text()))
                 == node.metric("cairn_slow_requests_total"), "the log to account for all")
        self.assertNotIn("secret", text + node.log_text())
        self.assertNotIn("kkk", node.log_text())
        denied = cairnctl(node, f"--user=app:{password('app')}")
        self.assertEqual((denied.returncode, denied.stdout), (1, ""))
        self.assertIn("permission denied", denied.stderr)

    def test_the_address_of_an_ipv6_client(self):
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest("no IPv6 loopback")
        self.cluster = Cluster(cairnd_from_environment(), nodes=1, extra=["--warning-unary-request-duration=1ms"])
        node, = self.cluster.nodes
        node.client = node.client.replace("127.0.0.1", "[::1]")
        self.enterContext(self.cluster)
        requests = wait_for(lambda: Rpc(node.client).Put(key=b"k", value=bytes(1 << 20)) and listed(node, b"k"), "a slow write")
        self.assertRegex(requests[0]["client"], r"^\[::1\]:\d+$")

    def test_nothing_slow_and_an_endpoint_down(self):
        node = self.start("--warning-apply-duration=1h", "--warning-unary-request-duration=1h")
        Rpc(node.client).Put(key=b"k")
        self.assertEqual(cairnctl(node).stdout, "No slow requests in the last ten minutes.\n")
        done = cairnctl(node, f"--endpoints={node.client},127.0.0.1:{free_ports(1)[0]}", "--dial-timeout=200ms", "-w", "json")
        self.assertEqual((done.returncode, done.stdout), (1, "[]\n"))


if __name__ == "__main__":
    suite.main()
