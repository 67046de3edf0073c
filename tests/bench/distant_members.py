"""Members that are far apart: the latency of a large put, and the time that a snapshot takes to a new member.

/usr/bin/python3 tests/bench/distant_members.py etcd=/usr/bin/etcd cairn=build/release/bin/cairnd

Peer traffic passes through `cairn-torture proxy`; clients connect directly. Figures are medians.
  link      what the proxy alone carries: the upper bound for a transfer.
  put       100 KB, one client at the leader of three members; the ratio is to the first server.
  snapshot  to a new learner; cairn only. "transfer" is the time for which its store/incoming exists, and "join" the time from the
            start of its process until it serves all keys.
"""

import argparse
import concurrent.futures
import contextlib
import pathlib
import shutil
import socket
import statistics
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "integration"))

from client import Client, filler  # noqa: E402
from cluster import Cluster, Node, free_ports, wait_for  # noqa: E402
from programs import running  # noqa: E402
from rpc import Rpc, outcome  # noqa: E402

NEAR_MS = 2
VALUES_PER_MB = 100


@contextlib.contextmanager
def proxy(program, round_trip, routes):
    command = [program, "proxy", "--round-trip", round_trip]
    for port, target in routes:
        command += ["--route", port, target]
    with running(*command, stdout=subprocess.PIPE) as process:
        if not process.stdout.readline():
            sys.exit("the proxy did not start; './dev build release cairn-torture' builds it")
        yield


class DistantNode(Node):
    """It advertises the first port of `route`, and listens on the second."""

    def __init__(self, cluster, name):
        client, *self.route = free_ports(3)
        super().__init__(cluster, name, client, self.route[0])

    def run(self, arguments, preexec=None):
        arguments[arguments.index("--listen-peer-urls") + 1] = f"http://127.0.0.1:{self.route[1]}"
        super().run(arguments, preexec)


class DistantCluster(Cluster):
    def __init__(self, binary, nodes, extra=()):
        super().__init__(binary, 0, extra)
        self.first_nodes = [self.new_node(f"n{i + 1}") for i in range(nodes)]

    def new_node(self, name):
        self.nodes.append(DistantNode(self, name))
        return self.nodes[-1]


def link_row(_, options):
    [port], size = free_ports(1), options.megabytes * 1_000_000
    with (concurrent.futures.ThreadPoolExecutor(1) as pool, socket.create_server(("127.0.0.1", 0)) as listener,
          proxy(options.torture, options.round_trip, [(port, listener.getsockname()[1])]),
          socket.create_connection(("127.0.0.1", port), timeout=60) as sender):
        listener.settimeout(60)
        with listener.accept()[0] as receiver:
            receiver.settimeout(60)
            buffer, start = bytearray(1 << 20), time.monotonic()
            pool.submit(sender.sendall, bytes(size))
            while size > 0:
                received = receiver.recv_into(buffer)
                assert received, "the proxy closed the connection"
                size -= received
            print(f"link      {options.megabytes} MB at {options.round_trip} ms: {time.monotonic() - start:.2f} s", flush=True)


def put_latency(program, options):
    cluster = DistantCluster(program, 3)
    value, seconds = filler(b"large", 100_000), []
    with proxy(options.torture, options.round_trip, [node.route for node in cluster.nodes]), cluster:
        with Client(cluster.leader()) as client:
            for _ in range(3 + options.puts):
                start = time.monotonic()
                client.put(b"large", value)
                seconds.append(time.monotonic() - start)
    return statistics.median(seconds[-options.puts:])


def put_row(servers, options):
    first = None
    for name, program in servers.items():
        seconds = put_latency(program, options)
        first = first or seconds
        print(f"put       {name:10} 100 KB at {options.round_trip} ms: {seconds * 1000:.1f} ms, {seconds / first:.2f} x",
              flush=True)


def moment_when(condition, what):
    """As wait_for, but to the millisecond."""
    deadline = time.monotonic() + 300
    while not condition():
        assert time.monotonic() < deadline, f"waited 300 s for {what}"
        time.sleep(0.001)
    return time.monotonic()


