"""kubeadm's etcd command line, and a real kube-apiserver on three members with mutual TLS.

KUBERNETES_BIN names the directory of both programs; `.ci/with kubernetes` installs them.
"""
# ctest: TIER release SECONDS 130 NEEDS kubernetes

import concurrent.futures
import json
import os
import pathlib
import re
import ssl
import unittest
import urllib.error
import urllib.request

from harness import migration, suite
from harness.cluster import Cluster, Node, cairnd_from_environment, free_ports, http_get, wait_for
from harness.pki import TlsCluster, client_context
from harness.programs import run

PROGRAMS = pathlib.Path(os.environ.get("KUBERNETES_BIN", "/nonexistent"))
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
EVENTS = "/api/v1/namespaces/default/events"


class ApiServer:
    def __init__(self, cluster, *flags):
        self.cluster = cluster
        self.flags = flags
        self.node = Node(cluster, "kube-apiserver", *free_ports(2))
        self.pair = cluster.authority.issue("kube-apiserver")
        self.tokens = cluster.directory / "tokens.csv"
        self.tokens.write_text("secret,admin,1,system:masters\n")
        self.opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=cluster.ca)))

    def restart(self):
        self.stop()
        cluster = self.cluster
        self.node.run([
            PROGRAMS / "kube-apiserver", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
            f"--secure-port={self.node.client.split(':')[1]}", "--endpoint-reconciler-type=none",
            "--etcd-servers=" + ",".join(f"https://{node.client}" for node in cluster.nodes), f"--etcd-cafile={cluster.ca}",
            f"--etcd-certfile={cluster.client_pair[0]}", f"--etcd-keyfile={cluster.client_pair[1]}",
            f"--tls-cert-file={self.pair[0]}", f"--tls-private-key-file={self.pair[1]}", f"--token-auth-file={self.tokens}",
            f"--service-account-key-file={self.pair[0]}", f"--service-account-signing-key-file={self.pair[1]}",
            "--service-account-issuer=https://localhost", *self.flags])
        wait_for(lambda: self.status("/readyz") == 200, lambda: self.node.log_text()[-3000:], 120)

    def stop(self):
        if self.node.process:
            self.node.kill()

    def open(self, path, body=None, method=None):
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        return self.opener.open(urllib.request.Request(
            f"https://{self.node.client}{path}", body and json.dumps(body).encode(),
            {"Authorization": "Bearer secret", "Content-Type": content_type}, method=method), timeout=60)

    def status(self, path, body=None):
        try:
            with self.open(path, body) as response:
                return response.status
        except urllib.error.HTTPError as error:
            return error.code
        except OSError:
            return None

    def list(self, path):
        with self.open(path) as response:
            return json.load(response)

    def write(self, method, path, body=None):
        """One attempt. Returns the resulting object."""
        try:
            with self.open(path, body, method) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            raise OSError(f"{method} {path}: {error.read().decode()}") from None

    def create(self, name):
        # 409: an attempt with an unknown outcome had taken effect.
        wait_for(lambda: self.status(CONFIG_MAPS, {"metadata": {"name": name}}) in (201, 409), f"{name} to be created", 60)


