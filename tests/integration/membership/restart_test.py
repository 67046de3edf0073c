"""Starts on existing data: with other flags, with --force-new-cluster, and after running out of descriptors."""
# ctest: TIER ci SECONDS 10

import contextlib
import shutil
import socket
import unittest

import grpc

from harness import suite
from harness.client import Client, wait_for_equal_hashes
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run_program

CAIRND = cairnd_from_environment()
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"


class NodeTest(unittest.TestCase):
    def ctl(self, node, *arguments, succeeds=True):
        result = run_program(CAIRNCTL, "--endpoints", node.client, "--dial-timeout=30s", "--command-timeout=30s", *arguments,
                             code=None)
        self.assertEqual(result.returncode == 0, succeeds, result.stderr)
        return result.stdout if succeeds else result.stderr

    def stop(self, node):
        node.process.terminate()
        self.assertEqual(node.wait(), 0)


class RestartTest(NodeTest):
    def test_a_rolling_restart_ignores_initial_flags_and_logs_no_warning(self):
        with Cluster(CAIRND, extra=["--max-wals=5", "--election-timeout=1000"]) as cluster:
            for node, flag in zip(cluster.nodes, ("--initial-cluster=", "--initial-cluster-token=x", "--initial-cluster=x")):
                self.ctl(node, "put", node.name, "v")
                self.stop(node)
                node.extra = [flag]
                node.start()
                cluster.wait_ready()
            for node in cluster.nodes:
                self.assertEqual(self.ctl(node, "get", "n", "--prefix", "--print-value-only"), "v\nv\nv\n")
                self.assertEqual([line for line in node.log_text().splitlines() if line.split()[1] != "info"], [])

    def test_a_lost_store_is_not_made_anew_from_the_flags(self):
        with Cluster(CAIRND, nodes=1) as cluster:
            [node] = cluster.nodes
            node.kill()
            shutil.rmtree(node.data / "store")
            (node.data / "store/other").mkdir(parents=True)
            code, log = node.start_refused()
            self.assertEqual(code, 1, log)
            self.assertIn("member replace", log)

    def test_the_peer_port_accepts_again_after_descriptors_ran_out(self):
        with Cluster(CAIRND, nodes=1) as cluster:
            [node] = cluster.nodes
            address = ("127.0.0.1", int(node.peer.split(":")[1]))
            self.stop(node)
            node.run(["prlimit", "--nofile=256", CAIRND, "--data-dir", node.data, "--listen-peer-urls", node.peer_url,
                      "--listen-client-urls", f"http://{node.client}"])
            cluster.wait_ready()
            with contextlib.ExitStack() as connections:
                for _ in range(300):
                    with contextlib.suppress(ConnectionError):
                        connections.enter_context(socket.create_connection(address, 30)).sendall(PREFACE)
                wait_for(lambda: "the peer port cannot accept" in node.log_text(), "the warning")

            def responds():
                with contextlib.suppress(ConnectionError), socket.create_connection(address, 30) as connection:
                    connection.sendall(PREFACE)
                    return connection.recv(1)
            wait_for(responds, "the peer port")
            cluster.wait_ready()


class ForceNewClusterTest(NodeTest):
    def force(self, node):
        node.extra = ["--force-new-cluster"]
        node.start()
        node.extra = []
        node.cluster.wait_ready([node])

    def test_it_keeps_the_whole_log_shuts_out_the_old_members_and_grows_again(self):
        with Cluster(CAIRND, extra=["--election-timeout=1500"]) as cluster:
            survivor = cluster.leader()
            old = [node for node in cluster.nodes if node is not survivor]
            with Client(survivor) as client:
                client.put(b"committed", b"1")
                for node in old:
                    node.kill()
                with self.assertRaises(grpc.RpcError):
                    client.put(b"uncommitted", b"2", seconds=1)
            wait_for(lambda: any(b"uncommitted" in file.read_bytes() for file in (survivor.data / "log").iterdir()), "the entry")
            survivor.kill()
            self.force(survivor)
            self.assertEqual(len(self.ctl(survivor, "member", "list").splitlines()), 1)

            survivor.kill()
            for node in cluster.nodes:
                node.start()
            wait_for(lambda: "lead to the wrong cluster" in survivor.log_text(), "an old member to be rejected")
            new = cluster.new_node("n4")
            self.ctl(survivor, "member", "add", new.name, "--peer-urls", new.peer_url)
            new.join(f"{survivor.name}={survivor.peer_url},{new.name}={new.peer_url}")
            cluster.wait_ready([new])
            wait_for_equal_hashes([survivor, new])
            self.assertEqual(self.ctl(new, "get", "", "--prefix"), "committed\n1\nuncommitted\n2\n")

    def test_it_keeps_users_and_roles_and_can_be_repeated(self):
        with Cluster(CAIRND, nodes=2, extra=["--bcrypt-cost=4"]) as cluster:
            node, other = cluster.nodes
            for command in ("put k v", "user add root:r", "user grant-role root root", "user add u:p", "role add reader",
                            "role grant-permission reader read k", "user grant-role u reader", "auth enable"):
                self.ctl(node, *command.split())
            other.kill()
            for _ in range(2):
                node.kill()
                (node.data / "forced").unlink(missing_ok=True)
                self.force(node)
                self.assertEqual(self.ctl(node, "--user=u:p", "get", "k"), "k\nv\n")
                self.assertIn("permission denied", self.ctl(node, "--user=u:p", "put", "k", "w", succeeds=False))


if __name__ == "__main__":
    suite.main()
