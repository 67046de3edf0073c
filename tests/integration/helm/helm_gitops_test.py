"""The chart as a subchart, in Argo CD's order, and through `kubectl apply`."""
# ctest: TIER release SECONDS 320 NEEDS helm kubernetes python3-yaml

import threading
import unittest.mock

import chart_fixture
from gitops import apply, parent_chart, render, sync
from harness.programs import run
from pod import Pod

LOGIN = "--user=root:secret"


def application(namespace):
    """Like APISIX, it is ready only once it has logged in. It records whether it could write without that."""
    script = (f"export CAIRNCTL_ENDPOINTS=http://cairn.{namespace}.svc.cluster.local:2379\n"
              "until cairnctl put open yes 2>&1 | grep 'user name is empty'; do sleep 0.2; done\n"
              f"cairnctl {LOGIN} put started yes")
    container = {"image": "localhost/cairn:application",
                 "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "application"}, "spec": {
        "securityContext": {"runAsNonRoot": True, "runAsUser": 7, "seccompProfile": {"type": "RuntimeDefault"}},
        "automountServiceAccountToken": False, "terminationGracePeriodSeconds": 1,
        "initContainers": [container | {"name": "login", "command": ["sh", "-c", script]}],
        "containers": [container | {"name": "main", "command": ["sleep", "3600"]}]}}


def jobs_cut_off(seconds=None):
    """As by a network policy, or for a while as by a sidecar."""
    def run_container(pod, original=Pod.run_container):
        if pod.spec["restartPolicy"] == "Never":
            def route(verb):
                run("ip", "-n", pod.address, "route", verb, "unreachable", "10.244.128.0/17")
            route("add")
            if seconds:
                threading.Timer(seconds, route, ["delete"]).start()
        return original(pod)
    return unittest.mock.patch.object(Pod, "run_container", run_container)


