"""cairnctl and the recipes, with their default timeouts, beside endpoints that do not work."""
# ctest: TIER release SECONDS 230

import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import signal
import socket
import threading
import time
import unittest

import grpc

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, free_ports, wait_for
from harness.ctl import CAIRNCTL, Background, ctl
from harness.peer_proxy import PeerProxies
from harness.programs import run_program
from harness.users import FAST


@contextlib.contextmanager
def frozen():
    """Accepts connections and sends nothing, as a stopped process."""
    with socket.create_server(("127.0.0.1", 0), backlog=1024) as listener:
        yield f"127.0.0.1:{listener.getsockname()[1]}"


@contextlib.contextmanager
def dropping():
    """The kernel drops a SYN while the accept queue is full."""
    with socket.create_server(("127.0.0.1", 0), backlog=0) as listener, socket.create_connection(listener.getsockname()):
        yield f"127.0.0.1:{listener.getsockname()[1]}"


@contextlib.contextmanager
def refusing():
    yield f"127.0.0.1:{free_ports(1)[0]}"


@contextlib.contextmanager
def hanging():
    """Completes the HTTP/2 handshake and responds to pings, but to no request."""
    class Handler(grpc.GenericRpcHandler):
        def service(self, details):
            return grpc.stream_unary_rpc_method_handler(hang)

    def hang(_, context):
        ended = threading.Event()
        if context.add_callback(ended.set):
            ended.wait()
        return b""

    server = grpc.server(concurrent.futures.ThreadPoolExecutor(64), [Handler()])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    yield f"127.0.0.1:{port}"
    server.stop(None).wait()


def version_of(endpoints, key, *flags):
    return json.loads(ctl(endpoints, *flags, "get", key, "-w", "json"))["kvs"][0]["version"]


