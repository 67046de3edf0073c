"""cairnctl and cairn-bench against clusters with mutual TLS, on certificates from `cairnctl cert init`."""
# ctest: TIER ci SECONDS 10

import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest

from harness import suite
from harness.checkout import ROOT
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import environment, run_program, running

BENCH = pathlib.Path(CAIRNCTL).parent / "cairn-bench"


def run(*arguments, program=CAIRNCTL, cwd=None, **variables):
    return run_program(program, *arguments, code=None, cwd=cwd, **variables)


class SecureCluster(Cluster):
    """One member, with a CA of its own."""

    def __init__(self):
        super().__init__(cairnd_from_environment(), nodes=1)
        self.certs = self.directory / "certs"
        run("cert", "init", "--hosts", "127.0.0.1", "--dir", self.certs).check_returncode()
        self.files = {"cacert": self.certs / "ca.crt", "cert": self.certs / "root.crt", "key": self.certs / "root.key"}
        for prefix in ("--", "--peer-"):
            self.extra += [f"{prefix}cert-file={self.certs}/127.0.0.1.crt", f"{prefix}key-file={self.certs}/127.0.0.1.key",
                           f"{prefix}trusted-ca-file={self.certs}/ca.crt", f"{prefix}client-cert-auth"]
        node = self.nodes[0]
        node.extra = [f"--initial-cluster=n1=https://{node.peer}", f"--listen-peer-urls=https://{node.peer}",
                      f"--initial-advertise-peer-urls=https://{node.peer}", *self.client_urls(node)]

    @staticmethod
    def client_urls(node):
        return [f"--listen-client-urls=https://{node.client}", f"--advertise-client-urls=https://{node.client}"]

    def flags(self, prefix="--", **changes):
        """A client's flags; None leaves one out."""
        return [f"{prefix}{name}={path}" for name, path in (self.files | changes).items() if path is not None]

    def ctl(self, *arguments, **changes):
        return run("--endpoints", self.endpoints, *self.flags(**changes), *arguments)

    def healthy(self, node):
        return run("--endpoints", node.client, *self.flags(), "endpoint", "health").returncode == 0


class CertTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-it-")))

    def init(self, *arguments):
        return run("cert", "init", *arguments, cwd=self.directory)

    def files(self):
        return {path.name: path.read_bytes() for path in self.directory.glob("certs/*")}

    def test_writes_only_what_is_missing(self):
        self.assertIn("root.crt identifies the user root", self.init("--hosts", "a,b").stderr)
        first = self.files()
        self.assertIn(b" root\n", first.pop("ca.issued"))
        self.assertEqual(set(first), {"ca.crl"} | {stem + end for stem in ("ca", "root", "a", "b") for end in (".crt", ".key")})
        self.assertEqual({path.stat().st_mode & 0o777 for path in self.directory.glob("certs/*.key")}, {0o600})
        self.assertEqual(self.init("--hosts", "b,c").stdout, "Wrote certs/c.crt\nWrote certs/c.key\n")
        self.assertEqual(self.init("--hosts", "c").stdout, "certs has all certificates already\n")
        self.assertLess(first.items(), self.files().items())

    def test_bad_arguments_write_nothing(self):
        for arguments in ([], ["--hosts=a", "b"], ["--hosts=a,,b"], ["--hosts=../a"], ["--hosts=a:2379"], ["--hosts=ca"],
                          ["--hosts=root"], ["--hosts=a", "--days=0"], ["--hosts=a", f"--days={2**32 + 1}"]):
            with self.subTest(arguments):
                self.assertEqual(self.init(*arguments).returncode, 128)
                self.assertEqual(list(self.directory.iterdir()), [])

    def cert(self, *arguments):
        return run("cert", *arguments, cwd=self.directory)

    def openssl(self, *arguments):
        return run(*arguments, program="openssl", cwd=self.directory / "certs")

    def test_issue_takes_no_name_that_is_reserved_or_in_use(self):
        self.assertIn("cert init", self.cert("issue", "web").stderr)
        self.init("--hosts=a")
        self.assertEqual(self.cert("issue", "web").stdout, "Wrote certs/web.crt\nWrote certs/web.key\n")
        before = self.files()
        for arguments in ([], ["a"], ["web"], ["ca"], ["root"], ["cairn-member"], ["../x"], [""], ["a\nb"], ["x" * 65],
                          ["x", "y"], ["x", "--days=0"], ["x", "--hosts=a:1"]):
            with self.subTest(arguments):
                self.assertNotEqual(self.cert("issue", *arguments).returncode, 0)
                self.assertEqual(self.files(), before)

    def test_renew_changes_only_dates(self):
        def identity(name):
            return self.openssl("x509", "-in", name, "-noout", "-serial", "-subject", "-pubkey", "-ext",
                                "subjectAltName,extendedKeyUsage,keyUsage,basicConstraints").stdout

        def lasts(name):
            return self.openssl("x509", "-in", name, "-checkend", str(300 * 86400)).returncode == 0

        self.init("--hosts=a", "--days=1")
        for end in ("crt", "key"):  # As earlier releases wrote them.
            shutil.copy(self.directory / f"certs/root.{end}", self.directory / f"certs/client.{end}")
        self.cert("issue", "web", "--days=1")
        self.init("--hosts=a", "--dir=other")
        shutil.copy(self.directory / "other/a.crt", self.directory / "certs/foreign.crt")
        before, names = self.files(), ["a.crt", "client.crt", "root.crt", "web.crt"]
        identities = [identity(name) for name in names]
        for bad in (["web", "foreign"], ["web", "missing"], ["--days=0"]):
            self.assertNotEqual(self.cert("renew", *bad).returncode, 0)
            self.assertEqual(self.files(), before)

        self.assertEqual(self.cert("renew", "root").stdout, "Wrote certs/client.crt\nWrote certs/root.crt\n")
        self.assertEqual([lasts(name) for name in names], [False, True, True, False])
        self.assertEqual(self.cert("renew").returncode, 0)
        self.assertEqual(sorted(name for name, text in self.files().items() if text != before[name]), names)
        self.assertEqual([(identity(name), lasts(name)) for name in names], [(each, True) for each in identities])
        self.assertEqual(self.cert("renew", "ca").stdout, "Wrote certs/ca.crt\n")
        self.assertEqual(self.openssl("verify", "-x509_strict", "-CAfile", "ca.crt", *names).returncode, 0)


class TlsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(SecureCluster())
        cls.other = cls.enterClassContext(SecureCluster())

    def succeeds(self, result):
        self.assertEqual(result.returncode, 0, result)
        return result.stdout

    def start(self, cluster, *arguments, stderr=None):
        return self.enterContext(running(CAIRNCTL, "--endpoints", cluster.endpoints, *cluster.flags(), *arguments,
                                         env=environment(), stdout=subprocess.DEVNULL, stderr=stderr))

    def test_flags_and_variables_with_and_without_a_scheme(self):
        self.succeeds(self.cluster.ctl("put", "k", "v"))
        for prefix in ("ETCDCTL_", "CAIRNCTL_"):
            variables = {prefix + name.upper(): str(path) for name, path in self.cluster.files.items()}
            result = run("--endpoints", f"https://{self.cluster.endpoints}", "get", "k", **variables)
            self.assertEqual(self.succeeds(result), "k\nv\n")

    def test_commands_that_open_more_connections_or_streams(self):
        for command in (["endpoint", "status", "--cluster"], ["endpoint", "health", "--cluster"], ["defrag", "--cluster"],
                        ["check", "--cluster"], ["lock", "l", "true"], ["snapshot", "save", self.cluster.directory / "backup"]):
            with self.subTest(command):
                self.succeeds(self.cluster.ctl(*command))

    def test_verification_can_be_skipped(self):
        self.succeeds(self.cluster.ctl("--insecure-skip-tls-verify", "get", "k", cacert=None))

    def test_tls_never_falls_back_to_plaintext(self):
        with Cluster(cairnd_from_environment(), nodes=1) as plain:
            for flags in (self.cluster.flags(), ["--insecure-transport=false"], ["--insecure-skip-tls-verify"]):
                result = run("--endpoints", plain.endpoints, "--dial-timeout=500ms", *flags, "get", "k")
                self.assertIn("Error: cannot connect with TLS", result.stderr)
            self.succeeds(run("--endpoints", f"http://{plain.endpoints}", *self.cluster.flags(), "get", "k"))

    def test_unusable_files_are_named(self):
        for changes, text in (({"cacert": self.cluster.certs / "none"}, "none: No such file"),
                              ({"key": self.other.files["key"]}, "root.key: the key does not match"),
                              ({"cacert": ""}, "empty string is passed to --cacert")):
            with self.subTest(text):
                result = self.cluster.ctl("get", "k", **changes)
                self.assertEqual(result.returncode, 128, result)
                self.assertIn(text, result.stderr)

    def test_make_mirror_uses_the_certificates_of_the_destination(self):
        self.succeeds(self.cluster.ctl("put", "mirrored/k", "v"))
        self.start(self.cluster, "make-mirror", "--prefix=mirrored/", *self.other.flags("--dest-"), self.other.endpoints)
        wait_for(lambda: self.other.ctl("get", "mirrored/k").stdout == "mirrored/k\nv\n", "the mirrored key")

    def test_member_replace_with_an_https_peer_url(self):
        with SecureCluster() as cluster:
            self.succeeds(cluster.ctl("put", "k", "v"))
            node = cluster.new_node("n2")
            log = cluster.directory / "replace.log"
            with log.open("w") as stderr:
                replace = self.start(cluster, "member", "replace", "n1", f"https://{node.peer}", "--name=n2", stderr=stderr)
            flags = wait_for(lambda: re.search(r"  cairnd (.*)\n", log.read_text()), log.read_text)[1]
            self.assertNotIn("http://", flags)
            node.run([cluster.binary, *shlex.split(flags), "--data-dir", node.data, *cluster.extra, *cluster.client_urls(node)])
            self.assertEqual(replace.wait(120), 0, log.read_text())
            cluster.wait_ready([node])
            self.assertEqual(self.succeeds(run("--endpoints", node.client, *cluster.flags(), "get", "k")), "k\nv\n")

    def test_the_manual_makes_a_limited_client_and_renews_it(self):
        manual = (ROOT / "docs/operating/security.md").read_text()
        with SecureCluster() as cluster:
            def script(heading):
                section = manual.split(f"## {heading}\n")[1].split("\n## ")[0]
                lines = re.findall(r"^    (.*)$", section, re.MULTILINE)
                return "\n".join(lines).replace("n1.example:2379", cluster.endpoints)

            def shell(text):
                return run("-ec", text, program="bash", cwd=cluster.directory, no_proxy="*",
                           PATH=f"{BENCH.parent}:{os.environ['PATH']}")

            client = script("Give each application its own certificate")
            self.assertIn('"health":"true"', self.succeeds(shell(client)))
            self.succeeds(shell(script("Renew, revoke, rotate")))
            wait_for(lambda: "reloaded the TLS files" in cluster.nodes[0].log_text(), "the renewed certificate")
            web = {"cert": cluster.certs / "web.crt", "key": cluster.certs / "web.key"}
            self.assertEqual(self.succeeds(cluster.ctl("get", "/app/greeting", **web)), "/app/greeting\nhello\n")
            for command in (["get", "other"], ["user", "list"]):
                self.assertIn("permission denied", cluster.ctl(*command, **web).stderr)

    def test_bench_runs_a_load(self):
        result = run("put", "--endpoints", self.cluster.endpoints, *self.cluster.flags(), "--target=leader", "--clients=2",
                     "--total=20", "--warm-up=0", "--json", program=BENCH)
        self.assertEqual(json.loads(self.succeeds(result))["operation"], "put")


if __name__ == "__main__":
    suite.main()
