"""A control-plane host as kubeadm sets it up, with the kubelet's part in running the etcd pod.

Hosts route their addresses to the loopback interface and use etcd's default ports, so they need a private network namespace.
"""

import json
import shutil
import signal
import urllib.request

import yaml

from applications.kubernetes_test import PROGRAMS
from harness import migration
from harness.programs import run

KUBEADM = PROGRAMS / "kubeadm"
PKI = "/etc/kubernetes/pki/etcd"
CLIENT_FLAGS = (f"--cacert={PKI}/ca.crt", f"--cert={PKI}/healthcheck-client.crt", f"--key={PKI}/healthcheck-client.key")


class Host:
    def __init__(self, cluster, number):
        self.name, self.address, self.local = f"cp{number}", f"192.0.2.{number}", f"127.0.0.{number}"
        self.peer_url = f"https://{self.address}:2380"
        self.node = cluster.new_node(self.name)
        self.root = self.node.data
        self.data = self.root / "var/lib/etcd"
        self.pki = self.root / PKI[1:]
        self.pki.mkdir(parents=True)
        # etcd checks a peer's source address against its certificate, and each certificate has 127.0.0.1.
        run("ip", "route", "replace", "local", self.address, "dev", "lo", "src", "127.0.0.1")

    def configure(self, members=(), **etcd):
        """Has kubeadm write the certificates and the manifest. `etcd` is the configuration's `etcd.local`."""
        if members:
            for name in ("ca.crt", "ca.key"):
                shutil.copy(members[0].pki / name, self.pki)
            # The first two are what `kubeadm join` sets. The others leave 127.0.0.1 to the first host.
            flags = {"initial-cluster": ",".join(f"{host.name}={host.peer_url}" for host in [*members, self]),
                     "initial-cluster-state": "existing",
                     "listen-client-urls": f"https://{self.address}:2379", "listen-metrics-urls": f"http://{self.local}:2381"}
            etcd["extraArgs"] = [{"name": name, "value": value} for name, value in flags.items()]
        api = {"apiVersion": "kubeadm.k8s.io/v1beta4"}
        (self.root / "kubeadm.yaml").write_text(yaml.safe_dump_all([
            {**api, "kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": self.address},
             "nodeRegistration": {"name": self.name, "criSocket": "unix:///absent.sock"}},
            {**api, "kind": "ClusterConfiguration", "kubernetesVersion": "v1.34.0", "etcd": {"local": etcd}}]))
        for phase in ("certs all", "etcd local"):
            run(KUBEADM, "--rootfs", self.root, "init", "phase", *phase.split(), "--config=/kubeadm.yaml")
        self.pod = yaml.safe_load((self.root / "etc/kubernetes/manifests/etcd.yaml").read_text())["spec"]
        (self.container,) = self.pod["containers"]

    def below_root(self, flags):
        return [flag.replace("=/", f"={self.root}/") for flag in flags]

    def start_etcd(self):
        self.node.run([migration.ETCD, *self.below_root(self.container["command"][1:])])

    def start_pod(self, podman, image):
        # As in the pod, the container has the image's user, and the engine's default capabilities and seccomp profile.
        assert self.pod["securityContext"] == {"seccompProfile": {"type": "RuntimeDefault"}} and self.pod["hostNetwork"]
        assert "securityContext" not in self.container
        paths = {volume["name"]: volume["hostPath"]["path"] for volume in self.pod["volumes"]}
        volumes = [f"--volume={self.root}{paths[each['name']]}:{each['mountPath']}" for each in self.container["volumeMounts"]]
        self.node.run(podman.run_command(f"--name={self.name}", "--network=host", *volumes,
                                         f"--entrypoint={json.dumps(self.container['command'])}", image))

    def stop(self):
        self.node.signal(signal.SIGTERM)
        return self.node.wait(120)

    def passes(self, kind):
        probe = self.container[f"{kind}Probe"]
        target = probe["httpGet"]
        (port,) = (each["containerPort"] for each in self.container["ports"] if each["name"] == target["port"])
        request = urllib.request.Request(f"http://{target['host']}:{port}{target['path']}",
                                         headers={"User-Agent": "kube-probe/1.34"})
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=probe["timeoutSeconds"]):
                return True
        except OSError:
            return False

    def etcdctl(self, *arguments):
        """The command line for etcd's own client."""
        return [migration.ETCDCTL, f"--endpoints=https://{self.address}:2379", "--dial-timeout=30s", "--command-timeout=30s",
                *self.below_root(CLIENT_FLAGS), *arguments]
