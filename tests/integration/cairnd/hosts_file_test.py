"""Names in /etc/hosts work while DNS is down or silent. Runs in network and mount namespaces of its own, with loopback only."""
# ctest: TIER ci SECONDS 10

import os
import pathlib
import signal
import socket
import sys
import tempfile
import unittest
import unittest.mock

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment
from harness.ctl import Background, ctl
from harness.pki import TlsCluster, client_context
from harness.programs import run, succeeds


class HostsFileTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="cairn-hosts-")))
        run("ip", "link", "set", "lo", "up")
        for name, text in (("hosts", ""), ("resolv.conf", "nameserver 127.0.0.1\n")):
            (directory / name).write_text(text)
            run("mount", "--bind", directory / name, f"/etc/{name}")
        cls.hosts = directory / "hosts"
        cls.cluster = cls.enterClassContext(Cluster(cairnd_from_environment(), nodes=1))
        cls.port = cls.cluster.endpoints.split(":")[1]

    def setUp(self):
        self.hosts.write_text("127.0.0.1 localhost\n127.0.0.1 Store.Example.Test alias # comment\n")

    def silence_dns(self):
        self.enterContext(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.1", 53))

    def check_names(self):
        for host in ("store.example.test", "alias", "localhost"):
            ctl(f"{host}:{self.port}", "put", "k", "v")
        ctl(f"unlisted.example.test:{self.port},alias:{self.port}", "put", "k", "v")

    def test_dns_is_down(self):
        self.check_names()

    def test_dns_is_silent(self):
        self.silence_dns()
        self.check_names()

    def test_a_changed_entry_is_read_again(self):
        self.silence_dns()
        ctl(self.cluster.endpoints, "put", "moved", "found")
        self.hosts.write_text("127.0.0.2 alias\n")
        with socket.create_server(("127.0.0.2", int(self.port))) as old, \
                Background(f"alias:{self.port}", "--command-timeout=60s", "watch", "moved", "--rev=1") as watch:
            old.settimeout(30)
            old.accept()[0].close()
            old.close()
            self.hosts.write_text("127.0.0.1 alias\n")
            watch.expect(b"found")

    def test_a_member_stops_while_it_looks_up_a_peers_name(self):
        self.enterContext(unittest.mock.patch.dict(os.environ, RES_OPTIONS="timeout:30 attempts:5"))  # Outlasts wait().
        with socket.socket(type=socket.SOCK_DGRAM) as dns, TlsCluster(nodes=1) as cluster:
            dns.bind(("127.0.0.1", 53))
            dns.settimeout(30)
            [node] = cluster.nodes
            context = client_context(cluster.ca, cluster.authority.issue("member", addresses=(), hosts=["peer.example.test"]))
            host, port = node.peer.split(":")
            with context.wrap_socket(socket.create_connection((host, int(port))), server_hostname=host):
                dns.recv(512)
                node.signal(signal.SIGTERM)
                self.assertEqual(node.wait(), 0)


if __name__ == "__main__":
    if "CAIRN_IN_NAMESPACE" not in os.environ:
        UNSHARE = ["unshare", "--map-root-user", "--net", "--mount"]
        if not succeeds(*UNSHARE, "true"):
            print("skipped: this system does not allow namespaces")
            sys.exit(suite.SKIPPED)
        os.execvpe("unshare", [*UNSHARE, sys.executable, *sys.argv], os.environ | {"CAIRN_IN_NAMESPACE": "1"})
    suite.main()
