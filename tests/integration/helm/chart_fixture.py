"""A real API server, controller manager and scheduler, the pod runner, and a restricted namespace for each test's release."""

import base64
import itertools
import json
import os
import pathlib
import re
import subprocess
import sys
import time
import unittest

from applications.kubernetes_test import PROGRAMS, ApiServer
from harness import suite
from harness.cluster import Node, http_get, wait_for
from harness.deploy_tools import CHART, HELMS, can_unshare
from harness.pki import TlsCluster
from harness.programs import run, run_program
from pod_runner import NODE_LABEL, PodRunner

TORTURE = pathlib.Path(os.environ["CAIRNCTL"]).with_name("cairn-torture")
CONTROLLERS = "statefulset,job,garbagecollector,endpointslice,serviceaccount,pvc-protection,disruption"
NUMBERS = itertools.count()


def start_scheduler(store, kubeconfig):
    """It uses the runner's nodes, to each of which every volume can attach."""
    nodes = {"requiredDuringSchedulingIgnoredDuringExecution": {
        "nodeSelectorTerms": [{"matchExpressions": [{"key": NODE_LABEL, "operator": "Exists"}]}]}}
    config = store.directory / "kube-scheduler.json"
    config.write_text(json.dumps({
        "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
        "clientConnection": {"kubeconfig": str(kubeconfig)}, "leaderElection": {"leaderElect": False},
        "profiles": [{"pluginConfig": [{"name": "NodeAffinity", "args": {"addedAffinity": nodes}}],
                      "plugins": {"multiPoint": {"disabled": [{"name": "VolumeBinding"}, {"name": "VolumeZone"}]}}}]}))
    scheduler = Node(store, "kube-scheduler", 0, 0)
    scheduler.run([PROGRAMS / scheduler.name, f"--config={config}", "--secure-port=0"])
    return scheduler


