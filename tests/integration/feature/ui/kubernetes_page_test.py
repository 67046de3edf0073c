"""The page in Chromium shows a real kube-apiserver's objects as `cairnctl get --pretty` does.

KUBERNETES_BIN is as in kubernetes_test.py.
"""
# ctest: TIER release SECONDS 30 NEEDS chromium kubernetes

import base64
import json
import random
import unittest

from applications.kubernetes_test import PROGRAMS, ApiServer
from feature.ui.browser import MARKUP, PageTest
from feature.ui.kubernetes_values import MAGIC, pretty_values
from harness import suite
from harness.pki import TlsCluster

SHOP = "/api/v1/namespaces/shop"
POD = "/registry/pods/shop/web"
POD_SPEC = {"containers": [{"name": "web", "image": "shop.example/web:1", "resources": {"limits": {"cpu": "500m"}}}]}
BINARY = base64.b64encode(random.Random(1).randbytes(2000)).decode()
ENCRYPTION = {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration", "resources": [{
    "resources": ["secrets"],
    "providers": [{"aescbc": {"keys": [{"name": "key1", "secret": base64.b64encode(bytes(32)).decode()}]}}]}]}


@unittest.skipUnless((PROGRAMS / "kube-apiserver").exists(), "KUBERNETES_BIN has no kube-apiserver")
class KubernetesPageTest(PageTest):
    def setUp(self) -> None:
        cluster = TlsCluster(nodes=1)
        cluster.nodes[0].extra += ["--client-cert-auth=false", "--trusted-ca-file=", "--client-crl-file="]
        self.rpc = self.open(cluster)
        encryption = cluster.directory / "encryption.json"
        encryption.write_text(json.dumps(ENCRYPTION))
        self.api = ApiServer(cluster, f"--encryption-provider-config={encryption}", "--disable-admission-plugins=ServiceAccount")
        self.addCleanup(self.api.stop)
        self.api.restart()

    def pretty(self, *arguments: str) -> dict[str, str]:
        return pretty_values(f"https://{self.cluster.nodes[0].client}", "--cacert", self.cluster.ca, *arguments)

    def create_objects(self) -> None:
        self.api.write("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
        labels = {"app": "web"}
        for path, fields in {
            f"{SHOP}/pods": {"spec": POD_SPEC},
            f"{SHOP}/configmaps": {"data": {"page": f"{MARKUP}\n\"é\u202e日本\\"}, "binaryData": {"random": BINARY}},
            f"{SHOP}/secrets": {"data": {"token": BINARY}},
            f"{SHOP}/services": {"spec": {"selector": labels, "ports": [{"port": 80}]}},
            "/api/v1/nodes": {"spec": {"podCIDR": "10.1.0.0/24"}},
            "/apis/apps/v1/namespaces/shop/deployments": {
                "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": POD_SPEC}}},
            "/apis/scheduling.k8s.io/v1/priorityclasses": {"value": -5},
        }.items():
            self.api.write("POST", path, {"metadata": {"name": "web"}, **fields})

    def test_objects_differences_and_a_deleted_pod(self) -> None:
        self.create_objects()
        self.api.write("PATCH", f"{SHOP}/pods/web", {"metadata": {"labels": {"tier": "front"}}})
        last_version = self.pretty(POD)[POD]
        self.assertRegex(last_version, r"^Pod shop/web \(v1\)\n")
        self.go(f"keys?key={POD}")
        self.expect(".value", [last_version])
        self.click("#key-modes a", "Difference")
        self.expect("ins", '    2: "front"')
        self.api.write("DELETE", f"{SHOP}/pods/web")
        self.api.stop()

        self.go("keys")
        self.submit(prefix=POD)
        self.click("#keys a", "deleted")
        self.click("#versions a", "Version 2")
        self.expect(".value", [last_version])

        self.go("keys?key=/registry/secrets/shop/web")
        self.expect(".value", "k8s:enc:aescbc:v1:key1:")
        self.expect("#key-modes a", ["Value"])

        stored = self.rpc.Range(key=b"/registry/", range_end=b"/registry0")
        wanted = self.pretty("--prefix", "/registry/", f"--rev={stored.header.revision}")
        objects = {kv.key.decode(): kv.value.decode("latin-1") for kv in stored.kvs if kv.value.startswith(MAGIC)}
        shown = self.map_in_page("(value) => textBlock(decodeKubernetes(value)).textContent", list(objects.values()))
        for key, text in zip(objects, shown, strict=True):
            self.assertEqual(text, wanted[key], key)
        self.assertLessEqual({"ConfigMap", "Deployment", "FlowSchema", "Namespace", "Node", "PriorityClass", "Service"},
                             {text.split()[0] for text in shown})


if __name__ == "__main__":
    suite.main()
