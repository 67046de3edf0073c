"""`cairnctl undo` brings back a namespace that a real control plane has deleted, and --pretty decodes its objects."""
# ctest: TIER release SECONDS 40 NEEDS kubernetes

import json
import unittest

from applications.kubernetes_test import PROGRAMS
from feature.etcd.kubernetes_migration_test import ControlPlane
from harness import suite
from harness.cluster import wait_for
from harness.ctl import ctl
from harness.pki import TlsCluster
from harness.programs import run

KINDS = "configmaps,secrets,serviceaccounts,roles,services,deployments,replicasets,pods,widgets.example.com"
WIDGETS = {"metadata": {"name": "widgets.example.com"}, "spec": {
    "group": "example.com", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"},
    "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}]}}


@unittest.skipUnless((PROGRAMS / "kubectl").exists(), "KUBERNETES_BIN has no kubectl")
class KubernetesUndoTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(TlsCluster())
        self.api = ControlPlane(self.cluster)
        self.addCleanup(self.api.stop)
        self.enterContext(self.api)

    def kubectl(self, command):
        directory = self.cluster.directory
        return run(PROGRAMS / "kubectl", f"--kubeconfig={directory}/kubeconfig", f"--cache-dir={directory}/cache",
                   *command.split(), timeout=180)

    def output(self, *arguments):
        cert, key = self.cluster.client_pair
        return ctl(f"https://{self.cluster.nodes[0].client}", "--cacert", self.cluster.ca, "--cert", cert, "--key", key,
                   *arguments).decode()

    def cairnctl(self, *arguments):
        return json.loads(self.output("-w", "json", *arguments))

    def objects(self, owned=True):
        items = json.loads(self.kubectl(f"get {KINDS} -n shop -o json"))["items"]
        return {(item["kind"], item["metadata"]["name"], item["metadata"]["uid"], str(item.get("data"))) for item in items
                if owned or "ownerReferences" not in item["metadata"]}

    def wait_for_pods(self, count):
        wait_for(lambda: len(self.api.list("/api/v1/namespaces/shop/pods")["items"]) == count, f"{count} pods", 120)

    def delete_and_undo(self, stop_controllers):
        """Returns the number of transactions."""
        # Running controllers may see an object before its owner, or the reverse, and then delete or replace it.
        before = self.objects(owned=stop_controllers)
        self.kubectl("delete namespace shop")
        self.assertEqual(self.objects(), set())
        self.api.create(f"later-{len(before)}")
        # Version 2 of the namespace is the one that marks it for deletion.
        changes = self.cairnctl("history", "/registry/namespaces/shop")["changes"]
        marked = [change for change in changes if change["after"] and change["after"]["version"] == 2][-1]
        manager = self.api.manager.process.args
        if stop_controllers:
            self.api.manager.kill()
        result = self.cairnctl("undo", "--kubernetes-namespace=shop", f"--to={marked['revision'] - 1}", "--yes")
        if stop_controllers:
            self.api.manager.run([*manager, "--leader-elect=false"])
        replicas = 5 if stop_controllers else 4
        self.kubectl(f"scale deployment web --replicas={replicas} -n shop")  # Shows that the controllers work on it again.
        self.wait_for_pods(replicas)
        self.assertEqual(self.kubectl("get namespace shop -o jsonpath={.status.phase}"), "Active")
        wait_for(lambda: self.objects() >= before, lambda: f"{before - self.objects()} to be back")
        self.kubectl(f"get configmap later-{len(before)} -n default")
        return result["transactions"]

    def test_objects_are_readable(self):
        self.kubectl("create deployment web --image=shop.example/web:1 -n default")
        self.kubectl("set image deployment/web web=shop.example/web:2 -n default")
        shown = self.output("history", "/registry/deployments/default/web", "--pretty")
        self.assertIn("Deployment default/web (apps/v1)\n", shown)
        self.assertRegex(shown, r'- +2: "shop.example/web:1"\n  \+ +2: "shop.example/web:2"\n')

    def test_a_deleted_namespace_comes_back(self):
        self.api.write("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", WIDGETS)
        for what in ("namespace shop", "configmap settings --from-literal=a=1", "secret generic token --from-literal=b=2",
                     "role reader --verb=get --resource=pods", "service clusterip web --tcp=80",
                     "deployment web --image=none --replicas=3"):
            self.kubectl(f"create {what} -n shop")
        widget = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}}
        wait_for(lambda: self.api.status("/apis/example.com/v1/namespaces/shop/widgets", widget) == 201, "the widget")
        self.wait_for_pods(3)
        self.assertEqual(self.delete_and_undo(stop_controllers=False), 1)

        owners = [{"apiVersion": "v1", "kind": "Secret", "name": "token",
                   "uid": self.kubectl("get secret token -n shop -o jsonpath={.metadata.uid}")}]
        for i in range(150):
            self.api.write("POST", "/api/v1/namespaces/shop/configmaps",
                           {"metadata": {"name": f"c{i}", "ownerReferences": owners}})
        self.assertGreater(self.delete_and_undo(stop_controllers=True), 1)


if __name__ == "__main__":
    suite.main()