class GitOpsTest(chart_fixture.ChartTest):
    def test_a_parent_that_waits_for_its_login_installs_without_a_job(self):
        values = {"etcd": {"replicas": 1, "tls": {"mode": "none"}, "auth": {"rootPassword": "secret"}, "allowOpenPorts": True}}
        self.chart = parent_chart(self.directory, values, application(self.namespace))
        self.wait(lambda: self.get("serviceaccounts")["items"], "the default account")
        self.install("--wait")
        self.assertEqual(self.ctl("get", "", "--prefix", LOGIN), "started\nyes\n")
        self.upgrade("--set=etcd.replicas=3", "--wait")
        self.wait_for_members(3, LOGIN)
        self.upgrade("--set=etcd.fullnameOverride=other", error="it would start empty")

        for deletes_claims, keys in ((False, "started\nyes\n"), (True, "")):
            self.upgrade("--set=etcd.enabled=false")
            self.wait_for_members(0)
            if deletes_claims:
                self.kubectl("delete", "pvc", "--all")
            self.upgrade("--set=etcd.enabled=true", "--wait")
            self.assertEqual(self.ctl("get", "", "--prefix", LOGIN), keys)
        self.assertEqual(self.jobs(), [])

    def test_in_argo_cds_order_a_job_that_is_cut_off_refuses_only_what_is_dangerous(self):
        self.kubectl("create", "secret", "generic", "own", "--from-literal=secret=" + "j" * 32, "--from-literal=root=secret")
        values = ("--set=tls.mode=none,networkPolicy.enabled=true,joinSecret=own,auth.existingSecret=own,"
                  "auth.existingSecretPasswordKey=root")
        hurried = (values, "--set=hooks.timeoutSeconds=2")
        with jobs_cut_off():
            self.assertEqual(sync(self, *hurried, replicas=1), "")
            self.ctl("put", "k", "v", LOGIN)
            self.assertEqual(sync(self, *hurried, "--set=founded=true"), "")
            self.wait_for_members(3, LOGIN)
            self.assertIn("cannot resize from 3 to 1", sync(self, *hurried, replicas=1))
            self.assertIn("reaches too few members", sync(self, *hurried, "--set=image.tag=next"))
        self.assertIn("cannot restore", sync(self, values, "--set=founded=true,restore.enabled=true,restore.from=/x"))
        with jobs_cut_off(seconds=6):
            self.assertEqual(sync(self, values, "--set=founded=true", replicas=1), "")
        self.wait_for_members(1, LOGIN)
        self.assertEqual(self.ctl("get", "k", LOGIN), "k\nv\n")
        self.lose_volumes(0)
        self.assert_waiting(0)

    def test_a_rendered_chart_remembers_a_stopped_size_and_restores_over_no_data(self):
        values = self.rendered_values() + ",hooks.timeoutSeconds=2"
        for replicas in (3, 0):
            self.assertEqual(sync(self, values, replicas=replicas), "")
            self.wait_for_members(replicas)
        self.assertIn("cannot resize from 3 to 1", sync(self, values, replicas=1))
        self.kubectl("delete", "statefulset/cairn", "configmap/cairn-members")
        apply(self, render(self, values, "--set=restore.enabled=true,restore.from=/x,foundBefore=2999-01-01T00:00:00Z"))
        self.wait(lambda: "data that is not from this restore" in self.logs(), "the refusal")

    def rendered_values(self):
        self.kubectl("create", "secret", "generic", "join", "--from-literal=secret=" + "j" * 32)
        return "--set=tls.mode=none,allowOpenPorts=true,joinSecret=join"

    def parent_with_account(self):
        """It creates the account and the priority class that the members name."""
        metadata = {"name": self.namespace}
        return parent_chart(
            self.directory, {"cairn": {"replicas": 1, "serviceAccountName": self.namespace, "priorityClassName": self.namespace}},
            {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata},
            {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": metadata, "value": 1})

    def test_the_first_sync_may_create_the_members_account(self):
        self.assertEqual(sync(self, chart=self.parent_with_account()), "")
        self.assertEqual(self.members()[0].spec["serviceAccountName"], self.namespace)

    def test_an_upgrade_may_create_the_members_account(self):
        self.helm("install", "cairn", parent_chart(self.directory, {"cairn": {"replicas": 1}}), "--wait")
        self.chart = self.parent_with_account()
        self.helm("upgrade", "cairn", self.chart, "--wait")
        self.kubectl("create", "serviceaccount", "existing")
        self.upgrade("--set=cairn.serviceAccountName=existing", "--wait")
        self.upgrade("--set=cairn.image.tag=next")
        self.assertEqual([(job.spec["serviceAccountName"], job.spec.get("priorityClassName")) for job in self.jobs()],
                         [("default", None), ("existing", self.namespace), ("existing", self.namespace)])

    def test_after_a_sync_only_a_new_deadline_founds_the_cluster_again(self):
        values = self.rendered_values()
        self.assertEqual(sync(self, values, replicas=1), "")
        self.ctl("put", "k", "v")
        self.kubectl("delete", "pod", "cairn-0")
        self.wait_for_members(1)
        self.assertEqual(self.ctl("get", "k"), "k\nv\n")
        self.assertNotRegex("".join(pod.log.read_text() for pod in self.pods()), "founded=true|foundBefore")
        self.lose_volumes(0)
        self.assert_waiting(0)
        self.assertIn("A new cluster needs foundBefore", self.members()[0].log.read_text())
        apply(self, render(self, values, "--no-hooks", "--set=replicas=1,foundBefore=2100-01-01T00:00:00Z"))
        self.kubectl("delete", "pod", "cairn-0")
        self.wait_for_members(1)

    def test_a_synced_member_grows_after_its_domain_is_corrected(self):
        values = self.rendered_values()
        self.assertEqual(sync(self, values, "--set=clusterDomain=wrong.example", replicas=1), "")
        for replicas in (1, 3):
            self.assertEqual(sync(self, values, replicas=replicas), "")
        self.assertNotIn("wrong.example", self.ctl("member", "list"))

    def test_kubectl_apply_gives_the_same_cluster_and_keeps_its_ca(self):
        values = "--set=auth.rootPassword=secret,networkPolicy.enabled=true"
        apply(self, render(self, values))
        self.wait_for_members(3)
        self.assertIn("set the chart's value founded=true", self.members()[0].log.read_text())
        self.assertIn("Status: true", self.ctl("auth", "status", LOGIN))
        self.wait(lambda: self.get("jobs")["items"][0]["status"].get("succeeded"), "the Job to find nothing to do")
        self.assertRaisesRegex(AssertionError, "immutable", apply, self, render(self, values, "--set=tls.extraNames={a.example}"))
        self.assertEqual(self.get("statefulset", "cairn")["metadata"]["generation"], 1)

        self.kubectl("scale", "statefulset", "cairn", "--replicas=4")
        self.assert_waiting(3)
        self.kubectl("scale", "statefulset", "cairn", "--replicas=1")
        self.wait(lambda: not self.members()[0].ready, "the loss of the quorum")
        self.kubectl("scale", "statefulset", "cairn", "--replicas=3")
        self.wait_for_members(3)

    def test_without_persistence_a_member_rejoins_and_a_cluster_starts_empty(self):
        self.install("--set=persistence.enabled=false,global.compatibility.openshift.adaptSecurityContext=force", "--wait")
        self.ctl("put", "k", "v")
        self.upgrade("--set=persistence.enabled=true", error="persistence.enabled cannot change")
        self.upgrade()
        for pods, keys in ((["cairn-0"], "k\nv\n"), (["cairn-0", "cairn-1", "cairn-2"], "")):
            self.kubectl("delete", "pod", *pods)
            self.wait_for_members(3)
            self.assertEqual(self.ctl("get", "k"), keys)
        self.assertEqual(self.get("pvc")["items"], [])


if __name__ == "__main__":
    chart_fixture.main()
