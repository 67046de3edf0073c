"""TLS on the client, peer and metrics ports of real processes, seen by etcdctl, curl and Python's ssl."""
# ctest: TIER ci SECONDS 40

import contextlib
import os
import pathlib
import re
import signal
import socket
import ssl
import time
import unittest
import unittest.mock

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, free_ports, http_get, wait_for
from harness.pki import HTTP2_PREFACE, Authority, TlsCluster, client_context, valid_between
from harness.programs import run


def reaches_grpc(address, context):
    host, port = address.split(":")
    with socket.create_connection((host, port), timeout=20) as plain:
        try:
            with context.wrap_socket(plain, server_hostname=host) as connection:
                connection.sendall(HTTP2_PREFACE)
                return connection.recv(9)[3:4] == b"\x04"  # The server's SETTINGS.
        except (ssl.SSLError, ConnectionError):
            return False


def wait_for_log(node, pattern):
    wait_for(lambda: re.search(pattern, node.log_text()), f"{node.name} to log {pattern}")


def stop(node):
    node.signal(signal.SIGTERM)
    assert node.wait() == 0


class TlsTest(unittest.TestCase):
    def assert_replicates(self, cluster, nodes=None, size=10):
        nodes = nodes or cluster.nodes
        cluster.wait_ready(nodes)
        value = str(time.monotonic_ns()).ljust(size, "x")
        cluster.etcdctl(nodes[0], "put", "key", stdin=value)
        for node in nodes:
            self.assertTrue(cluster.etcdctl(node, "get", "key", "--print-value-only") == value, node.name)

    def test_grpc_and_http_share_a_port(self):
        with TlsCluster() as cluster:
            self.assert_replicates(cluster, size=1_000_000)
            curl = ["curl", "-sS", "--noproxy", "*", "--cacert", cluster.ca, "--cert", cluster.client_pair[0],
                    "--key", cluster.client_pair[1]]
            url = f"https://{cluster.nodes[0].client}"
            self.assertIn('"true"', run(*curl, f"{url}/health", timeout=30))
            response = run(*curl, f"{url}/v3/kv/range", "-d", '{"key":"a2V5"}', timeout=30)
            self.assertGreater(len(response), 1_333_333)

    def test_bad_certificates_are_refused_on_both_ports(self):
        cluster = TlsCluster(1)
        revoked = cluster.authority.issue("revoked")
        cluster.authority.revoke(revoked[0])
        expired = cluster.authority.issue("old", ("-startdate", "200101000000Z", "-enddate", "200102000000Z"))
        bad = {"did not return a certificate": None, "issuer": Authority(cluster.directory).issue("foreign"),
               "has expired": expired, "revoked by": revoked}
        with cluster:
            node = cluster.nodes[0]
            for port, address in (("client", node.client), ("peer", node.peer)):
                self.assertTrue(reaches_grpc(address, node.context))
                for cause, pair in bad.items():
                    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
                        context = client_context(cluster.ca, pair)
                        context.maximum_version = version
                        self.assertFalse(reaches_grpc(address, context), (port, cause))
                    wait_for_log(node, rf"port={port} peer=127\.0\.0\.1:\d+ cause=.*{cause}")
                wait_for(lambda: node.metric(f'cairn_tls_rejected_connections_total{{port="{port}"}}') == 8, "8 rejections")

    def test_only_the_extended_key_usage_counts_as_in_etcd(self):
        with TlsCluster(1) as cluster:
            ca = cluster.authority
            for usage, accepted in (("clientAuth", True), ("serverAuth", False)):
                ca.openssl("req", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=rsa", "-addext", "keyUsage=keyEncipherment",
                           "-addext", f"extendedKeyUsage={usage}", "-keyout", "rsa.key", "-out", "request")
                ca.ca("-in", "request", "-out", "rsa.crt", "-days", "1")
                context = client_context(cluster.ca, (ca.directory / "rsa.crt", ca.directory / "rsa.key"))
                self.assertEqual(reaches_grpc(cluster.nodes[0].client, context), accepted, usage)

    def test_the_peer_port_rejects_the_clients_of_a_shared_authority(self):
        def issue(name, usage):
            ca.request(name, "-addext", "subjectAltName=IP:127.0.0.1", "-addext", f"extendedKeyUsage={usage}",
                       "-keyout", f"{name}.key", "-out", "request")
            ca.ca("-notext", "-in", "request", "-out", f"{name}.crt", "-days", "1")
            return ca.directory / f"{name}.crt", ca.directory / f"{name}.key"

        both = "clientAuth,serverAuth"
        for own, flags, admitted in (("n1", [], [False, True, True]), ("cairn-member", [], [False, False, True]),
                                     ("n1", ["--peer-cert-allowed-cn=web,n2,cairn-member"], [True, True, True])):
            cluster = TlsCluster(1, flags)
            ca, (node,) = cluster.authority, cluster.nodes
            cluster.install(node, issue(own, both))
            callers = [client_context(cluster.ca, issue(*each))
                       for each in (("web", "clientAuth"), ("n2", both), ("cairn-member", both))]
            with cluster:
                self.assertEqual([reaches_grpc(node.peer, each) for each in callers], admitted, (own, flags))
                self.assertEqual([reaches_grpc(node.client, each) for each in callers], [True] * 3)

    def test_the_peer_port_rejects_the_clients_of_an_intermediate_authority(self):
        cluster = TlsCluster(1)
        ca, (node,) = cluster.authority, cluster.nodes
        ca.request("clients", "-addext", "basicConstraints=critical,CA:TRUE", "-keyout", "sub.key", "-out", "request")
        ca.ca("-notext", "-in", "request", "-out", "sub.crt", "-days", "1")
        ca.request("web", "-x509", "-CA", "sub.crt", "-CAkey", "sub.key", "-addext", "basicConstraints=CA:FALSE",
                   "-addext", "extendedKeyUsage=clientAuth", "-keyout", "web.key", "-out", "web.crt")
        chain = ca.directory / "web.crt"
        chain.write_text(chain.read_text() + (ca.directory / "sub.crt").read_text())
        node.context = client_context(cluster.ca, (chain, ca.directory / "web.key"))
        node.extra.append(f"--trusted-ca-file={ca.directory}/sub.crt")
        with cluster:
            self.assertFalse(reaches_grpc(node.peer, node.context))

    def test_versions_ciphers_and_allowed_names_are_enforced(self):
        flags = ["--tls-max-version=TLS1.2", "--peer-cert-allowed-cn=member",
                 "--cipher-suites=TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305,TLS_RSA_WITH_3DES_EDE_CBC_SHA"]
        with TlsCluster(1, flags) as cluster:
            node = cluster.nodes[0]
            self.assertRegex(node.log_text(), "skipping an insecure cipher suite.*3DES")
            good, newer, other_cipher = (client_context(cluster.ca, cluster.pair_of(node)) for _ in range(3))
            newer.minimum_version = ssl.TLSVersion.TLSv1_3
            other_cipher.set_ciphers("ECDHE+AES128")
            for address in (node.client, node.peer):
                self.assertEqual([reaches_grpc(address, each) for each in (good, newer, other_cipher)], [True, False, False])
            self.assertFalse(reaches_grpc(node.peer, node.context))
            stop(node)
            cluster.extra = ["--cipher-suites=TLS_NO_SUCH"]
            self.assertIn("'TLS_NO_SUCH' is unknown", node.start_refused()[1])
            cluster.extra = ["--tls-min-version=TLS1.3"]
            node.start()
            cluster.wait_ready()
            good.maximum_version = ssl.TLSVersion.TLSv1_2
            self.assertFalse(reaches_grpc(node.client, good))

    def test_without_a_ca_file_the_authorities_of_the_system_verify(self):
        cluster = TlsCluster()
        for node in cluster.nodes:
            node.extra = [flag for flag in node.extra if "trusted-ca-file" not in flag]
            node.extra += ["--client-cert-allowed-hostname=127.0.0.1", "--peer-cert-allowed-hostname=127.0.0.1"]
        with unittest.mock.patch.dict(os.environ, SSL_CERT_FILE=cluster.ca), cluster:
            self.assert_replicates(cluster)
            node = cluster.nodes[0]
            for pair in (None, Authority(cluster.directory).issue("foreign")):
                for address in (node.client, node.peer):
                    self.assertFalse(reaches_grpc(address, client_context(cluster.ca, pair)))

    def test_the_authority_is_rotated_without_a_restart(self):
        with TlsCluster() as cluster:
            old_client = cluster.client_pair
            cluster.rotate_authority()
            for node in cluster.nodes:
                self.assertFalse(reaches_grpc(node.client, client_context(cluster.ca, old_client)))
            cluster.wait_ready()
            leader = cluster.leader()
            leader.kill()
            self.assert_replicates(cluster, [node for node in cluster.nodes if node is not leader])

    def test_a_revoked_member_is_cut_off_whichever_side_dialled(self):
        cluster = TlsCluster()
        with cluster:
            # The middle id has one stream that it dialled and one that it accepted.
            rows = [line.split(", ") for line in cluster.etcdctl(cluster.nodes[0], "member", "list").splitlines()]
            url = sorted(rows, key=lambda row: int(row[0], 16))[1][3]
            revoked = next(node for node in cluster.nodes if node.peer_url == url)
            others = [node for node in cluster.nodes if node is not revoked]
            cluster.authority.revoke(cluster.pair_of(revoked)[0])
            for node in others:
                wait_for_log(node, f"peer={revoked.peer} cause=.*revoked by")
            wait_for(lambda: revoked.metric("etcd_server_has_leader") == 0, "the revoked member to lose its leader")
            self.assert_replicates(cluster, others)
            self.assertEqual(cluster.etcdctl(revoked, "get", "key", "--consistency=s"), "")
            cluster.install(revoked, cluster.authority.issue("member"))
            self.assert_replicates(cluster)

    def test_a_half_written_file_keeps_the_old_one_and_expiry_is_reported(self):
        with TlsCluster(1) as cluster:
            node = cluster.nodes[0]
            file = pathlib.Path(cluster.pair_of(node)[0])
            file.write_text(file.read_text()[:200])
            wait_for_log(node, "previous ones stay in force.*port=client.*truncated")
            self.assertEqual(node.metric('cairn_tls_reload_failing{port="client"}'), 1)
            self.assertNotIn("expires soon", node.log_text())
            cluster.install(node, cluster.authority.issue("member", valid_between(-100, 2)))
            wait_for_log(node, "expires soon.*port=client")
            expiry = node.metric(f'cairn_tls_certificate_expiry_timestamp_seconds{{port="client",file="{file}"}}')
            self.assertAlmostEqual(expiry, time.time() + 2 * 86400, delta=3600)

    def test_a_member_joins_through_a_follower(self):
        with TlsCluster() as cluster:
            follower = next(node for node in cluster.nodes if node is not cluster.leader())
            new = cluster.new_node("n4")
            cluster.secure(new)
            cluster.etcdctl(follower, "member", "add", "n4", f"--peer-urls={new.peer_url}")
            new.join(f"{cluster.founders},n4={new.peer_url}")
            self.assert_replicates(cluster)

    def test_a_plain_cluster_moves_to_tls_member_by_member(self):
        cluster = TlsCluster()
        for node in cluster.nodes:
            node.scheme, node.context, node.extra = "http", None, []
        with cluster:
            cluster.etcdctl(cluster.nodes[0], "put", "before", "kept")
            for node in cluster.nodes:
                stop(node)
                node.extra = cluster.pair_flags(node, "peer-")
                node.start()
                cluster.wait_ready()
            for node in cluster.nodes:
                member = re.search(rf"(\w+), .*{node.peer_url},", cluster.etcdctl(node, "member", "list"))[1]
                cluster.etcdctl(node, "member", "update", member, f"--peer-urls=https://{node.peer}")
                stop(node)
                cluster.secure(node)
                node.join(cluster.founders)
                self.assert_replicates(cluster)
            self.assertEqual(cluster.etcdctl(cluster.nodes[2], "get", "before", "--print-value-only"), "kept")

    def test_listeners_side_by_side(self):
        plain, secure, metrics = (f"127.0.0.1:{port}" for port in free_ports(3))
        with TlsCluster(1) as cluster:
            node = cluster.nodes[0]
            stop(node)
            node.extra += [f"--listen-client-http-urls=http://{plain},https://{secure}",
                           f"--listen-metrics-urls=https://{metrics}"]
            node.start()
            cluster.etcdctl(node, "--dial-timeout=30s", "put", "key", "value")
            for address, context in ((plain, None), (secure, node.context), (metrics, node.context)):
                self.assertEqual(http_get(address, "/health", context=context)[0], 200)
            self.assertRaises(OSError, http_get, node.client, "/health", context=node.context)
            self.assertRaises(OSError, http_get, metrics, "/health", context=client_context(cluster.ca))
            self.assertFalse(reaches_grpc(secure, node.context))
            node.context.set_alpn_protocols(["h2", "http/1.1"])
            for address, protocol in ((node.client, "h2"), (secure, "http/1.1")):
                host, port = address.split(":")
                with node.context.wrap_socket(socket.create_connection((host, port), 20), server_hostname=host) as connection:
                    self.assertEqual(connection.selected_alpn_protocol(), protocol)
            self.assertIn(f"checks no certificate url=http://{plain}", node.log_text())

    def test_self_signed_certificates_survive_a_restart(self):
        cluster = Cluster(cairnd_from_environment(), extra=["--auto-tls", "--peer-auto-tls"])
        for node in cluster.nodes:
            node.scheme, node.context = "https", ssl._create_unverified_context()
        with cluster:
            node = cluster.nodes[0]
            node.context = client_context(node.data / "fixtures/client.crt")
            stop(node)
            node.start()
            cluster.wait_ready()
            self.assertEqual((node.data / "fixtures/peer.key").stat().st_mode & 0o777, 0o600)