class DeadEndpointsTest(unittest.TestCase):
    names = itertools.count()

    def check_commands(self, cluster, endpoints, healthy, *login):
        """The groups of commands run side by side, since they mostly wait."""
        name = f"k{next(self.names)}"

        def run(*arguments, **options):
            return ctl(endpoints, *login, *arguments, **options)

        def keys():
            run("put", name, "1")
            run("txn", stdin=f"\nput {name} 2\n\n\n".encode())
            run("put", "--from-file", "-", stdin=f"{name}\t3\n".encode())
            self.assertEqual(version_of(healthy, name, *login), 3)
            self.assertEqual(run("get", name), f"{name}\n3\n".encode())
            self.assertEqual(run("get", name, "--stream"), f"{name}\n3\n".encode())
            run("get", name, "--consistency=s")
            self.assertEqual(run("del", name), b"1\n")

        def leases():
            lease = run("lease", "grant", "600").split()[1]
            self.assertIn(lease, run("lease", "list"))
            self.assertIn(b"remaining", run("lease", "timetolive", lease))
            run("lease", "keep-alive", "--once", lease)
            with Background(endpoints, *login, "lease", "keep-alive", lease) as renewals:
                renewals.expect(b"keepalived")
            run("lease", "revoke", lease)

        def streams():
            revision = json.loads(ctl(healthy, *login, "put", f"{name}/w", "seen", "-w", "json"))["header"]["revision"]
            with Background(endpoints, *login, "watch", f"{name}/w", f"--rev={revision}") as watch:
                watch.expect(b"seen")
            self.assertEqual(run("lock", f"{name}/l", "echo", "held"), b"held\n")
            with Background(endpoints, *login, "elect", f"{name}/e", "me") as candidate:
                candidate.expect(b"me\n")
                with Background(endpoints, *login, "elect", "-l", f"{name}/e") as observer:
                    observer.expect(b"me\n")
            with Background(endpoints, *login, "make-mirror", f"--prefix={name}/w", f"--dest-prefix={name}/m", endpoints,
                            *(flag.replace("--", "--dest-") for flag in login)) as mirror:
                wait_for(lambda: ctl(healthy, *login, "get", f"{name}/m"), mirror.output)

        def administration():
            run("user", "add", f"{name}:password")  # A second execution would fail.
            run("role", "add", name)
            run("user", "grant-role", name, name)
            self.assertIn(name.encode(), run("user", "list"))
            run("user", "delete", name)
            run("auth", "status")

        def members():
            self.assertIn(b"n1", run("member", "list"))
            run("member", "update", "n1", f"--peer-urls={cluster.nodes[0].peer_url}")
            run("alarm", "list")
            run("alarm", "disarm")
            revision = json.loads(ctl(healthy, *login, "put", f"{name}/s", "v", "-w", "json"))["header"]["revision"]
            run("snapshot", "save", cluster.directory / name)
            status = json.loads(ctl(healthy, "snapshot", "status", cluster.directory / name, "-w", "json"))
            self.assertGreaterEqual(status["revision"], revision)

        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            for result in [pool.submit(group) for group in (keys, leases, streams, administration, members)]:
                result.result()

    def test_every_fault_in_every_position(self):
        cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes=1, extra=FAST))
        good = cluster.endpoints
        faults = {fault.__name__: self.enterContext(fault()) for fault in (frozen, dropping, refusing, hanging)}
        lists = {"all": [*faults.values(), good], "ten frozen": [*(self.enterContext(frozen()) for _ in range(10)), good]}
        for name, bad in faults.items():
            lists |= {f"{name} first": [bad, good], f"{name} second": [faults["refusing"], bad, good],
                      f"{name} last": [good, bad]}
        for name, endpoints in lists.items():
            with self.subTest(name):
                self.check_commands(cluster, ",".join(endpoints), good)
        ctl(good, "user", "add", "root:r")
        ctl(good, "auth", "enable")
        for name, bad in faults.items():
            with self.subTest(name, login=True):
                self.check_commands(cluster, f"{bad},{good}", good, "--user=root:r")
                status = run_program(CAIRNCTL, f"--endpoints={bad},{good}", "--user=root:r", "endpoint", "status",
                                     code=None)
                self.assertTrue(status.stdout.startswith(good), status)
                for example in ("registry", "topic", "job_queue"):
                    run_program(pathlib.Path(CAIRNCTL).with_name(f"{example}_example"), f"{bad},{good}", "--user=root:r",
                                timeout=60)

    def test_a_member_without_a_leader(self):
        cluster = Cluster(cairnd_from_environment(), extra=FAST)
        proxies = PeerProxies(cluster)
        self.addCleanup(proxies.close)
        self.enterContext(cluster)
        ctl(cluster.endpoints, "user", "add", "root:r")
        ctl(cluster.endpoints, "auth", "enable")
        alone = next(node for node in cluster.nodes if node is not cluster.leader())
        others = [node for node in cluster.nodes if node is not alone]
        proxies.dropped |= {pair for node in others for pair in ((node, alone), (alone, node))}
        wait_for(lambda: alone.metric("etcd_server_has_leader") == 0, "the member to lose its leader")
        healthy = ",".join(node.client for node in others)
        for endpoints in (f"{alone.client},{healthy}", f"{healthy},{alone.client}"):
            self.check_commands(cluster, endpoints, healthy, "--user=root:r")

    def test_a_leader_that_has_just_frozen(self):
        cluster = self.enterContext(Cluster(cairnd_from_environment(), extra=FAST))
        ctl(cluster.endpoints, "role", "add", "first")  # A new cluster needs all members for its first auth change.
        leader = cluster.leader()
        others = [node for node in cluster.nodes if node is not leader]
        healthy = ",".join(node.client for node in others)
        endpoints = f"{leader.client},{healthy}"
        watch = self.enterContext(Background(endpoints, "watch", "w", "--rev=1"))
        holder = self.enterContext(Background(endpoints, "lock", "l"))
        holder.expect(b"l/")
        waiter = self.enterContext(Background(endpoints, "lock", "l"))
        ctl(healthy, "put", "w", "before")
        watch.expect(b"before")
        wait_for(lambda: ctl(healthy, "get", "l/", "--prefix", "--keys-only").count(b"l/") == 2, "the waiter's key")

        leader.signal(signal.SIGSTOP)
        self.check_commands(cluster, endpoints, healthy)
        ctl(healthy, "put", "w", "after")
        watch.expect(b"after")
        self.assertEqual(watch.output(), b"PUT\nw\nbefore\nPUT\nw\nafter\n")
        holder.assert_running()
        self.assertEqual(waiter.output(), b"waiting for " + holder.output().split()[0] + b"\n")
        holder.process.terminate()
        waiter.expect(b"l/", 2)
        for node in others:
            ctl(endpoints, "move-leader", node.name)
            wait_for(lambda n=node: n.metric("etcd_server_is_leader") == 1, f"{node.name} to lead")

    def test_a_pause_in_the_input_is_not_taken_for_a_dead_member(self):
        endpoints = self.enterContext(Cluster(cairnd_from_environment(), nodes=1)).endpoints
        with Background(endpoints, "put", "--from-file", "-", "--raw") as loader:
            loader.process.stdin.write(b"count\t\n" * 130)
            loader.process.stdin.flush()
            time.sleep(17)  # The pipeline gives up after 15 s without a response.
            loader.process.communicate(b"count\t\n" * 130, timeout=60)
            self.assertEqual(loader.process.returncode, 0, loader.output())
        self.assertEqual(version_of(endpoints, "count"), 260)

    def test_a_load_outlasts_its_session_and_its_stream(self):
        cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes=1))
        with Background(cluster.endpoints, "put", "--from-file", "-", "--raw") as loader:
            os.write(loader.process.stdin.fileno(), b"count\t\n")
            wait_for(lambda: ctl(cluster.endpoints, "get", "count"), "the first line")
            time.sleep(45)  # The session's TTL is 30 s.
            cluster.nodes[0].kill()
            os.write(loader.process.stdin.fileno(), b"count\t\n")
            time.sleep(6)  # Longer than a command's timeout.
            cluster.nodes[0].start()
            loader.process.communicate(timeout=60)
            self.assertEqual(loader.process.returncode, 0, loader.output())
        self.assertEqual(version_of(cluster.endpoints, "count"), 2)

    def test_the_error_names_the_cause_when_no_endpoint_works(self):
        with frozen() as first, refusing() as second, dropping() as third:
            self.assertIn(b"Connection refused", ctl(f"{first},{second},{third}", "put", "k", "v", code=1))


if __name__ == "__main__":
    suite.main()
