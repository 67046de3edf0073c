"""Debian's Patroni keeps its PostgreSQL primary while the member that it uses is partitioned, killed or paused.

It logs in with a password, and its tokens expire. `.ci/with patroni` installs both programs.
"""
# ctest: TIER release SECONDS 100 NEEDS patroni

import contextlib
import json
import os
import pathlib
import pwd
import re
import select
import signal
import socket
import socketserver
import subprocess
import tempfile
import threading
import unittest

from harness import suite
from harness.cluster import Cluster, Node, cairnd_from_environment, free_ports, wait_for
from harness.users import FAST, add_user, enable, login, password

PATRONI = pathlib.Path("/usr/bin/patroni")
INITDB = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
TTL, LOOP_WAIT, RETRY_TIMEOUT = 30, 2, 10  # Patroni's defaults, but for the shorter loop.
RENEWED = "the leader with the lock"
ALLOWANCES = ["--anonymous-member-list", "--anonymous-lease-renewal"]


def is_connected(node, source, destination):
    """Whether the TCP connection between these ports was opened by the node."""
    import psutil  # Installed with Patroni.
    process = node.process
    with contextlib.suppress(psutil.Error):
        return process and any(one.raddr and (one.laddr.port, one.raddr.port) == (source, destination)
                               for one in psutil.Process(process.pid).connections("tcp"))
    return False


