"""What the chart renders and rejects without a cluster, with each installed major version of helm."""
# ctest: TIER release SECONDS 100 NEEDS helm kubernetes python3-yaml

import base64
import pathlib
import shutil
import tempfile
import unittest

from harness import suite
from harness.deploy_tools import CHART, HELMS, expand, released_chart
from gitops import annotation, parent_chart
from deploy.manifests_test import CONTAINER, DEPLOY, OBJECTS, yaml  # Skips this file without python3-yaml.
from harness.programs import run, run_program, succeeds
from harness.checkout import RELEASES

OPEN = "tls.mode=none,allowOpenPorts=true"
REJECTED = {
    "replicas=16": "replicas", "replicas=-1": "replicas", "replicas=three": "replicas", "replicas=null": "replicas",
    "replicaCount=3": "replicaCount", "tls.enabled=false": "enabled", "tls.mode=off": "cert-manager",
    "storage.size=10GB": "size", "archive.url=bucket": "url", "restore.to=12": "string",
    "tls.mode=secrets": "needs tls.secrets.peer",
    "tls.secrets.peer=mine": "needs tls.mode=secrets",
    "tls.mode=cert-manager": "tls.issuerRef.name",
    "tls.peerCommonName=root": "name of a user",
    "tls.clientCertAuth=false": "set auth.rootPassword",
    "tls.clientCertAuth=false,networkPolicy.enabled=true": "set auth.rootPassword",
    "tls.clientCertAuth=false,extraEnv[0].name=ETCD_ROOT_PASSWORD,extraEnv[0].value=": "set auth.rootPassword",
    "tls.clientCertAuth=false,auth.rootPassword=p4ss,extraEnv[0].name=ETCD_ROOT_PASSWORD_FILE": "any pod has full access",
    "tls.mode=none": "set auth.rootPassword",
    "tls.mode=none,auth.rootPassword=p4ss": "set networkPolicy.enabled=true",
    "networkPolicy.allowExternal=false": "needs networkPolicy.enabled=true",
    "networkPolicy.allowExternalEgress=false": "needs networkPolicy.enabled=true",
    "joinSecret=mine": "needs tls.mode=none",
    "auth.rootPassword=p4ss,auth.existingSecret=mine": "not both",
    "auth.rootPassword=p4ss\nword": "one line",
    "archive.url=file:///archive": "archive.existingClaim",
    "restore.enabled=true": "needs archive.url",
    "restore.to=1h": "need restore.enabled",
    "restore.enabled=true,archive.url=s3://bucket": "set foundBefore",
    "restore.existingClaim=mine,restore.from=/x,founded=true": "is mounted at /restore",
    "restore.from=/x,restore.to=1h,founded=true": "need an archive's URL",
    "foundBefore=tomorrow": "foundBefore",
    "tls.caBundle.configMap=mine": "needs tls.mode=secrets or cert-manager",
    "extraClientUrls={http://a:1}": "must begin with https://",
    "readinessProbe.enabled=false": "cannot be turned off",
    "persistence.enabled=false,replicas=2": "choose 1 or 3",
    "fullnameOverride=a.b": "have no dot",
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
        results = [{f"{each['kind']}/{each['metadata']['name']}".partition("-resize-")[0]: each["kind"] == "Secret" or each
                    for each in yaml.safe_load_all(run(helm, "template", "cairn", chart, "-n", "store", *flags)) if each}
                   for helm in HELMS]
        self.assertEqual(results[0], results[-1])
        return results[0]

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_an_install_has_no_hook(self):
        for text in (run(helm, "template", CHART, "--set=auth.rootPassword=p4ss") for helm in HELMS):
            self.assertEqual({annotation(each, "hook") for each in yaml.safe_load_all(text) if each},
                             {"", "pre-upgrade,pre-rollback"})

    def test_the_defaults_of_the_last_release_give_the_same_objects(self):
        if not succeeds("git", "-C", CHART, "cat-file", "-e", RELEASES[-1][1]):
            self.skipTest("needs the repository's history")
        released, chart = released_chart(self.directory), shutil.copytree(CHART, self.directory / "chart")
        shutil.copy(released / "values.yaml", chart)
        values = "--set=auth.existingSecret=mine,networkPolicy.enabled=true,monitoring.enabled=true"
        objects = self.render(values)
        self.assertEqual(self.render(values, chart=chart), objects)
        self.assertLessEqual({name for name in self.render(chart=released) if name.startswith("Secret/")}, objects.keys())

    def test_a_parents_global_values_apply_and_two_clusters_stay_apart(self):
        chart = parent_chart(self.directory, {
            "global": {"imageRegistry": "mirror.example", "imagePullSecrets": ["pull"], "defaultStorageClass": "fast"},
            "a": {"nameOverride": "etcd", "commonLabels": {"team": "a"}, "podSecurityContext": {"runAsUser": None}},
            "b": {"fullnameOverride": "events", "image": {"repository": "own.example/cairn", "tag": "1"}}})
        objects = self.render("--api-versions=security.openshift.io/v1", chart=chart)
        first, second = pod_of(objects, "StatefulSet/cairn-etcd"), pod_of(objects, "StatefulSet/events")
        self.assertRegex(first["spec"]["containers"][0]["image"], "^mirror.example/cairn:")
        self.assertEqual(second["spec"]["containers"][0]["image"], "own.example/cairn:1")
        self.assertEqual(first["spec"]["imagePullSecrets"], [{"name": "pull"}])
        self.assertEqual(objects["StatefulSet/events"]["spec"]["volumeClaimTemplates"][0]["spec"]["storageClassName"], "fast")
        self.assertNotRegex(str(objects), "'(runAsUser|runAsGroup|fsGroup)'")
        self.assertFalse(objects["Service/events"]["spec"]["selector"].items() <= first["metadata"]["labels"].items())
        self.assertEqual({each["metadata"]["labels"].get("team") for name, each in objects.items()
                          if "-etcd" in name and not name.startswith("Secret/")}, {"a"})

    def test_two_clusters_with_one_name_or_selector_are_refused(self):
        for first, second, shared in (
                ({}, {}, "name cairn,"),
                ({}, {"fullnameOverride": "cairn-peers"}, "name cairn-peers,"),
                ({"nameOverride": "etcd"}, {"fullnameOverride": "etcd"}, "label app.kubernetes.io/name=etcd,")):
            chart = parent_chart(self.directory, {"a": first, "b": second})
            for helm in HELMS:
                self.assertRaisesRegex(AssertionError, f"parent/charts/a and parent/charts/b both use the {shared}",
                                       run, helm, "template", "cairn", chart)

    def test_an_alias_changes_no_name(self):
        chart = parent_chart(self.directory, {"a": {}, "b": {"enabled": False}})
        self.assertEqual(self.render(chart=chart).keys() - {"ConfigMap/parent"}, self.render().keys())

    def test_the_job_has_the_members_account_unless_this_may_be_the_first_sync(self):
        for values, expected in {"foundBefore=2100-01-01T00:00:00Z": (None, None),
                                 "foundBefore=2020-01-01T00:00:00Z": ("members", "high"),
                                 "founded=true": ("members", "high"),
                                 "hooks.serviceAccountName=own": ("own", None)}.items():
            pod = pod_of(self.render(f"--set={OPEN},serviceAccountName=members,priorityClassName=high,{values}"),
                         "Job/cairn")["spec"]
            self.assertEqual((pod.get("serviceAccountName"), pod.get("priorityClassName")), expected, values)

    def test_the_peer_port_is_declared_as_plain_tcp(self):
        for objects in (OBJECTS, self.render().values(), self.render(f"--set={OPEN}").values()):
            services = [each for each in objects if each is not True and each["kind"] == "Service"]
            self.assertEqual([port for each in services for port in each["spec"]["ports"] if port["port"] == 2380],
                             [{"name": "peer", "port": 2380, "appProtocol": "tcp"}])

    def test_outside_addresses_are_advertised_and_certified(self):
        values = ("--set=service.type=NodePort,service.ports.client=443,service.nodePorts.client=32379,"
                  "tls.extraNames={192.0.2.7,2001:db8::7},extraClientUrls={https://$(POD).store.example:443}")
        objects = self.render(values)
        self.assertEqual(objects["Service/cairn"]["spec"]["ports"],
                         [{"name": "client", "port": 443, "targetPort": 2379, "nodePort": 32379}])
        self.assertIn({"name": "client", "port": 2379}, objects["Service/cairn-peers"]["spec"]["ports"])
        self.assertIn(":2379,https://$(POD).store.example:443", str(pod_of(objects)))
        (secret,) = (each for each in yaml.safe_load_all(run(HELMS[0], "template", CHART, values))
                     if each and "-server-" in each["metadata"]["name"])
        (self.directory / "server.crt").write_bytes(base64.b64decode(secret["data"]["tls.crt"]))
        for check in (["-checkip", "192.0.2.7"], ["-checkip", "2001:db8::7"], ["-checkhost", "cairn-1.store.example"]):
            self.assertIn("does match", run("openssl", "x509", "-noout", "-in", self.directory / "server.crt", *check))

    def test_probes_the_budget_and_the_container_can_be_tuned(self):
        objects = self.render("--set=livenessProbe.enabled=false,readinessProbe.periodSeconds=7,pdb.minAvailable=51%,"
                              "containerSecurityContext.readOnlyRootFilesystem=false,hooks.enabled=false,sidecars[0].name=proxy")
        container, sidecar = pod_of(objects)["spec"]["containers"]
        self.assertEqual(sidecar, {"name": "proxy"})
        self.assertNotIn("livenessProbe", container)
        self.assertEqual(container["readinessProbe"], CONTAINER["readinessProbe"] | {"periodSeconds": 7})
        self.assertEqual(container["securityContext"], CONTAINER["securityContext"] | {"readOnlyRootFilesystem": False})
        self.assertEqual(objects["PodDisruptionBudget/cairn"]["spec"].keys(), {"minAvailable", "selector"})
        self.assertNotIn("Job/cairn", objects)

    def test_the_network_policy_admits_each_pod_to_its_ports(self):
        objects = self.render("--set=networkPolicy.enabled=true,networkPolicy.allowExternal=false")
        plain = {f"{each['kind']}/{each['metadata']['name']}": each for each in OBJECTS}

        def ports(objects, labels):
            return {port["port"] for rule in objects["NetworkPolicy/cairn"]["spec"]["ingress"] for port in rule["ports"]
                    if "from" not in rule or any(each["podSelector"]["matchLabels"].items() <= labels.items()
                                                 for each in rule["from"])}

        self.assertEqual(ports(objects, pod_of(objects, "Job/cairn")["metadata"]["labels"]), {2379, 2381})
        for each in (objects, plain):
            self.assertEqual(ports(each, pod_of(each)["metadata"]["labels"]), {2379, 2380, 2381})
            self.assertEqual(ports(each, {"cairn-client": "true"}), {2379, 2381})
            self.assertEqual(ports(each, {}), {2381})

    def test_each_guard_of_the_ports_is_accepted(self):
        for values in ("tls.clientCertAuth=false,auth.existingSecret=mine",
                       "tls.clientCertAuth=false,extraArgs={--root-password-file=/mine}",
                       "tls.clientCertAuth=false,extraEnv[0].name=ETCD_ROOT_PASSWORD,extraEnv[0].valueFrom.secretKeyRef.key=k",
                       "tls.mode=none,auth.existingSecret=mine,networkPolicy.enabled=true",
                       "tls.mode=none,networkPolicy.enabled=true,networkPolicy.allowExternal=false"):
            self.render(f"--set={values}")

    def test_lint(self):
        for helm in HELMS:
            run(helm, "lint", "--strict", CHART)

    def test_bad_values_are_named(self):
        for helm in HELMS:
            for values, message in REJECTED.items():
                with self.subTest(helm=helm, values=values):
                    result = run_program(helm, "template", CHART, "--set", values, code=1)
                    self.assertIn(message, result.stderr.partition("Error:")[2])
                    self.assertNotIn("p4ss", result.stderr)

    def test_size_state_and_password_are_not_in_the_pod_template(self):
        changed = self.render("--set=replicas=15,founded=true,auth.rootPassword=p4ss")
        self.assertEqual(pod_of(changed), pod_of(self.render("--set=auth.rootPassword=other")))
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
            self.assertEqual([name for name in ("StatefulSet/cairn", "Job/cairn")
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
        run(HELMS[0], "package", CHART, "-d", self.directory)
        objects = self.render("--set=monitoring.enabled=true,monitoring.labels.release=a", chart=next(self.directory.iterdir()))
        job = objects["ServiceMonitor/cairn"]["spec"]["endpoints"][0]["relabelings"][0]["replacement"]
        rules = (DEPLOY / "prometheus-alerts.yml").read_text().replace('job=~"cairn.*"', f'job="{job}"')
        self.assertNotIn("job=~", rules)
        self.assertEqual(objects["PrometheusRule/cairn"]["spec"], yaml.safe_load(rules))
        self.assertEqual(objects["PrometheusRule/cairn"]["metadata"]["labels"]["release"], "a")


if __name__ == "__main__":
    suite.main()
