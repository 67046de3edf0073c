"""--discovery-srv in server and client, beside etcd and etcdctl, with the test's own name server."""
# ctest: TIER ci SECONDS 20

import json
import socket
import socketserver
import struct
import threading

from harness import certificates, isolated
from harness.cluster import wait_for
from harness.isolated import CAIRNCTL, CAIRND, ETCD, ETCDCTL

A, SRV = 1, 33
PEERS = "_etcd-server._tcp.db.test"


def srv(host, port):
    target = b"".join(bytes([len(label)]) + label.encode() for label in host.split("."))
    return struct.pack("!3H", 0, 0, port) + target + b"\0"


class NameServer(socketserver.BaseRequestHandler):
    def handle(self):
        query, connection = self.request
        labels, end = [], 12
        while query[end]:
            labels.append(query[end + 1:end + 1 + query[end]].decode())
            end += 1 + query[end]
        name, kind = ".".join(labels).lower(), int.from_bytes(query[end + 1:end + 3], "big")
        self.server.kinds.append(kind)
        records = self.server.zone.get(name, []) if kind == (SRV if name.startswith("_") else A) else []
        header = query[:2] + struct.pack("!5H", 0x8580 if name in self.server.zone else 0x8583, 1, len(records), 0, 0)
        answers = b"".join(struct.pack("!3HIH", 0xC00C, kind, 1, 0, len(data)) + data for data in records)
        connection.sendto(header + query[12:end + 5] + answers, self.client_address)


def member(server, n, directory="cairn", scheme="http"):
    tls = "--auto-tls --peer-auto-tls" if scheme == "https" else ""
    return (f"{server} --name=n{n} --data-dir={directory}{n} --discovery-srv=db.test {tls}"
            f" --listen-client-urls={scheme}://127.0.0.1:300{n}"
            f" --advertise-client-urls={scheme}://h{n}.db.test:300{n} --listen-peer-urls={scheme}://127.0.0.1:400{n}"
            f" --initial-advertise-peer-urls={scheme}://127.0.0.1:400{n}")


