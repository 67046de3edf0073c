"""The chart's resizes, upgrades and rollbacks, by helm and kubectl alone."""
# ctest: TIER release SECONDS 340 NEEDS helm kubernetes python3-yaml

import json
import socket
import ssl

import chart_fixture
from chart_fixture import TORTURE
from harness.deploy_tools import HELMS
from harness.pki import HTTP2_PREFACE, Authority, client_context
from harness.programs import run
from recorded_load import RecordedLoad

PASSWORD = "-p4ss:'\"$(POD) $$ `id` \\n*"


class ClusterTest(chart_fixture.ChartTest):
    def certificates(self):
        return [each["data"] for each in self.get("secrets", "--field-selector=type=kubernetes.io/tls")["items"]]

    def opens_peer_port(self, pair, ca=None):
        pod = self.members()[0]
        context = client_context(ca or pod.directory / "volume-peer/ca.crt", pair)
        context.set_alpn_protocols(["h2"])
        host = f"cairn-0.cairn-peers.{self.namespace}.svc.cluster.local"
        with context.wrap_socket(socket.create_connection((pod.address, 2380), 30), server_hostname=host) as connection:
            try:
                connection.sendall(HTTP2_PREFACE)
                return bool(connection.recv(1))
            except (ssl.SSLError, ConnectionError):
                return False

    def test_no_write_is_lost_through_resizes_lost_volumes_and_an_upgrade(self):
        self.install("--set=replicas=1,auth.rootPassword=secret", "--wait")
        first, certificates = self.members()[0], self.certificates()
        self.assertFalse(self.opens_peer_port(self.root_files()[1:]))
        with RecordedLoad(self.members, self.root_files()) as load:
            self.settle(load, 1)
            for replicas in (3, 5, 3, 1, 3):
                self.resize(replicas)
                self.settle(load, replicas)
            self.assertIs(self.members()[0], first)
            for ordinal in range(3):
                before = self.ctl("member", "list").splitlines()
                self.lose_volumes(ordinal)
                self.settle(load, 3)
                (replaced,) = set(before) - set(self.ctl("member", "list").splitlines())
                self.assertIn(f" cairn-{ordinal},", replaced)
            self.upgrade("--set=image.tag=next", "--wait")
            self.settle(load, 3)
            self.assertEqual({pod.container["image"] for pod in self.members().values()}, {"localhost/cairn:next"})
            self.resize(0)
            self.upgrade("--set=replicas=1", error="Bring it back with replicas=3")
            self.resize(3)
            self.settle(load, 3)
        load.read_everywhere()
        print(run(TORTURE, "check", load.save(self.directory / "history.jsonl")))
        self.ctl("check", "--cluster")
        self.assertEqual(self.certificates(), certificates)
        self.assertEqual(len(self.get("pvc")["items"]), 5)
        self.assertEqual([pod.log.read_text() for pod in self.pods() if pod.restarts], [])

        # The checker notices one lost write.
        del load.operations[-1]["elements"][0]
        run(TORTURE, "check", load.save(self.directory / "lossy.jsonl"), code=1, timeout=600)

    def test_rollbacks_resize_with_a_password_and_without_tls(self):
        self.program = HELMS[-1]
        login = ("--user=root", f"--password={PASSWORD}")
        self.install("--set=replicas=1,tls.mode=none,networkPolicy.enabled=true",
                     f"--set-literal=auth.rootPassword={PASSWORD}", "--wait")
        self.assertIn("user name is empty", self.ctl("put", "k", "v", code=1))
        self.ctl("put", "k", "v", *login)
        self.upgrade("--set=replicas=3", "--wait")
        for revision, replicas in (("1", 1), ("2", 3), ("1", 1)):
            self.helm("rollback", "cairn", revision, "--wait")
            self.wait_for_members(replicas, *login)
            self.assertEqual(self.ctl("get", "k", *login, ordinal=replicas - 1), "k\nv\n")
        for pod in self.pods():
            self.assertNotIn("p4ss", pod.log.read_text() + json.dumps(pod.spec))
        self.upgrade("--set=tls.mode=generated", error="TLS cannot be turned on or off")
        self.upgrade("--set=storage.size=20Gi", error="storage cannot change")
        self.upgrade("--set=auth.rootPassword=other", error="root has another password")

        # The first revision lists only pod 0, and its state is "new".
        self.helm("rollback", "cairn", "1")
        self.lose_volumes(0)
        self.assert_waiting(0)

    def test_a_resize_that_would_leave_a_voter_without_a_pod_is_rejected(self):
        self.install("--set=replicas=1", "--wait")
        self.runner.unschedulable = {"cairn-1", "cairn-2"}
        self.upgrade("--set=replicas=5")
        self.wait(lambda: sum(pod.ready for pod in self.members().values()) == 3, "pods 3 and 4 to join")
        self.upgrade("--set=replicas=3", error="would remain a voter without a pod")
        self.assertEqual(self.get("statefulset", "cairn")["spec"]["replicas"], 5)
        self.runner.unschedulable = set()
        self.wait_for_members(5)
        self.resize(3)

    def test_a_failed_resize_puts_the_declared_size_back(self):
        self.install("--set=replicas=1", "--wait")
        self.runner.unschedulable = {"cairn-1", "cairn-2"}
        self.upgrade("--set=replicas=3")
        self.upgrade("--set=replicas=2,hooks.timeoutSeconds=5", error="No pod was deleted")
        self.runner.unschedulable = set()
        self.wait_for_members(3)

    def test_a_growth_that_is_taken_back_lets_no_late_pod_join(self):
        self.install("--set=replicas=1", "--wait")
        self.runner.unschedulable = {"cairn-1", "cairn-2"}
        self.upgrade("--set=replicas=3")
        self.upgrade("--set=replicas=1")
        self.runner.unschedulable = set()
        self.upgrade("--set=replicas=3")
        self.wait(lambda: "has just shrunk to 1" in self.logs(), "the pause")

    def test_clients_without_certificates_use_a_password(self):
        self.install("--set=tls.clientCertAuth=false,auth.rootPassword=secret", "--wait")
        self.assertIn("user name is empty", self.ctl("put", "k", "v", code=1))
        self.execute(0, "sh", "-c", "echo changed | cairnctl --user=root:secret user passwd root --interactive=false")
        self.upgrade("--set=replicas=1,auth.rootPassword=changed")
        self.wait_for_members(1, "--user=root:changed")

    def test_a_failed_rollback_does_not_block_upgrades_after_an_expansion(self):
        self.install("--set=replicas=1", "--wait")
        self.kubectl("delete", "statefulset", "cairn", "--cascade=orphan")
        self.upgrade("--set=storage.size=20Gi")
        self.helm("rollback", "cairn", "1", error="Forbidden")
        self.upgrade("--set=storage.size=20480Mi")
        self.wait_for_members(1)

    def test_existing_secrets_of_one_ca_keep_clients_from_the_peer_port(self):
        ca, suffix = Authority(self.directory), f"{self.namespace}.svc.cluster.local"
        pairs = {role: (ca.directory / f"{role}.crt", ca.directory / f"{role}.key") for role in ("server", "peer", "root")}
        for role, (certificate, key) in pairs.items():
            ca.request(role, "-addext", f"subjectAltName=DNS:*.cairn-peers.{suffix},DNS:cairn.{suffix}",
                       "-keyout", key, "-out", "request")
            ca.ca("-notext", "-in", "request", "-out", certificate, "-days", "100")
            self.kubectl("create", "secret", "generic", role, f"--from-file=tls.crt={certificate},tls.key={key}")
        self.kubectl("create", "configmap", "trust", f"--from-file=bundle.pem={ca.file}")
        self.install("--set=tls.mode=secrets,tls.peerCommonName=peer,tls.caBundle.configMap=trust,tls.caBundle.key=bundle.pem",
                     *(f"--set=tls.secrets.{role}={role}" for role in pairs))
        self.wait_for_members(3)
        self.assertEqual([role for role, pair in pairs.items() if self.opens_peer_port(pair, ca.file)], ["peer"])
        self.kubectl("create", "secret", "generic", "login", f"--from-literal=password={PASSWORD}\n")
        self.upgrade("--set=auth.existingSecret=login", "--wait")
        self.assertIn("Status: true", self.ctl("auth", "status", "--user=root", f"--password={PASSWORD}"))


if __name__ == "__main__":
    chart_fixture.main()
