"""grpc-go, in etcdctl and in `etcd grpc-proxy`, which puts all its calls on one connection. ETCD_BIN selects the version."""
# ctest: TIER release SECONDS 20
# ctest: VARIANT etcd35 TIER release SECONDS 20 NEEDS etcd-3.5

import os
import subprocess
import unittest

from api.interop import GrpcTests, PythonClient
from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, free_ports, wait_for, wait_for_port
from harness.migration import etcd_program
from harness.programs import run_program, running

ENVIRONMENT = {"PATH": os.environ["PATH"], "ETCDCTL_API": "3"}


class GrpcProxyTest(GrpcTests, unittest.TestCase):
    keeps_codes = False  # It forwards only the text of etcd's own errors.

    def connect(self):
        [port] = free_ports(1)
        self.enterContext(running(
            etcd_program("etcd"), "grpc-proxy", "start", f"--endpoints={self.address}", f"--listen-addr=127.0.0.1:{port}",
            f"--advertise-client-url=127.0.0.1:{port}", "--max-send-bytes=4000000",
            cwd=self.cluster.directory, env=ENVIRONMENT, stderr=subprocess.DEVNULL))
        wait_for_port(port)
        return PythonClient(f"127.0.0.1:{port}")


class EtcdctlTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(cairnd_from_environment(), 1)
        [self.node] = self.cluster.nodes
        self.node.extra = [f"--listen-client-urls=http://{self.node.client},unix://{self.cluster.directory}/socket:0"]
        self.enterContext(self.cluster)

    def check(self, endpoint):
        command = [etcd_program("etcdctl"), f"--endpoints={endpoint}", "--dial-timeout=30s", "--command-timeout=30s"]
        how = {"env": ENVIRONMENT, "cwd": self.cluster.directory}

        def etcdctl(*arguments, stdin=""):
            result = run_program(*command, *arguments, code=None, stdin=stdin, timeout=90, **how)
            return result.stderr if result.returncode else result.stdout

        values = [os.urandom(500_000).hex() for _ in range(6)]
        for i, value in enumerate(values):
            self.assertEqual(etcdctl("put", f"k{i}", stdin=value), "OK\n")
        self.assertTrue(etcdctl("get", "k", "--prefix", "--print-value-only").split() == values)
        self.assertIn("Error: etcdserver: requested lease not found", etcdctl("put", "k", "v", "--lease=5"))
        events = self.cluster.directory / "events"
        with events.open("w") as output, running(*command, "watch", "w", "--rev=1", stdout=output, **how):
            etcdctl("put", "w", "before")
            wait_for(lambda: "before" in events.read_text(), "the first event")
            self.node.process.terminate()
            self.assertEqual(self.node.wait(), 0)
            self.node.start()
            self.cluster.wait_ready()
            etcdctl("put", "w", "after")
            wait_for(lambda: events.read_text() == "PUT\nw\nbefore\nPUT\nw\nafter\n", events.read_text)

    def test_over_tcp(self):
        self.check(self.node.client)

    def test_over_a_unix_socket(self):
        self.check("unix://socket:0")


if __name__ == "__main__":
    suite.main()