class PeerProxy(socketserver.ThreadingTCPServer):
    """Listens on a member's advertised peer address, and drops the traffic to and from the members in `isolated`."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, node, isolated):
        super().__init__(("127.0.0.1", int(node.peer.split(":")[1])), None)
        self.node, self.isolated = node, isolated
        self.target, = free_ports(1)
        node.extra = [f"--listen-peer-urls=http://127.0.0.1:{self.target}"]
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address):
        callers = [node for node in self.node.cluster.nodes if is_connected(node, client_address[1], self.server_address[1])]
        if not callers:
            return
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.target)) as target:
            other = {request: target, target: request}
            for end in other:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for end in select.select(list(other), [], [])[0]:
                    if not (data := end.recv(65536)):
                        return
                    if self.isolated.isdisjoint([self.node, *callers]):
                        other[end].sendall(data)

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Patroni:
    def __init__(self, cluster):
        self.node = Node(cluster, "patroni", *free_ports(2))  # PostgreSQL's port, and the REST API's.
        self.password = os.urandom(16).hex()
        self.config = self.node.data / "patroni.yml"

    def __enter__(self):
        self.node.data.mkdir(mode=0o700)
        root = enable(self.node.cluster.nodes[0])
        add_user(root, "patroni")
        root.RoleGrantPermission(name="patroni", perm={"permType": "READWRITE", "key": b"/service/", "range_end": b"/service0"})
        self.start(self.node.cluster)
        return self

    def start(self, cluster):
        node, config = self.node, self.config
        config.write_text(json.dumps({
            "scope": "test", "name": "primary",
            "etcd3": {"hosts": cluster.endpoints, "username": "patroni", "password": password("patroni")},
            "restapi": {"listen": node.peer, "connect_address": node.peer,
                        "authentication": {"username": "admin", "password": self.password}},
            "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": {"ttl": TTL, "loop_wait": LOOP_WAIT, "retry_timeout": RETRY_TIMEOUT},
                          "initdb": ["no-sync", {"auth": "scram-sha-256"}]},
            "postgresql": {
                "listen": node.client, "connect_address": node.client, "bin_dir": str(INITDB.parent),
                "data_dir": str(node.data / "data"), "pgpass": str(node.data / "pgpass"),
                "parameters": {"unix_socket_directories": "", "fsync": "off"},
                "authentication": {"superuser": {"username": "postgres", "password": self.password},
                                   "replication": {"username": "replicator", "password": self.password}}}}))
        user = []
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root.
            nobody = pwd.getpwnam("nobody")
            node.cluster.directory.chmod(0o711)
            for path in node.data, config:
                os.chown(path, nobody.pw_uid, nobody.pw_gid)
            user = [f"--reuid={nobody.pw_uid}", f"--regid={nobody.pw_gid}", "--clear-groups"]
        # TERM, because PostgreSQL outlives a killed Patroni.
        node.run(["setpriv", *user, "--pdeathsig=TERM", "env", "-i", "-C", node.data, "PATH=/usr/bin:/bin", PATRONI, config])

    def __exit__(self, kind, *_):
        if kind is not None:
            print(f"--- Patroni logged, at the end:\n{self.node.log_text()[-8000:]}", flush=True)
        self.node.kill()
        pid_file = self.node.data / "data/postmaster.pid"
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            os.kill(abs(int(pid_file.read_text().split()[0])), signal.SIGQUIT)  # Negative during initdb.
            wait_for(lambda: not pid_file.exists(), "PostgreSQL to stop")

    def member(self):
        address = re.findall(r"Selected new etcd server http://(\S+)", self.node.log_text())[-1]
        return next(node for node in self.node.cluster.nodes if node.client == address)

    def renewals(self):
        log = self.node.log_text()
        assert self.node.process.poll() is None, "Patroni has exited"
        assert "demoting self" not in log.lower(), "Patroni has demoted the primary"
        return log.count(RENEWED)

    def sql(self, statement):
        return subprocess.check_output([INITDB.with_name("psql"), "-XAtqc", statement, f"postgres://postgres@{self.node.client}"],
                                       env={"PGPASSWORD": self.password}, text=True, timeout=30).strip()


def read_lock(cluster, node=None):
    return login(node or cluster.nodes[0], "root").Range(key=b"/service/test/leader")


@unittest.skipUnless(PATRONI.exists() and INITDB, "needs Debian's patroni, python3-etcd and postgresql")
class PatroniCase(unittest.TestCase):
    def cairn_flags(self):
        """Unlike a simple token, a JWT expires while it is in use."""
        key = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "jwt.key")
        key.write_text(os.urandom(32).hex())
        return [*FAST, *ALLOWANCES, f"--auth-token=jwt,sign-method=HS256,priv-key={key},ttl=8s"]

    def wait_for_primary(self, patroni):
        wait_for(patroni.renewals, "Patroni to run a primary", 60)
        patroni.sql("CREATE TABLE starts AS SELECT pg_postmaster_start_time() AS started")

    def wait_for_renewal(self, patroni):
        renewals = patroni.renewals()
        wait_for(lambda: patroni.renewals() > renewals, "Patroni to renew its lock", 60)

    def assert_primary_kept(self, patroni, cluster, lock, node=None):
        node = node or cluster.nodes[0]
        # When this lease expires, Patroni's would have too, had it not been renewed.
        lease = login(node, "root").LeaseGrant(TTL=TTL).ID

        def has_expired():
            self.wait_for_renewal(patroni)
            return login(node, "root").LeaseTimeToLive(ID=lease).TTL < 0
        wait_for(has_expired, "a lease to expire", 2 * TTL)
        self.assertEqual(list(read_lock(cluster, node).kvs), [lock])
        self.assertEqual(patroni.sql("DELETE FROM starts RETURNING started = pg_postmaster_start_time()"), "t")


class MemberFaults(PatroniCase):
    def test_the_primary_survives_the_isolation_of_its_member(self):
        cluster, isolated = Cluster(cairnd_from_environment(), extra=self.cairn_flags()), set()
        for node in cluster.nodes:
            self.enterContext(PeerProxy(node, isolated))
        with cluster, Patroni(cluster) as patroni:
            self.wait_for_primary(patroni)
            member = patroni.member()
            lock, = read_lock(cluster).kvs

            isolated.add(member)
            wait_for(lambda: member.metric("etcd_server_has_leader") == 0, "the member to lose its leader")

            self.assert_primary_kept(patroni, cluster, lock, cluster.leader())
            self.assertEqual(member.metric("etcd_server_has_leader"), 0)
            self.assertIsNot(patroni.member(), member)

    def test_the_primary_survives_a_crash_a_restart_and_a_pause_of_its_member(self):
        with Cluster(cairnd_from_environment(), extra=self.cairn_flags()) as cluster, Patroni(cluster) as patroni:
            self.wait_for_primary(patroni)
            lock, = read_lock(cluster).kvs
            for fault in signal.SIGKILL, signal.SIGTERM, signal.SIGSTOP:
                member = patroni.member()
                member.signal(fault)
                wait_for(lambda failed=member: patroni.renewals() and patroni.member() is not failed, "another member")
                self.wait_for_renewal(patroni)
                member.kill()
                member.start()
                cluster.wait_ready()
            self.assert_primary_kept(patroni, cluster, lock)


if __name__ == "__main__":
    suite.main()