def join_learner(cluster, round_trip, options):
    """Seconds of the transfer, and of the whole join."""
    leader, learner = cluster.nodes[0], cluster.new_node(f"learner{len(cluster.nodes)}")
    rpc, incoming = Rpc(leader.client), learner.data / "store" / "incoming"
    with proxy(options.torture, round_trip, [leader.route, learner.route]), Client(learner) as client:
        member = rpc.MemberAdd(peerURLs=[learner.peer_url], isLearner=True).member.ID
        start = time.monotonic()
        learner.join(f"{cluster.founders},{learner.name}={learner.peer_url}")
        began = moment_when(incoming.exists, "a snapshot")
        ended = moment_when(lambda: not incoming.exists(), "the end of the transfer")
        wait_for(lambda: learner.metric("cairn_raft_snapshots_installed_total"), "the snapshot to be installed")
        wait_for(lambda: client.count(b"fill/", serializable=True) == options.megabytes * VALUES_PER_MB, "all keys")
        joined = time.monotonic()
        learner.kill()
    wait_for(lambda: outcome(rpc.MemberRemove, ID=member) == "OK", "the removal of the learner")
    shutil.rmtree(learner.data)
    return ended - began, joined - start


def fill(leader, megabytes):
    """Returns when all of it is in a snapshot, so that a learner gets none of it from the log."""
    with Client(leader) as client:
        for i in range(megabytes):
            keys = [b"fill/%06d/%03d" % (i, j) for j in range(VALUES_PER_MB)]
            client.put_many([(key, filler(key, 1_000_000 // VALUES_PER_MB)) for key in keys])
        points = leader.metric("cairn_raft_snapshot_points_total")
        wait_for(lambda: client.put(b"tick", b"") and leader.metric("cairn_raft_snapshot_points_total") > points, "a snapshot")


def snapshot_row(servers, options):
    for name, program in servers.items():
        if pathlib.Path(program).name == "etcd":
            continue
        with DistantCluster(program, 1, ["--snapshot-count", "10", "--snapshot-catchup-entries", "1"]) as cluster:
            fill(cluster.nodes[0], options.megabytes)
            rounds = [[join_learner(cluster, ms, options) for ms in (NEAR_MS, options.round_trip)] for _ in range(options.rounds)]
        for i, part in enumerate(("transfer", "join")):
            near, far = (statistics.median(times[i] for times in side) for side in zip(*rounds))
            print(f"snapshot  {name:10} {options.megabytes} MB, {part:8} {far:.2f} s at {options.round_trip} ms, "
                  f"{near:.2f} s at {NEAR_MS} ms, {far / near:.2f} x", flush=True)


ROWS = {"link": link_row, "put": put_row, "snapshot": snapshot_row}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("servers", nargs="+", metavar="NAME=PROGRAM")
    parser.add_argument("--rows", default=",".join(ROWS), help="default: %(default)s")
    parser.add_argument("--round-trip", type=int, default=100, help="milliseconds")
    parser.add_argument("--puts", type=int, default=15)
    parser.add_argument("--megabytes", type=int, default=80, help="of the snapshot")
    parser.add_argument("--rounds", type=int, default=3, help="snapshots at each round trip")
    parser.add_argument("--torture", default=str(ROOT / "build/release/bin/cairn-torture"), help="the path of cairn-torture")
    options = parser.parse_args()
    for server in options.servers:
        if not shutil.which(server.partition("=")[2]):
            parser.error(f"{server} is not NAME=PROGRAM with a program that can be run")
    if not set(options.rows.split(",")) <= set(ROWS):
        parser.error("--rows takes " + ", ".join(ROWS))
    if min(options.puts, options.megabytes, options.rounds) < 1:
        parser.error("--puts, --megabytes and --rounds take positive numbers")
    for row in options.rows.split(","):
        ROWS[row](dict(server.split("=", 1) for server in options.servers), options)


if __name__ == "__main__":
    main()
