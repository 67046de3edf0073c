"""The recovery procedures of docs/getting-started/kubernetes.md."""
# ctest: TIER release SECONDS 460 NEEDS helm kubernetes python3-yaml

import json
import time

import chart_fixture
from harness.cluster import Cluster, cairnd_from_environment, http_get
from harness.ctl import ctl
from harness.deploy_tools import HELMS
from harness.programs import run
from pod import now

REQUEST = "/var/lib/cairn/force-new-cluster"
ARCHIVE = "--set=archive.url=file:///archive,archive.existingClaim=archive,archive.keySecret=archive"


class RecoveryTest(chart_fixture.ChartTest):
    def assert_value(self, value, count=3):
        self.wait_for_members(count)
        for ordinal in range(count):
            self.assertEqual(self.ctl("get", "k", ordinal=ordinal), f"k\n{value}\n")

    def header(self):
        return json.loads(self.ctl("get", "k", "-w", "json"))["header"]

    def uninstall(self):
        self.helm("uninstall", "cairn")
        self.wait_for_members(0)

    def delete_claims(self):
        self.kubectl("delete", "pvc", "-l", "app.kubernetes.io/instance=cairn")

    def test_a_lost_quorum_is_forced_once_for_each_request(self):
        self.install("--set=auth.rootPassword=secret", "--wait")
        self.ctl("put", "k", "v", ordinal=1)
        self.lose_volumes(0, 2)
        self.assert_waiting(0, 2)
        self.upgrade("--set=hooks.timeoutSeconds=200")
        self.upgrade("--set=replicas=1", error="cannot resize from 3 to 1")

        self.assertIn("cairn-1 has the most complete log", self.execute(1, "cairnctl", "doctor", code=7))
        self.execute(1, "touch", REQUEST)
        self.kubectl("delete", "pod", "cairn-1")
        self.assert_value("v")
        self.assertGreater(self.header()["revision"], 10 ** 12)
        first = self.header()["cluster_id"]
        self.lose_volumes(0, 2)
        self.assert_waiting(0, 2)
        self.execute(1, "touch", REQUEST)
        self.kubectl("delete", "pod", "cairn-1")
        self.assert_value("v")
        forced = self.header()["cluster_id"]
        self.assertNotEqual(forced, first)
        self.kubectl("delete", "pod", "cairn-1")
        self.assert_value("v")
        self.execute(1, "touch", "-d", "11 minutes ago", REQUEST)
        self.kubectl("delete", "pod", "cairn-1")
        self.assert_value("v")
        self.assertEqual(self.header()["cluster_id"], forced)
        self.assertEqual(sum(pod.log.read_text().count("forced a new cluster") for pod in self.pods()), 2)

    def test_the_archive_is_restored_once(self):
        self.kubectl("create", "secret", "generic", "archive", "--from-literal=key=" + "5a" * 32)
        self.make_claim("archive")
        self.install(ARCHIVE, "--wait")
        self.wait_until_archived()
        self.ctl("put", "k", "archived")
        restore = ("--set=restore.enabled=true", f"--set-string=restore.to={self.header()['revision']}")
        self.ctl("put", "k", "mistake")
        self.wait_until_archived()
        self.upgrade(*restore, error="an upgrade cannot restore")
        self.upgrade()  # It records that the cluster has run.
        self.lose_volumes(0, 1, 2)
        self.assert_waiting(0, 1, 2)

        self.uninstall()
        self.install(ARCHIVE, *restore, error="hold an earlier cluster")
        self.delete_claims()
        self.install(ARCHIVE, "--set=restore.enabled=true,restore.to=$(PATH)")
        self.wait(lambda: "$(PATH)" in self.logs(), "the error")
        self.upgrade(*restore, "--wait")
        self.assert_value("archived")

        self.ctl("put", "k", "newer")
        self.lose_volumes(0)
        self.upgrade("--wait")
        self.helm("rollback", "cairn", "2", "--wait")
        self.assert_value("newer")
        self.assertEqual(sum("restored the cluster's data" in pod.log.read_text() for pod in self.pods()), 1)

    def test_a_repeated_install_neither_starts_empty_nor_passes_off_old_data_as_restored(self):
        volume = self.make_claim("snapshot")
        volume.mkdir()
        restore = "--set=replicas=1,restore.enabled=true,restore.existingClaim=snapshot,restore.from=/restore/db"
        self.install(restore)
        self.wait(lambda: "/restore/db" in self.logs(), "the error")
        self.uninstall()
        self.install("--set=replicas=1")
        self.assert_waiting(0)
        self.uninstall()

        with Cluster(cairnd_from_environment(), 1) as source:
            ctl(source.nodes[0].client, "put", "k", "v")
            ctl(source.nodes[0].client, "snapshot", "save", str(volume / "db"))
        (volume / "db").chmod(0o644)
        self.install(restore, "--wait")
        self.assert_value("v", count=1)
        self.ctl("put", "k", "newer")
        self.uninstall()
        self.install(restore)
        self.wait(lambda: "not from this restore" in self.logs(), "the error")
        self.upgrade("--set=restore.enabled=false", "--wait")
        self.assert_value("newer", count=1)

    def test_a_new_cluster_without_a_ready_pod_keeps_its_volume_urls_and_name(self):
        self.install("--set=replicas=1", "--wait")
        self.runner.unschedulable = {"cairn-0"}
        self.kubectl("delete", "pod", "cairn-0")
        self.upgrade("--set=persistence.enabled=false", error="persistence.enabled cannot change")
        self.upgrade("--set=tls.mode=none,allowOpenPorts=true", error="If the cluster has never run, add foundBefore=")
        self.upgrade("--set=tls.mode=none,allowOpenPorts=true,foundBefore=2100-01-01T00:00:00Z", "--dry-run=server")
        self.kubectl("delete", "statefulset", "cairn", "--cascade=orphan")
        self.upgrade("--set=fullnameOverride=other", error="the cluster is named cairn,")

    def test_a_cluster_takes_other_labels_without_its_statefulset(self):
        self.install("--set=replicas=1", "--wait")
        self.ctl("put", "k", "v")
        values = "--set=fullnameOverride=cairn,nameOverride=events"
        self.upgrade(values, error="has other labels")
        self.kubectl("delete", "statefulset", "cairn", "--cascade=foreground")
        self.upgrade(values, "--wait")
        self.assert_value("v", count=1)

    def wait_until_archived(self):
        restore = ("cairnctl snapshot restore --archive=file:///archive --archive-key-file=/etc/cairn/archive/key "
                   f"--to={self.header()['revision']} --data-dir=$(mktemp -d) || sleep 1")
        self.wait(lambda: "restored revision" in self.execute(0, "sh", "-c", restore), "the archive")

    def test_upgrades_correct_the_values_of_a_failed_install(self):
        for helm in HELMS:
            self.setUp()
            self.program = helm
            self.install("--set=replicas=5,storage.className=missing,image.repository=missing,extraArgs={--no-such-flag}")
            self.wait(lambda: len(self.get("pods")["items"]) == 5, "the pods")
            self.upgrade("--set=replicas=3,storage.className=")
            self.wait(lambda: len(self.members()) == 3, "the volumes")
            self.upgrade("--set=image.repository=localhost/cairn")
            self.wait(lambda: "no-such-flag" in self.logs(), "the error")
            self.upgrade("--set-json=extraArgs=[]", "--wait")
            self.wait_for_members(3)

    def test_a_sole_member_keeps_its_data_and_grows_after_its_domain_is_corrected(self):
        self.install("--set=replicas=1,clusterDomain=wrong.example,auth.rootPassword=secret", "--wait")
        self.execute(0, "env", "CAIRNCTL_ENDPOINTS=https://127.0.0.1:2379", "cairnctl", "put", "k", "v")
        self.upgrade("--set=replicas=3")
        self.assert_waiting(1, 2)
        self.upgrade("--set=clusterDomain=cluster.local", error="keeps replicas=1")
        self.upgrade("--set=replicas=1", "--no-hooks")
        self.upgrade("--set=clusterDomain=typo.example,hooks.timeoutSeconds=2", error="cannot record the peer URL")
        self.upgrade("--set=clusterDomain=cluster.local")
        self.assertNotIn(".example", self.ctl("member", "list"))
        self.resize(3)
        self.assert_value("v")

    def test_a_new_install_corrects_the_domain_of_a_sole_member(self):
        self.program = HELMS[-1]
        values = "--set=replicas=1,tls.mode=none,allowOpenPorts=true,auth.rootPassword=secret"
        self.install(values, "--set=clusterDomain=wrong.example", "--wait")
        self.uninstall()
        self.install(values)
        self.assertNotIn(".example", self.ctl("member", "list", "--user=root:secret"))

    def let_the_deadline_pass(self):
        time.sleep(2)
        self.kubectl("patch", "configmap", "cairn-members", "-p", json.dumps({"data": {"foundBefore": now()}}))
        time.sleep(2)

    def test_an_upgrade_extends_the_deadline_only_for_a_cluster_that_has_never_run(self):
        self.program = HELMS[-1]  # Helm 4 would object to the patch.
        self.runner.unschedulable = {"cairn-0"}
        self.install("--set=replicas=1")
        self.wait(lambda: self.get("pods")["items"], "the pod")
        self.let_the_deadline_pass()
        self.upgrade()
        self.runner.unschedulable = set()
        self.wait_for_members(1)
        self.let_the_deadline_pass()
        self.lose_volumes(0)
        self.upgrade("--set=image.tag=next")
        self.wait(lambda: [pod.container["image"][-4:] for pod in self.members().values()] == ["next"], "the new pod")
        self.assert_waiting(0)
        self.assertIn("started after --found-before", self.logs())

    def test_a_volume_from_another_namespace_becomes_a_cluster(self):
        self.install("--wait")
        self.ctl("put", "k", "v")
        volume = self.members()[0].claims["data"]
        self.uninstall()
        self.setUp()
        volume.rename(self.make_claim("data-cairn-0"))
        self.install()
        self.assert_waiting(1, 2)
        self.execute(0, "touch", REQUEST)
        self.kubectl("delete", "pod", "cairn-0")
        self.assert_value("v")
        self.assertEqual(self.ctl("member", "list").count(f".{self.namespace}."), 6)

    def test_a_volume_that_is_restored_beside_its_running_cluster_can_be_forced(self):
        # With TLS, the other CA alone would keep the two apart.
        self.install("--set=tls.mode=none,allowOpenPorts=true", "--wait")
        self.ctl("put", "k", "v")
        self.runner.unschedulable = {"cairn-0"}
        volume, backup = self.members()[0].claims["data"], self.directory / "backup"
        self.kubectl("delete", "pod", "cairn-0")
        run("cp", "-a", "--sparse=always", volume, backup)
        self.runner.unschedulable = set()
        self.wait_for_members(3)
        original, members = self.namespace, self.ctl("member", "list")

        self.setUp()
        backup.rename(self.make_claim("data-cairn-0"))
        self.install("--set=tls.mode=none,allowOpenPorts=true")
        self.assert_waiting(1, 2)
        self.wait(lambda: "do not admit this process" in self.members()[0].log.read_text(), "the rejection")
        self.assertEqual((self.members()[0].restarts, self.members()[0].ready), (0, False))
        self.assertEqual(http_get(f"{self.members()[0].address}:2381", "/livez")[0], 200)
        self.execute(0, "touch", REQUEST)
        self.kubectl("delete", "pod", "cairn-0")
        self.assert_value("v")
        self.ctl("put", "k", "drill")

        self.namespace = original
        self.assert_value("v")
        self.assertEqual(self.ctl("member", "list"), members)

    def test_an_unrecorded_cluster_is_not_founded_again_beside_claims_with_data(self):
        self.install("--no-hooks", "--wait")
        self.kubectl("delete", "statefulset", "cairn", "--cascade=foreground")
        self.kubectl("delete", "pvc", "data-cairn-0")
        self.upgrade("--set=replicas=1", error="install with replicas=3")
        self.kubectl("delete", "configmap", "cairn-members")
        self.upgrade("--set=replicas=1")
        self.assert_waiting(0)

    def test_a_new_install_continues_from_the_claims_or_starts_empty_without_them(self):
        self.program = HELMS[-1]
        self.install("--wait")
        self.ctl("put", "k", "v")
        ca = self.root_files()[0].read_text()
        self.uninstall()
        self.install("--set=replicas=1", error="install with replicas=3")
        self.install("--wait")
        self.assert_value("v")
        self.assertEqual(self.root_files()[0].read_text(), ca)
        self.kubectl("delete", "secret", "cairn-peer-ca")
        self.upgrade(error="cairn-peer-ca is missing")
        self.uninstall()
        self.delete_claims()
        self.install("--set=replicas=1", "--wait")
        self.assertEqual(self.ctl("get", "k"), "")


if __name__ == "__main__":
    chart_fixture.main()