@unittest.skipUnless((PROGRAMS / "kube-apiserver").exists(), "KUBERNETES_BIN has no kube-apiserver")
class KubernetesTest(unittest.TestCase):
    def test_the_api_server_works_through_a_leader_kill_and_a_ca_rotation(self):
        with TlsCluster() as cluster:
            api = ApiServer(cluster)
            self.addCleanup(api.stop)
            api.restart()
            api.create("a")
            with api.open(f"{CONFIG_MAPS}?watch=true") as watch:
                leader = cluster.leader()
                leader.kill()
                api.create("b")
                self.assertEqual([json.loads(watch.readline())["object"]["metadata"]["name"] for _ in range(2)], ["a", "b"])
            leader.start()
            cluster.wait_ready()
            cluster.rotate_authority(move_clients=api.restart)  # It reads --etcd-cafile only at start.
            api.create("c")
            with api.open(CONFIG_MAPS) as response:
                self.assertEqual([item["metadata"]["name"] for item in json.load(response)["items"]], ["a", "b", "c"])

    def test_objects_move_from_etcd_to_cairn_and_back(self):
        source = self.enterContext(TlsCluster(1, binary=migration.ETCD))
        # The watch cache starts empty, so only without it does a resumed watch read the store's history.
        api = ApiServer(source, "--event-ttl=20s", "--lease-reuse-duration-seconds=0", "--watch-cache=false",
                        "--etcd-compaction-interval=0")
        self.addCleanup(api.stop)
        api.restart()
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(api.create, (f"object-{i}" for i in range(5000))))

        for name, binary, nodes in (("cairn", cairnd_from_environment(), 3), ("etcd", migration.ETCD, 1)):
            resume_at = api.list(f"{CONFIG_MAPS}?limit=1")["metadata"]["resourceVersion"]
            api.create(f"before-{name}")
            objects = api.list(CONFIG_MAPS)["items"]
            self.assertGreater(len(objects), 5000)
            with api.open(EVENTS, {"metadata": {"name": name}, "involvedObject": {"namespace": "default"}}) as response:
                event_version = json.load(response)["metadata"]["resourceVersion"]
            api.stop()

            target = TlsCluster(nodes, binary=binary, authority=source.authority)
            restore = migration.restore if binary == migration.ETCD else migration.move
            self.enterContext(restore(migration.save(source), target))
            migration.verify(source, target, "--rev", event_version)
            api.cluster = source = target
            api.restart()

            self.assertTrue(api.list(CONFIG_MAPS)["items"] == objects, "objects or resource versions differ")
            api.create(f"after-{name}")
            with api.open(f"{CONFIG_MAPS}?watch=true&resourceVersion={resume_at}") as watch:
                self.assertEqual([json.loads(watch.readline())["object"]["metadata"]["name"] for _ in range(2)],
                                 [f"before-{name}", f"after-{name}"])
            with api.open(f"{EVENTS}?watch=true&resourceVersion={event_version}&fieldSelector=metadata.name={name}") as watch:
                self.assertEqual(json.loads(watch.readline())["type"], "DELETED")

    def test_kubeadm_certificates_and_command_line_start_a_member(self):
        cluster = Cluster(cairnd_from_environment(), 1)
        self.addCleanup(cluster.close)
        node, root = cluster.nodes[0], cluster.directory
        version = run(PROGRAMS / "kubeadm", "version", "-o", "short").strip()
        # kubeadm refuses a loopback address. This one is only written into files, and replaced below.
        placeholder = "192.0.2.1"
        api = {"apiVersion": "kubeadm.k8s.io/v1beta4"}
        (root / "kubeadm.yaml").write_text("\n---\n".join(map(json.dumps, [
            {**api, "kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": placeholder},
             "nodeRegistration": {"name": "localhost", "criSocket": f"unix://{root}/none.sock"}},
            {**api, "kind": "ClusterConfiguration", "kubernetesVersion": version, "certificatesDir": f"{root}/pki",
             "etcd": {"local": {"dataDir": str(node.data)}}}])))
        for phase in ("certs all", "etcd local --dry-run"):
            run(PROGRAMS / "kubeadm", "init", "phase", *phase.split(), f"--config={root}/kubeadm.yaml",
                KUBEADM_INIT_DRYRUN_DIR=str(root))
        manifest = next(root.rglob("etcd.yaml")).read_text()
        second, metrics = (f"127.0.0.1:{port}" for port in free_ports(2))
        addresses = {"127.0.0.1:2379": second, "127.0.0.1:2381": metrics,
                     f"{placeholder}:2379": node.client, f"{placeholder}:2380": node.peer}
        flags = [re.sub(r"[\d.]+:\d+", lambda match: addresses[match[0]], flag) for flag in re.findall(r"- (--\S+)", manifest)]
        self.assertIn("--client-cert-auth=true", flags)
        node.context = client_context(root / "pki/etcd/ca.crt",
                                      (root / "pki/apiserver-etcd-client.crt", root / "pki/apiserver-etcd-client.key"))
        node.run([cluster.binary, *flags])
        wait_for(lambda: cluster.healthy(node), node.log_text)
        for probe in ("/livez", "/readyz"):
            self.assertEqual(http_get(metrics, probe)[0], 200)


if __name__ == "__main__":
    suite.main()