class DiscoveryTest(isolated.IsolatedTest):
    def setUp(self):
        super().setUp()
        self.dns = self.enterContext(socketserver.UDPServer(("127.0.0.1", 53), NameServer))
        self.zone = self.dns.zone = {f"h{n}.db.test": [socket.inet_aton("127.0.0.1")] for n in (1, 2, 3)}
        self.dns.kinds = []
        threading.Thread(target=self.dns.serve_forever, args=(0.02,)).start()
        self.addCleanup(self.dns.shutdown)

    def publish(self, members, suffix=""):
        for service, port in (("server", 4000), ("client", 3000)):
            self.zone[f"_etcd-{service}{suffix}._tcp.db.test"] = [srv(f"h{n}.db.test", port + n) for n in members]

    def issue(self, **names_by_file):
        key = certificates.Key(self.directory / "key", "P-256")
        ca = certificates.Certificate(certificates.name("ca"), certificates.Key(self.directory / "ca.key", "P-256"), 1, ca=True)
        (self.directory / "ca").write_text(ca.pem)
        for file, names in names_by_file.items():
            (self.directory / file).write_text(certificates.Certificate(certificates.name(file), key, 2, ca, names=names).pem)

    def test_forms_the_same_cluster_as_etcd(self):
        self.publish((1, 2, 3, 4), "-ssl-blue")  # h4 has no address. etcd 3.4 fails without -ssl records.
        self.zone["_etcd-client-ssl-blue._tcp.db.test"].pop()
        flags, clusters = "-d db.test --discovery-srv-name=blue --insecure-skip-tls-verify --insecure-transport=false", []
        for server, client, directory in ((ETCD, CAIRNCTL, "etcd"), (CAIRND, ETCDCTL, "cairn")):
            processes = [self.start(member(server, n, directory, "https"), ETCD_DISCOVERY_SRV_NAME="blue") for n in (1, 2, 3)]
            self.wait_healthy(flags)
            wait_for(lambda: self.call(f"{client} {flags} member list").count(" started") == 3, self.log)
            listed = json.loads(self.call(f"{client} {flags} member list -w json"))
            clusters.append((listed["header"]["cluster_id"], [(each["ID"], each["peerURLs"]) for each in listed["members"]]))
            self.stop(*processes)
        self.assertEqual(*clusters)
        self.assertIn("skipping https://h4.db.test:4004", self.log())

    def test_a_member_joins(self):
        self.publish((1,))
        self.start(member(CAIRND, 1))
        self.wait_healthy("-d db.test")
        self.call(f"{CAIRNCTL} -d db.test member add n2 --peer-urls=http://h2.db.test:4002")
        self.publish((1, 2))
        self.start(member(CAIRND, 2) + " --initial-cluster-state=existing")
        self.wait_healthy("-d db.test")
        self.assertEqual(len(self.call(f"{CAIRNCTL} -d db.test endpoint status").splitlines()), 2)

    def check_restart_without_lookup(self, first_server):
        self.publish((1,), "-ssl")
        first = self.start(member(first_server, 1, scheme="https"))
        self.wait_healthy("-d db.test --insecure-skip-tls-verify")
        self.stop(first)
        self.dns.kinds.clear()
        self.start(member(CAIRND, 1, scheme="https"))
        self.wait_healthy("--endpoints=127.0.0.1:3001 --insecure-skip-tls-verify")
        self.assertNotIn(SRV, self.dns.kinds)

    def test_a_restart_needs_no_lookup(self):
        self.check_restart_without_lookup(CAIRND)

    def test_etcds_directory_needs_no_lookup(self):
        self.check_restart_without_lookup(ETCD)

    def test_errors_name_the_cause(self):
        self.assertIn("_etcd-client._tcp.db.test: no SRV record", self.call(f"{CAIRNCTL} -d db.test get k", code=1))
        self.assertIn("du takes --depth", self.call(f"{CAIRNCTL} du -d 1", code=128))
        self.call(f"{ETCDCTL} -d db.test get k", code=1)
        self.assertIn("either", self.call(member(CAIRND, 1) + " --initial-cluster=n1=http://127.0.0.1:4001", code=2))
        for records, message in (([], "no SRV record"), ([b"\0"], "malformed"), ([bytes(7), srv("a,b", 1)], "names a host"),
                                 ([srv("h2.db.test", 4002)], "none is this member's")):
            self.zone[PEERS] = records
            self.assertIn(message, self.call(member(CAIRND, 1), code=2))

    def test_secure_discovery_verifies_the_domain(self):
        self.publish((1,), "-ssl")
        self.issue(host=("DNS:h1.db.test",), domain=("DNS:h1.db.test", "DNS:db.test"))
        for file, accepted in (("host", False), ("domain", True)):
            server = self.start(member(CAIRND, 1, scheme="https") + f" --cert-file={file} --key-file=key")
            self.wait_healthy("-d db.test --cacert=ca")
            for client in (CAIRNCTL, ETCDCTL):
                self.call(f"{client} -d db.test --cacert=ca --insecure-discovery=false get k", code=0 if accepted else 1)
            self.stop(server)

    def test_peers_verify_the_domain_with_the_systems_cas(self):
        self.publish((1, 2), "-ssl")
        self.issue(peer=("DNS:db.test", "IP:127.0.0.1"))
        for n in (1, 2):
            self.start(member(CAIRND, n, scheme="https") + " --peer-cert-file=peer --peer-key-file=key", SSL_CERT_FILE="ca")
        self.wait_healthy("-d db.test --insecure-skip-tls-verify")

    def test_secure_discovery_skips_plaintext(self):
        self.publish((1,))
        self.start(member(CAIRND, 1))
        self.wait_healthy("-d db.test")
        self.assertRegex(self.call(f"{CAIRNCTL} -d db.test --insecure-discovery=false get k", code=1),
                         "skipping http://h1.*\n.*no usable SRV record")


if __name__ == "__main__":
    isolated.main()
