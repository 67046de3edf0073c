"""`migrate check` and a swap reject what a start would reject, while etcd's directory is unchanged."""
# ctest: TIER ci SECONDS 10

import json
import socket
import unittest

from feature.etcd.etcd_members import check
from harness import suite
from harness.migration import CAIRNCTL, ETCD, ctl
from harness.pki import Authority
from harness.rpc import Rpc
from harness.swap import etcd_cluster, rejection, start, stop
from harness.users import enable, password

ROOT = f"--user=root:{password('root')}"


@unittest.skipUnless(ETCD, "needs etcd")
class Preflight(unittest.TestCase):
    def setUp(self):
        self.etcd = self.enterContext(etcd_cluster(1))
        self.node, = self.etcd.nodes
        self.command = self.node.process.args[self.node.process.args.index(ETCD):]
        self.file = self.etcd.directory / "etcd.yaml"

    def problem(self, *arguments):
        return check(self.etcd, *arguments, code=7)["problems"]["settings"]

    def unusable_settings(self):
        """Flags, by a part of the message that rejects them."""
        missing, client = self.etcd.directory / "missing/file", self.node.client
        return {"--audit-log": [f"--audit-log={missing}"],
                "--auth-token": [f"--auth-token=jwt,sign-method=HS256,priv-key={missing}"],
                "--archive-key-file": [f"--archive=file://{self.etcd.directory}/archive", f"--archive-key-file={missing}"],
                "--join-secret-file": ["--self-managed", f"--join-secret-file={missing}"],
                "--log-outputs": [f"--log-outputs={self.etcd.directory}"],
                "--previous-etcd-version": ["--previous-etcd-version=3.5"],
                "--follow-etcd": [f"--follow-etcd={client}"],
                "--wal-dir": [f"--wal-dir={missing}"],
                "TLS of the client port": [f"--listen-client-urls=https://{client}", "--auto-tls", "--cipher-suites=NONE"],
                f"cannot listen on {client}": [f"--listen-metrics-urls=http://{client}"],
                "cannot listen on localhost": [f"--listen-peer-urls=http://{client.replace('127.0.0.1', 'localhost')}"],
                "--listen-client-urls": [f"--listen-client-urls=unix://{missing}"]}

    def test_check_rejects_unusable_settings(self):
        for cause, flags in self.unusable_settings().items():
            with self.subTest(cause):
                self.assertIn(cause, self.problem("--", *self.command, *flags))
        (self.node.data / "log").mkdir()
        (self.node.data / "log/etcd.log").touch()
        self.assertIn("move its files elsewhere", self.problem("--", *self.command))

    def test_a_rejected_swap_writes_nothing(self):
        def files():
            return {path: path.stat().st_mtime_ns for path in self.node.data.rglob("*")}
        stop(self.node)
        before = files()
        with socket.create_server(("127.0.0.1", 0)) as taken:
            in_use = {"already in use": [f"--listen-client-urls=http://127.0.0.1:{taken.getsockname()[1]}"]}
            for cause, flags in (in_use | self.unusable_settings()).items():
                self.node.extra = flags
                self.assertIn(cause, rejection(self.node))
                self.assertEqual(files(), before, cause)

    def test_usable_settings_pass_both(self):
        new, client = self.etcd.directory / "new", self.node.client
        self.node.extra = [f"--listen-client-urls=http://{client},https://{client},unix://{new}.sock,unixs://{new}.sock",
                           "--auto-tls", f"--audit-log={new}.audit", f"--log-outputs=stderr,{new}/logs/cairn.log"]
        report = check(self.etcd, "--", *self.command, *self.node.extra)
        self.assertEqual([*self.etcd.directory.glob("new*"), *self.node.data.iterdir()], [self.node.data / "member"])
        self.assertTrue(report["complete"])
        stop(self.node)
        start(self.node)

    def test_self_management_with_auth_needs_a_secret(self):
        enable(self.node)
        self.assertIn("anybody could join", self.problem(ROOT, "--", *self.command, "--self-managed"))
        stop(self.node)
        self.node.extra = ["--self-managed"]
        self.assertIn("anybody could join", rejection(self.node))
        self.node.extra = []
        start(self.node, program=ETCD)

    def test_check_says_what_it_could_not_read(self):
        self.assertIn("not checked", self.problem("--"))
        for text in "", "services: {etcd: {command: etcd}}", "kind: Pod\nspec: {containers: [command: [sh, -c, etcd]]}":
            self.file.write_text(text)
            self.assertIn("not checked", self.problem("--", "--config-file", self.file))
        for flags in [], ["--", f"--data-dir={self.etcd.directory}/elsewhere"]:
            self.assertIn("The check is incomplete", ctl(self.etcd, "migrate", "check", *flags, program=CAIRNCTL, code=7).stdout)

    def test_check_reads_a_static_pod(self):
        certificate, key = (path.replace(str(self.etcd.directory), "/pod") for path in Authority(self.etcd.directory).issue("n1"))

        def pod(**fields):
            command = ["etcd", "--data-dir=/pod/n1", f"--listen-client-urls=https://{self.node.client}",
                       f"--listen-peer-urls={self.node.peer_url}", f"--cert-file={certificate}", f"--key-file={key}"]
            self.file.write_text(json.dumps({"kind": "Pod", "spec": {
                "hostNetwork": True, "volumes": [{"name": "all", "hostPath": {"path": str(self.etcd.directory)}}],
                "containers": [{"command": command, "volumeMounts": [{"name": "all", "mountPath": "/pod"}], **fields}]}}))
            return "--", "--config-file", self.file
        self.assertIn(f"{self.etcd.directory}/lost.key", self.problem(*pod(args=["--key-file=/pod/lost.key"])))
        self.assertIn("already in use", self.problem(*pod(args=[f"--listen-metrics-urls={self.node.peer_url}"])))
        self.assertIn("ETCD_SNAPSHOT_COUNT", self.problem(*pod(env=[{"name": "ETCD_SNAPSHOT_COUNT", "value": "x"}])))
        (self.etcd.directory / "config").write_text("auto-compaction-mode: hourly")
        self.assertIn("hourly", self.problem(*pod(args=["--config-file=/pod/config"])))
        self.assertIn("not checked", self.problem(*pod(args=["--config-file=/image/config"])))
        self.assertTrue(check(self.etcd, *pod())["complete"])
        report = check(self.etcd, *pod(volumeMounts=[]), code=7)
        self.assertEqual((report["complete"], report["ready"], report["problems"]), (False, False, {}))

    def test_check_warns_of_an_old_patroni(self):
        def register(rpc, version):
            rpc.Put(key=b"/pg/one/members/p1", value=json.dumps({"api_url": "", "version": version}).encode(),
                    lease=rpc.LeaseGrant(TTL=600).ID)
        register(Rpc(self.node.client), "4.1.0")
        self.assertNotIn("anonymous", str(check(self.etcd)))
        root = enable(self.node)
        self.assertIn("/pg/one/members/p1", check(self.etcd, ROOT, code=7)["problems"]["client-logins"])
        check(self.etcd, ROOT, "--", *self.command, "--anonymous-member-list", code=7)
        check(self.etcd, ROOT, "--", *self.command, "--anonymous-member-list", "--anonymous-lease-renewal")
        for version in "4.1.1", "10.0", 3:
            register(root, version)
            self.assertIn("--anonymous-lease-renewal", str(check(self.etcd, ROOT)))


if __name__ == "__main__":
    suite.main()
