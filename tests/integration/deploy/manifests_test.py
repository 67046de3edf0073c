"""The container files in deploy/, as far as they can be checked without a container engine.

With root, the test moves into mount and network namespaces of its own. There it runs each manifest's members with their real
names and ports, each on its own loopback address.
"""
# ctest: TIER release SECONDS 20 NEEDS kubernetes deploy-tools python3-yaml

import http.client
import json
import os
import shutil
import sys
import unittest
import urllib.error

from applications.kubernetes_test import PROGRAMS, ApiServer
from harness import suite
from harness.checkout import ROOT
from harness.cluster import Cluster, cairnd_from_environment, http_get, wait_for
from harness.deploy_tools import TOOLS, can_unshare, expand
from harness.pki import TlsCluster
from harness.programs import run

try:
    import yaml
except ImportError:
    print("python3-yaml is not installed")
    sys.exit(suite.SKIPPED)

DEPLOY = ROOT / "deploy"
OBJECTS = list(yaml.safe_load_all((DEPLOY / "kubernetes.yaml").read_text()))
(STATEFUL_SET,) = (each for each in OBJECTS if each["kind"] == "StatefulSet")
(CONTAINER,) = STATEFUL_SET["spec"]["template"]["spec"]["containers"]
ISOLATED = os.environ.get("CAIRN_UNSHARED_PID") == str(os.getpid())


def pod_arguments(name, namespace):
    fields, variables = {"metadata.name": name, "metadata.namespace": namespace}, {}
    for each in CONTAINER["env"]:
        variables[each["name"]] = (expand(each["value"], variables) if "value" in each
                                   else fields[each["valueFrom"]["fieldRef"]["fieldPath"]])
    return [expand(argument, variables) for argument in CONTAINER["args"]]


def probe(node, kind):
    request = CONTAINER[f"{kind}Probe"]["httpGet"]
    (port,) = (each["containerPort"] for each in CONTAINER["ports"] if each["name"] == request["port"])
    try:
        return http_get(f"{node.client.split(':')[0]}:{port}", request["path"])[0]
    except OSError:
        return None


class ValidationTest(unittest.TestCase):
    @unittest.skipUnless((PROGRAMS / "kube-apiserver").exists(), "KUBERNETES_BIN has no kube-apiserver")
    def test_the_api_server_accepts_each_object_under_the_restricted_pod_security_standard(self):
        api = ApiServer(self.enterContext(TlsCluster(1)))
        self.addCleanup(api.stop)
        api.restart()
        namespace = {"metadata": {"name": "store", "labels": {"pod-security.kubernetes.io/warn": "restricted"}}}
        self.assertEqual(api.status("/api/v1/namespaces", namespace), 201)
        for each in OBJECTS:
            group = "api/v1" if each["apiVersion"] == "v1" else f"apis/{each['apiVersion']}"
            resource = each["kind"].lower().replace("policy", "policie") + "s"
            try:
                with api.open(f"/{group}/namespaces/store/{resource}?fieldValidation=Strict", each) as response:
                    self.assertNotIn("PodSecurity", str(response.headers.get_all("Warning")))
            except urllib.error.HTTPError as error:
                self.fail(error.read().decode())