class ChartTest(unittest.TestCase):
    """One subclass per file, since the pod network is set up once."""

    @classmethod
    def setUpClass(cls):
        store = cls.enterClassContext(TlsCluster(1))
        cls.directory, api = store.directory, ApiServer(store)
        cls.addClassCleanup(api.stop)
        api.restart()
        config = cls.directory / "kubeconfig"
        config.touch(0o600)
        config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test",
                          "cluster": {"server": f"https://{api.node.client}", "certificate-authority": store.ca}}],
            "users": [{"name": "test", "user": {"token": "secret"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        os.environ.update(KUBECONFIG=str(config), HOME=str(cls.directory))
        manager = Node(store, "kube-controller-manager", 0, 0)
        manager.run([PROGRAMS / manager.name, f"--kubeconfig={config}", "--leader-elect=false", "--secure-port=0",
                     f"--controllers={CONTROLLERS}"])
        cls.addClassCleanup(manager.kill)
        cls.addClassCleanup(start_scheduler(store, config).kill)
        cls.runner = cls.enterClassContext(PodRunner(api, cls.directory))

    def setUp(self):
        self.namespace, self.program, self.chart = f"test-{next(NUMBERS)}", HELMS[0], CHART
        self.runner.set_nodes("node")
        self.runner.unschedulable = set()
        self.kubectl("create", "namespace", self.namespace)
        self.kubectl("label", "namespace", self.namespace, "pod-security.kubernetes.io/enforce=restricted")
        self.addCleanup(run, PROGRAMS / "kubectl", "-n", self.namespace, "delete", "statefulsets,jobs,pods", "--all")

    def kubectl(self, *arguments):
        return run(PROGRAMS / "kubectl", "-n", self.namespace, *arguments)

    def get(self, *what):
        return json.loads(self.kubectl("get", *what, "-o", "json"))

    def helm(self, *arguments, error=None):
        """`error` is a text that helm or one of the Jobs that it starts must fail with."""
        print(time.strftime("%T"), "helm", *(word for word in arguments if word != CHART), flush=True)
        before = len(self.pods())
        result = run_program(self.program, "-n", self.namespace, *arguments, "--timeout=150s", code=None, timeout=600)
        self.assertEqual(result.returncode != 0, bool(error), result.stderr + self.logs())
        if error:
            self.assertIn(error, result.stderr + "".join(pod.log.read_text() for pod in self.pods()[before:]))

    def install(self, *flags, error=None):
        self.helm("install", "cairn", self.chart, *flags, error=error)

    def upgrade(self, *flags, error=None):
        self.helm("upgrade", "cairn", self.chart, "--reuse-values", *flags, error=error)

    def resize(self, replicas):
        self.upgrade(f"--set=replicas={replicas}", "--wait")
        self.wait_for_members(replicas)

    def pods(self):
        return [pod for pod in self.runner.pods.values() if pod.namespace == self.namespace]

    def jobs(self):
        return [pod for pod in self.pods() if "job-name" in pod.metadata.get("labels", {})]

    def members(self):
        """The current pods, by ordinal."""
        return {int(match[1]): pod for pod in self.pods()
                if (match := re.fullmatch(r"cairn-(\d+)", pod.name)) and not pod.deleted.is_set()}

    def logs(self):
        return "".join(f"\n--- {pod.name}\n{pod.log.read_text()[-2500:]}" for pod in self.pods() if not pod.deleted.is_set())

    def wait(self, condition, what):
        return wait_for(condition, lambda: what + self.logs(), 150)

    def execute(self, ordinal, *command, code=0):
        """In place of `kubectl exec`, which needs a kubelet."""
        with self.members()[ordinal].spawn(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            output = process.communicate(timeout=400)[0]
        self.assertEqual(process.returncode, code, output + self.logs())
        return output

    def ctl(self, *arguments, ordinal=0, code=0):
        return self.execute(ordinal, "cairnctl", "--dial-timeout=30s", "--command-timeout=30s", *arguments, code=code)

    def wait_for_members(self, count, *login):
        self.wait(lambda: {n: pod.ready for n, pod in self.members().items()} == dict.fromkeys(range(count), True),
                  f"{count} ready pods")
        self.wait(lambda: len(self.get("pods", "-l", "app.kubernetes.io/component=member")["items"]) == count, "pods to end")
        if count:
            self.assertEqual(json.loads(self.ctl("cluster", "resize", "-w", "json", *login)),
                             {"size": count, "voters": [f"cairn-{n}" for n in range(count)], "joining": []})

    def settle(self, load, count):
        self.wait_for_members(count)
        goal = load.acknowledged() + 20
        self.wait(lambda: load.acknowledged() >= goal, "more writes")
        load.read_everywhere()

    def assert_waiting(self, *ordinals):
        """They stay outside of any cluster for longer than a founding takes."""
        for n in ordinals:
            self.wait(lambda: n in self.members() and "waiting to join" in self.members()[n].log.read_text(), f"pod {n} to wait")
        time.sleep(8)
        for n in ordinals:
            self.assertIn("\ncairn_membership_waiting 1", http_get(f"{self.members()[n].address}:2381", "/metrics")[1])

    def lose_volumes(self, *ordinals):
        self.kubectl("delete", "pvc", "--wait=false", *(f"data-cairn-{n}" for n in ordinals))
        self.kubectl("delete", "pod", *(f"cairn-{n}" for n in ordinals))

    def make_claim(self, name):
        """Returns its volume's directory, which does not exist yet."""
        path = f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims"
        self.runner.api.write("POST", path, {"metadata": {"name": name}, "spec": {
            "accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "10Gi"}}}})
        return self.runner.provision(f"{path}/{name}")

    def root_files(self):
        data = self.get("secret", "cairn-root-tls")["data"]
        for name, value in data.items():
            (self.directory / f"root-{name}").write_bytes(base64.b64decode(value))
        return [self.directory / f"root-{name}" for name in ("ca.crt", "tls.crt", "tls.key")]


def main():
    """Runs the tests in private namespaces. The PID namespace ends every pod with them."""
    if os.environ.get("CAIRN_UNSHARED_PID") == str(os.getpid()):
        os.umask(0o022)
        run("ip", "link", "set", "lo", "up")
        suite.main()
    if not (HELMS and (PROGRAMS / "kube-controller-manager").exists() and TORTURE.exists() and can_unshare()):
        print("skipped: needs HELM_BIN, KUBERNETES_BIN, cairn-torture and root")
        sys.exit(suite.SKIPPED)
    os.environ["CAIRN_UNSHARED_PID"] = "1"
    os.execvp("unshare", ["unshare", "--net", "--pid", "--kill-child", "--mount-proc", sys.executable, "-B", *sys.argv])
