"""Names, paths and requests of any bytes leave cairnd's log printable, and valid JSON."""
# ctest: TIER ci SECONDS 10

import json
import signal
import unittest

import grpc

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment
from harness.programs import run_program

HOSTILE = "a\x1b[2J\nerror forged\x9b\udce9"


class LogTextTest(unittest.TestCase):
    def lines_of(self, log_format):
        cluster = Cluster(cairnd_from_environment(), nodes=1)
        self.addCleanup(cluster.close)
        node, = cluster.nodes
        # A start without data refuses such a path.
        node.start()
        cluster.wait_ready()
        node.signal(signal.SIGTERM)
        node.wait()
        node.log.unlink()
        node.data = node.data.rename(cluster.directory / HOSTILE)
        node.extra = [f"--log-format={log_format}", "--enable-log-rotation",
                      "--log-rotation-config-json=" + json.dumps({HOSTILE[:-1]: 1})]
        with cluster, grpc.insecure_channel(node.client) as channel:
            # Protobuf logs a string that is not UTF-8: here the peer URL.
            with self.assertRaises(grpc.RpcError):
                channel.unary_unary("/etcdserverpb.Cluster/MemberAdd")(b"\x0a\x01\xe9", timeout=30)
            node.signal(signal.SIGTERM)
            node.wait()
            lines = node.log.read_bytes().decode().split("\n")[:-1]
        self.assertEqual([line for line in lines if not line.isprintable()], [])
        self.assertEqual(len([line for line in lines if "forged" in line]), 2, lines)
        return lines

    def test_text(self):
        for line in self.lines_of("text"):
            self.assertRegex(line, r"^\d{4}-\S+Z ")

    def test_json(self):
        directories = [entry["directory"] for entry in map(json.loads, self.lines_of("json")) if "directory" in entry]
        self.assertTrue(directories[0].endswith(HOSTILE[:-1] + "\\xe9"), directories)

    def test_usage_error(self):
        done = run_program(cairnd_from_environment(), f"--{HOSTILE}", code=2, timeout=30)
        self.assertTrue(done.stderr[:-1].isprintable(), done.stderr)


if __name__ == "__main__":
    suite.main()