@unittest.skipUnless(ISOLATED, "namespaces need root")
class MembersTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(cairnd_from_environment())
        self.addCleanup(self.cluster.close)
        self.addresses = {"localhost": "127.0.0.1"}
        self.hosts = self.cluster.directory / "hosts"
        self.hosts.touch()
        run("mount", "--bind", self.hosts, "/etc/hosts")
        self.addCleanup(run, "umount", "--lazy", "/etc/hosts")

    def start(self, node, host, address, command):
        """As with containers, a name resolves only once its member starts."""
        self.addresses[host] = address
        self.hosts.write_text("".join(f"{value} {name}\n" for name, value in self.addresses.items()))
        node.client = f"{address}:2379"
        node.data.mkdir(exist_ok=True)
        node.run([word.replace("0.0.0.0", address).replace("/var/lib/cairn", str(node.data)) for word in command])

    def start_pod(self, index, address, *flags):
        name = f"{STATEFUL_SET['metadata']['name']}-{index}"
        self.start(self.cluster.nodes[index], f"{name}.{STATEFUL_SET['spec']['serviceName']}.store.svc", address,
                   [self.cluster.binary, *pod_arguments(name, "store"), *flags])

    @unittest.skipUnless((TOOLS / "docker-compose").exists(), "DEPLOY_TOOLS_BIN has no docker-compose")
    def test_compose_services_form_a_cluster(self):
        services = json.loads(run(TOOLS / "docker-compose", "-f", DEPLOY / "compose.yaml", "config", "--format=json"))["services"]
        for index, (name, service) in enumerate(services.items()):
            self.start(self.cluster.nodes[index], name, f"127.0.0.{index + 1}",
                       ["env", *map("=".join, service["environment"].items()), self.cluster.binary, *service["command"]])
            self.cluster.nodes[index].client = f"{name}:2379"
        self.cluster.wait_ready()
        rebound = http.client.HTTPConnection("127.0.0.1:2379", timeout=30)
        self.addCleanup(rebound.close)
        rebound.request("POST", "/v3/kv/range", '{"key":"aw=="}', {"Host": "site.example:2379"})
        self.assertEqual(rebound.getresponse().status, 421)
        run(os.environ["CAIRNCTL"], *services["n1"]["healthcheck"]["test"][2:])
        self.assertEqual(len(run(os.environ["CAIRNCTL"], "member", "list").splitlines()), 3)

    def test_pods_pass_their_probes_and_come_back_at_another_address(self):
        first = self.cluster.nodes[0]
        self.start_pod(0, "127.0.0.1")
        wait_for(lambda: probe(first, "startup") == 200, "the startup probe without a quorum")
        self.assertEqual((probe(first, "liveness"), probe(first, "readiness")), (200, 503))
        self.start_pod(1, "127.0.0.2")
        self.start_pod(2, "127.0.0.3")
        wait_for(lambda: all(probe(node, "readiness") == 200 for node in self.cluster.nodes), "the readiness probes", 60)
        run(os.environ["CAIRNCTL"], "put", "k", "v")
        first.kill()
        self.start_pod(0, "127.0.0.4")
        wait_for(lambda: probe(first, "readiness") == 200, "the moved pod to be ready", 60)
        self.assertEqual(run(os.environ["CAIRNCTL"], "--endpoints", first.client, "get", "k"), "k\nv\n")

    def test_running_pods_opt_in_to_self_managed_membership(self):
        nodes = self.cluster.nodes

        def restart(index):
            self.start_pod(index, f"127.0.0.{index + 1}", "--self-managed", "--initial-cluster-state=existing")
            wait_for(lambda: probe(nodes[index], "readiness") == 200, f"pod {index} to be ready", 60)

        for index in range(3):
            self.start_pod(index, f"127.0.0.{index + 1}")
        self.cluster.wait_ready()
        run(os.environ["CAIRNCTL"], "put", "k", "v")
        for index in (2, 1, 0):
            nodes[index].kill()
            restart(index)
        run(os.environ["CAIRNCTL"], "cluster", "resize", "3", "--wait")
        nodes[0].kill()
        shutil.rmtree(nodes[0].data)
        restart(0)
        self.assertEqual(run(os.environ["CAIRNCTL"], "get", "k"), "k\nv\n")


if __name__ == "__main__":
    if ISOLATED:
        run("ip", "link", "set", "lo", "up")
    elif can_unshare():
        os.environ["CAIRN_UNSHARED_PID"] = str(os.getpid())
        os.execvp("unshare", ["unshare", "--mount", "--propagation=private", "--net", sys.executable, "-B", *sys.argv])
    suite.main()