class SharedAuthorityTest(unittest.TestCase):
    """One CA signs every host's certificate, without an extended key usage. Each member has its own address and CN."""

    def unstarted(self, size):
        cluster = TlsCluster(size, client_name="root")
        self.addCleanup(cluster.close)
        for node in cluster.nodes:
            self.give_own_host(node)
        return cluster

    def give_own_host(self, node):
        host = f"127.0.0.1{node.name[1:]}"
        node.peer = node.peer.replace("127.0.0.1", host)
        # Connections come from 127.0.0.1, as they would from a proxy.
        node.cluster.install(node, node.cluster.authority.issue(node.name, addresses=(host, "127.0.0.1")))
        node.extra = [flag for flag in node.extra if "-crl-file" not in flag]

    def start(self, cluster):
        for node in cluster.nodes:
            node.start()
        cluster.wait_ready()

    def enable_authentication(self, cluster):
        for words in ("user add root --no-password", "user grant-role root root", "auth enable"):
            cluster.etcdctl(cluster.nodes[0], *words.split())

    def database_host(self, cluster):
        return client_context(cluster.ca, cluster.authority.issue("database", addresses=("127.0.0.9", "127.0.0.1")))

    def test_another_host_is_rejected_once_authentication_is_on_also_on_an_open_connection(self):
        cluster = self.unstarted(3)
        self.start(cluster)
        first, database = cluster.nodes[0], self.database_host(cluster)
        host, port = first.peer.split(":")
        with database.wrap_socket(socket.create_connection((host, port), timeout=20), server_hostname=host) as connection:
            connection.sendall(HTTP2_PREFACE)
            self.assertEqual(connection.recv(9)[3:4], b"\x04")
            self.enable_authentication(cluster)
            wait_for(lambda: not any(reaches_grpc(node.peer, database) for node in cluster.nodes), "the rejection")
            # Open connections are checked periodically. One that stays open runs into the socket's timeout.
            with contextlib.suppress(ConnectionError):
                while connection.recv(4096):
                    pass
        wait_for_log(first, "'database': it is valid for no member's host")
        self.assertTrue(reaches_grpc(first.client, database))
        stop(first)
        first.start()
        cluster.wait_ready()
        self.assertFalse(reaches_grpc(first.peer, database))

    def test_a_client_that_is_revoked_does_not_get_in_as_a_peer(self):
        cluster = self.unstarted(1)
        (node,), pair = cluster.nodes, cluster.authority.issue("revoked")
        cluster.authority.revoke(pair[0])
        node.extra.append(f"--client-crl-file={cluster.authority.crl}")
        self.start(cluster)
        self.assertFalse(reaches_grpc(node.peer, client_context(cluster.ca, pair)))

    def test_members_with_a_separate_certificate_for_dialling_stay_connected(self):
        for names, keeps_out in (([], True), (["-addext", "subjectAltName=IP:127.0.0.1"], False)):
            cluster = self.unstarted(2)
            ca = cluster.authority
            for node in cluster.nodes:
                stem = f"{ca.directory}/{node.name}"
                ca.request(f"dials-{node.name}", *names, "-addext", "extendedKeyUsage=clientAuth", "-keyout", f"{stem}.key",
                           "-out", "request")
                ca.ca("-notext", "-in", "request", "-out", f"{stem}.crt", "-days", "1")
                node.extra += [f"--peer-client-cert-file={stem}.crt", f"--peer-client-key-file={stem}.key"]
            self.start(cluster)
            self.enable_authentication(cluster)
            for node in cluster.nodes:
                stop(node)
            self.start(cluster)
            if keeps_out:
                self.assertFalse(reaches_grpc(cluster.nodes[0].peer, self.database_host(cluster)))

    def test_a_member_accepts_a_leader_that_joined_while_it_was_down(self):
        cluster = self.unstarted(3)
        self.start(cluster)
        self.enable_authentication(cluster)
        first, _, absent = cluster.nodes
        new = cluster.new_node("n4")
        cluster.secure(new)
        self.give_own_host(new)
        stop(absent)
        cluster.wait_ready([first])
        member = cluster.etcdctl(first, "member", "add", "n4", "--learner", f"--peer-urls={new.peer_url}").split()[1]
        new.join(f"{cluster.founders},n4={new.peer_url}")

        def done(node, *words):
            with contextlib.suppress(AssertionError):
                return cluster.etcdctl(node, *words)
        wait_for(lambda: done(first, "member", "promote", member), "the promotion")
        wait_for(lambda: cluster.leader() is new or done(cluster.leader(), "move-leader", member), "the new leader")
        absent.start()
        cluster.wait_ready()
        self.assertIs(cluster.leader(), new)
        self.assertIn("'n4': it is valid for no member's host", absent.log_text())


if __name__ == "__main__":
    suite.main()
