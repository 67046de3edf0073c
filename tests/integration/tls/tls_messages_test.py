"""When TLS keeps cairnctl from connecting, its error names the cause and what to try, against cairnd and against etcd."""
# ctest: TIER release SECONDS 20

import concurrent.futures
import contextlib
import re
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.pki import Authority, TlsCluster
from harness.programs import run_program

EXPIRED = ("-startdate", "200101000000Z", "-enddate", "200102000000Z")
GET = ("get", "k")


def flags(ca, pair=None):
    return [f"--cacert={ca}", *([f"--cert={pair[0]}", f"--key={pair[1]}"] if pair else [])]


class MessagesTest(unittest.TestCase):
    def check(self, cases):
        """Each case is an endpoint, the other arguments, and a pattern for all of standard error."""
        def run(case):
            # A server that does not respond to the diagnosis in time leaves gRPC's words, so a slow machine gets longer.
            for timeout in (1, 4, 16):
                done = run_program(CAIRNCTL, f"--endpoints={case[0]}", f"--dial-timeout={timeout}s", *case[1], code=None)
                if " is running" not in done.stderr:
                    break
            return done

        with concurrent.futures.ThreadPoolExecutor(4) as pool:  # Each waits for its dial timeout.
            for (_, arguments, pattern), done in zip(cases, pool.map(run, cases)):
                with self.subTest(pattern, arguments=arguments):
                    self.assertNotEqual(done.returncode, 0)
                    self.assertRegex(done.stderr, rf"(?s)\AError: cannot connect.*{pattern}")
                    self.assertNotRegex(done.stderr, "gRPC|node is running")

    def client_faults(self, cluster, revoked, foreign):
        ca, address = cluster.ca, cluster.nodes[0].client
        bad = cluster.authority.issue("gone")
        cluster.authority.revoke(bad[0])
        return [
            (address, GET, "requires TLS.*try: use an https://"),
            (address, [*flags(ca), *GET], "requires a client certificate.*try: .*--cert"),
            (address, [*flags(ca, cluster.authority.issue("old", EXPIRED)), *GET],
             r"client certificate with CN 'old': certificate has expired \(valid until 2020-01-02.*try: renew"),
            (address, [*flags(ca, bad), *GET], f"client certificate with CN 'gone': {revoked}"),
            (address, [*flags(ca, Authority(cluster.directory).issue("far")), *GET],
             f"client certificate with CN 'far': {foreign}"),
        ]

    def test_faults_of_the_client(self):
        exact = ("it has been revoked", "the server does not trust its CA")
        for binary, extra, (revoked, foreign) in ((cairnd_from_environment(), [], exact),
                                                  (cairnd_from_environment(), ["--tls-max-version=TLS1.2"], exact),
                                                  ("etcd", [], (".*revoked", ".*CA"))):
            cluster = TlsCluster(1, extra, binary)
            cases = self.client_faults(cluster, revoked, foreign)
            if binary == "etcd":  # It reads only DER from version 3.6 on.
                cluster.authority.openssl("crl", "-in", "crl.pem", "-outform", "DER", "-out", "crl.der")
                cluster.nodes[0].extra.append(f"--client-crl-file={cluster.authority.directory}/crl.der")
            with self.subTest(binary, extra=extra), cluster:
                self.check(cases)

    def test_faults_of_the_server_and_commands_with_streams(self):
        expired = TlsCluster(1)
        expired.install(expired.nodes[0], expired.authority.issue("member", EXPIRED))
        with contextlib.closing(expired), TlsCluster(1) as cluster, Cluster(cairnd_from_environment(), 1) as plain:
            expired.nodes[0].start()
            address, good = cluster.nodes[0].client, flags(cluster.ca, cluster.client_pair)
            streams = (["watch", "k"], ["lease", "keep-alive", "1"], ["snapshot", "save", cluster.directory / "snapshot"])
            self.check([
                (address, [*flags(expired.ca, cluster.client_pair), *GET], "server's .* is not a trusted CA.*try: .*--cacert"),
                (address.replace("127.0.0.1", "localhost"), [*good, *GET], "matches localhost; it is valid for 127.0.0.1"),
                (plain.endpoints, [*good, *GET], "does not speak TLS.*try: use an http://"),
                *((address, ["--command-timeout=2s", *command], "requires TLS") for command in streams),
                (expired.endpoints, [*flags(expired.ca, expired.client_pair), *GET], "server's .* has expired.*try: renew"),
            ])

    def test_a_rejected_member_logs_no_corruption(self):
        with contextlib.closing(TlsCluster(2)) as cluster:
            strict, rejected = cluster.nodes
            strict.extra.append("--peer-cert-allowed-cn=other")
            strict.start()
            rejected.start()
            wait_for(lambda: re.search("(?i)corrupt|alert", rejected.log_text()), rejected.log_text, 60)
            self.assertNotRegex(rejected.log_text(), "(?i)corrupt")


if __name__ == "__main__":
    suite.main()
