"""What the chart renders and rejects without a cluster, with each installed major version of helm."""

import pathlib
import subprocess
import tempfile
import unittest

import suite
from deploy_tools import CHART, HELMS, expand
from manifests_test import CONTAINER, DEPLOY, yaml  # Skips this file without python3-yaml.
from package_test import run

REJECTED = {
    "replicas=16": "replicas", "replicas=-1": "replicas", "replicas=three": "replicas", "replicas=null": "replicas",
    "replicaCount=3": "replicaCount", "tls.enabled=false": "enabled", "tls.mode=off": "cert-manager",
    "storage.size=10GB": "size", "archive.url=bucket": "url", "restore.to=12": "string",
    "tls.mode=secrets": "needs tls.secrets.peer",
    "tls.secrets.peer=mine": "needs tls.mode=secrets",
    "tls.mode=cert-manager": "tls.issuerRef.name",
    "tls.peerCommonName=root": "name of a user",
    "joinSecret=mine": "needs tls.mode=none",
    "auth.rootPassword=p4ss,auth.existingSecret=mine": "not both",
    "auth.rootPassword=p4ss\nword": "one line",
    "archive.url=file:///archive": "archive.existingClaim",
    "restore.enabled=true": "needs archive.url",
    "restore.to=1h": "need restore.enabled",
    "restore.enabled=true,archive.url=s3://bucket": "needs `helm install`",
    "extraArgs={--force-new-cluster}": "#lost-quorum",
    "extraEnv[0].name=ETCD_FORCE_NEW_CLUSTER": "#lost-quorum",
    "extraArgs={--initial-cluster-state=new}": "must not set --initial-cluster-state",
    r"podLabels.app\.kubernetes\.io/name=mine": "podLabels must not set",
}


def pod_of(objects, name="StatefulSet/cairn"):
    return objects[name]["spec"]["template"]


@unittest.skipUnless(HELMS, "HELM_BIN has no helm")
class RenderTest(unittest.TestCase):
    def render(self, *flags, chart=CHART):
        """The objects by kind and name. All versions of helm must agree, apart from the random Secrets."""
        results = [{f"{each['kind']}/{each['metadata']['name']}": each["kind"] == "Secret" or each
                    for each in yaml.safe_load_all(run(helm, "template", "cairn", chart, "-n", "store", *flags)) if each}
                   for helm in HELMS]
        self.assertEqual(results[0], results[-1])
        return results[0]

    def test_lint(self):
        for helm in HELMS:
            run(helm, "lint", "--strict", CHART)

    def test_bad_values_are_named(self):
        for helm in HELMS:
            for values, message in REJECTED.items():
                with self.subTest(helm=helm, values=values):
                    result = subprocess.run([helm, "template", CHART, "--set", values],
                                            capture_output=True, text=True, timeout=60)
                    self.assertEqual(result.returncode, 1)
                    self.assertIn(message, result.stderr.partition("Error:")[2])
                    self.assertNotIn("p4ss", result.stderr)

    def test_size_state_and_password_are_not_in_the_pod_template(self):
        changed = self.render("--set=replicas=15,founded=true,auth.rootPassword=p4ss")
        self.assertEqual(pod_of(changed), pod_of(self.render()))
        self.assertEqual(changed["ConfigMap/cairn-members"]["data"]["state"], "existing")
        self.assertNotIn("p4ss", str(changed))

    def test_the_container_agrees_with_the_plain_manifest(self):
        (container,) = pod_of(self.render())["spec"]["containers"]
        for key in ("image", "ports", "startupProbe", "livenessProbe", "readinessProbe", "resources", "securityContext"):
            self.assertEqual(container[key], CONTAINER[key])

    def test_services_and_the_budget_select_members_only(self):
        objects = self.render("--set=podLabels.team=a")
        for selector in (objects["Service/cairn"]["spec"]["selector"], objects["Service/cairn-peers"]["spec"]["selector"],
                         objects["PodDisruptionBudget/cairn"]["spec"]["selector"]["matchLabels"]):
            self.assertEqual([name for name in ("StatefulSet/cairn", "Job/cairn-resize", "Job/cairn-setup")
                              if selector.items() <= pod_of(objects, name)["metadata"]["labels"].items()], ["StatefulSet/cairn"])

    def test_values_stay_text(self):
        url = "s3://bucket/a b'\": #$(POD)$$`id`{{.}}"
        objects = self.render(f"--set-literal=archive.url={url}", "--set-string=archive.envSecret=123")
        (container,) = pod_of(objects)["spec"]["containers"]
        self.assertIn(f"--archive={url}", [expand(word, {"POD": "cairn-0"}) for word in container["args"]])
        self.assertEqual(expand(container["command"][2], {}), (CHART / "files/member.sh").read_text())
        self.assertEqual(container["envFrom"], [{"secretRef": {"name": "123"}}])

    def test_cert_manager_issues_what_the_pods_mount(self):
        objects = self.render("--set=tls.mode=cert-manager,tls.issuerRef.name=clients,tls.peerIssuerRef.name=peers")
        pod = pod_of(objects)["spec"]
        for role, issuer in (("server", "clients"), ("root", "clients"), ("peer", "peers")):
            spec = objects[f"Certificate/cairn-{role}"]["spec"]
            self.assertIn({"name": role, "secret": {"secretName": spec["secretName"]}}, pod["volumes"])
            self.assertEqual(spec["issuerRef"], {"name": issuer})
            self.assertEqual(f"--peer-cert-allowed-cn={spec['commonName']}" in pod["containers"][0]["args"], role == "peer")
        self.assertEqual([name for name in objects if name.startswith("Secret/")], [])

    def test_the_packaged_chart_has_the_alert_rules_for_its_own_job(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        run(HELMS[0], "package", CHART, "-d", directory)
        objects = self.render("--set=monitoring.enabled=true,monitoring.labels.release=a", chart=next(directory.iterdir()))
        job = objects["ServiceMonitor/cairn"]["spec"]["endpoints"][0]["relabelings"][0]["replacement"]
        rules = (DEPLOY / "prometheus-alerts.yml").read_text().replace('job=~"cairn.*"', f'job="{job}"')
        self.assertNotIn("job=~", rules)
        self.assertEqual(objects["PrometheusRule/cairn"]["spec"], yaml.safe_load(rules))
        self.assertEqual(objects["PrometheusRule/cairn"]["metadata"]["labels"]["release"], "a")


if __name__ == "__main__":
    suite.main()
