"""A real kube-apiserver and kube-controller-manager run under load while cairn replaces etcd, over mutual TLS.

KUBERNETES_BIN is as in kubernetes_test.py.
"""
# ctest: TIER release SECONDS 200 NEEDS kubernetes

import collections
import concurrent.futures
import contextlib
import itertools
import json
import re
import signal
import threading
import unittest

from applications.kubernetes_test import CONFIG_MAPS, EVENTS, PROGRAMS, ApiServer
from harness import migration, replace_etcd, suite
from harness.cluster import Node, free_ports, wait_for
from harness.pki import TlsCluster, client_files
from harness.rpc import Rpc

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
PODS = "/api/v1/namespaces/default/pods"
LEADER_LEASE = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager"
WRITERS = 4


def etcd_cluster():
    cluster = TlsCluster(binary=migration.ETCD)
    for node in cluster.nodes:  # From 3.6 on, etcd cannot read a revocation list in PEM.
        node.extra = [flag for flag in node.extra if "-crl-file=" not in flag]
    return cluster


def version_of(item):
    return int(item["metadata"]["resourceVersion"]), item["metadata"]["name"]


class ControlPlane(ApiServer):
    """An API server and its controller manager."""

    def __init__(self, cluster):
        super().__init__(cluster, "--lease-reuse-duration-seconds=0")  # Each event is then a lease grant.
        self.manager = Node(cluster, "kube-controller-manager", *free_ports(2))

    def __enter__(self):
        self.restart()
        config = self.cluster.directory / "kubeconfig"
        config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test",
                          "cluster": {"server": f"https://{self.node.client}", "certificate-authority": self.cluster.ca}}],
            "users": [{"name": "test", "user": {"token": "secret"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        self.manager.run([
            PROGRAMS / "kube-controller-manager", f"--kubeconfig={config}", "--secure-port=0",
            f"--flex-volume-plugin-dir={self.manager.data}",
            "--feature-gates=WatchListClient=false",  # An informer's list would be counted as a watch.
            "--leader-elect-lease-duration=120s", "--leader-elect-renew-deadline=100s"])  # For slow machines.
        return self

    def __exit__(self, kind, *_):
        for node in self.manager, self.node:
            if kind is not None:
                print(f"--- {node.name} logged, at the end:\n{node.log_text()[-4000:]}", flush=True)
        self.stop()

    def stop(self):
        if self.manager.process:
            self.manager.kill()
        super().stop()

    def deploy(self, name):
        labels = {"app": name}
        self.write("POST", DEPLOYMENTS, {"metadata": {"name": name}, "spec": {
            "replicas": 3, "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "main", "image": "none"}]}}}})

    def check_controllers(self):
        """The pods of a new deployment are created, and deleted with it. The garbage collector needs all informers synced."""
        def pods():
            return self.list(f"{PODS}?labelSelector=app%3Dcheck")["items"]

        self.deploy("check")
        wait_for(lambda: len(pods()) == 3, "the controllers to create pods", 120)
        self.write("DELETE", f"{DEPLOYMENTS}/check")
        wait_for(lambda: not pods(), "the garbage collector to delete the pods", 120)

    def disruptions(self):
        """Counts by kind and resource, from the API server's metrics."""
        kinds = {"cache list": r"apiserver_watch_cache_initializations_total\{",
                 # The API server periodically lists services, and for admission the limits and quotas of a namespace.
                 "informer list": r'apiserver_request_total\{(?!.*(resource="services"|scope="namespace")).*verb="LIST"',
                 "failed request": r'apiserver_request_total\{code="5',
                 "failed storage request": r"etcd_request_errors_total\{"}
        counts = collections.Counter()
        with self.open("/metrics") as response:
            for line, (kind, pattern) in itertools.product(response.read().decode().splitlines(), kinds.items()):
                if re.match(pattern, line):
                    counts[kind, re.search(r'\bresource="(.*?)"', line)[1]] += float(line.split()[-1])
        return counts


class Load:
    """Creates, updates and reads config maps, posts events and scales a deployment. No request is retried."""

    def __init__(self, api, name):
        self.api, self.name = api, name
        self.selection = f"{CONFIG_MAPS}?labelSelector=load%3D{name}"
        self.acknowledged, self.failures = [], []
        self.numbers = itertools.count()
        self.stopped = threading.Event()
        api.deploy(name)
        pool = concurrent.futures.ThreadPoolExecutor(WRITERS)
        self.writers = [pool.submit(self.run) for _ in range(WRITERS)]

    def close(self):
        self.stopped.set()
        for writer in self.writers:
            writer.result()

    def run(self):
        while not self.stopped.wait(0.05):
            try:
                self.write(next(self.numbers))
            except OSError as error:
                self.failures.append(str(error))

    def write(self, number):
        api, name = self.api, f"{self.name}-{number}"
        item = api.write("POST", CONFIG_MAPS, {"metadata": {"name": name, "labels": {"load": self.name}}})
        self.acknowledged.append(version_of(item))
        item = api.write("PUT", f"{CONFIG_MAPS}/{name}", {**item, "data": {"text": "x" * 2000}})
        self.acknowledged.append(version_of(item))
        assert api.list(f"{CONFIG_MAPS}/{name}") == item, f"a stale read of {name}"
        api.write("POST", EVENTS, {"metadata": {"name": name}, "involvedObject": {"namespace": "default"}})
        if number % 10 == 0:
            api.write("PUT", f"{DEPLOYMENTS}/{self.name}/scale",
                      {"metadata": {"name": self.name}, "spec": {"replicas": 1 + number % 7}})

    def wait_for_writes(self):
        goal = len(self.acknowledged) + 300
        wait_for(lambda: len(self.acknowledged) >= goal, lambda: f"more writes; the last failures: {self.failures[-3:]}", 120)

    def missing(self, api):
        """The acknowledged writes that a consistent list lacks."""
        acknowledged = list(self.acknowledged)
        stored = {name: version for version, name in map(version_of, api.list(self.selection)["items"])}
        return [(version, name) for version, name in acknowledged if stored.get(name, 0) < version]


class Watch:
    """One watch of a load's config maps, which is never resumed."""

    def __init__(self, load):
        self.after = int(load.api.list(load.selection)["metadata"]["resourceVersion"])
        self.versions = []
        response = load.api.open(f"{load.selection}&watch=true&resourceVersion={self.after}")
        threading.Thread(target=self.read, args=[response], daemon=True).start()

    def read(self, response):
        with response, contextlib.suppress(OSError):
            for line in response:
                self.versions.append(version_of(json.loads(line)["object"]))


@unittest.skipUnless((PROGRAMS / "kube-controller-manager").exists(), "KUBERNETES_BIN has no kube-controller-manager")
class KubernetesMigrationTest(unittest.TestCase):
    def test_swap(self):
        with etcd_cluster() as cluster, ControlPlane(cluster) as api:
            api.check_controllers()
            holder = api.list(LEADER_LEASE)["spec"]["holderIdentity"]
            with contextlib.closing(Load(api, "load")) as load:
                load.wait_for_writes()
                replace_etcd.swap(cluster)  # Writes in flight may fail.
                load.wait_for_writes()
                wait_for(lambda: api.status("/readyz") == api.status(PODS) == 200, "the API server to be ready", 120)
                api.check_controllers()
            self.assertEqual(load.missing(api), [])
            self.assertEqual(api.list(LEADER_LEASE)["spec"]["holderIdentity"], holder)

    def test_live_takeover(self):
        with contextlib.ExitStack() as stack:
            etcd = stack.enter_context(etcd_cluster())
            old_api = stack.enter_context(ControlPlane(etcd))
            old_api.check_controllers()
            old_load = stack.enter_context(contextlib.closing(Load(old_api, "old")))
            old_load.wait_for_writes()

            # A rolling move: for a while there is an API server on each cluster.
            cairn = stack.enter_context(TlsCluster(extra=replace_etcd.follow_flags(etcd), authority=etcd.authority))
            api = stack.enter_context(ControlPlane(cairn))
            load = stack.enter_context(contextlib.closing(Load(api, "new")))
            watch = Watch(load)
            load.wait_for_writes()
            self.assertEqual(old_load.missing(api) + load.missing(old_api), [])
            old_load.close()
            old_api.stop()
            api.write("DELETE", LEADER_LEASE)  # The new controller manager need not wait for it to expire.
            api.check_controllers()

            before = api.disruptions()
            replace_etcd.cut_over(cairn)
            load.wait_for_writes()
            for node in etcd.nodes:
                node.kill()
            load.wait_for_writes()
            self.wait_for_leader_renewals(api)
            load.close()
            self.assertEqual(old_load.failures + load.failures, [])
            self.assertEqual(dict(api.disruptions() - before), {})

            expected = sorted(write for write in load.acknowledged if write[0] > watch.after)
            wait_for(lambda: expected[-1] in watch.versions, "the watch to deliver the last write")
            self.assertEqual(watch.versions, expected)
            self.assertEqual(old_load.missing(api) + load.missing(api), [])
            api.check_controllers()
            self.check_that_lists_are_counted(api, cairn)

    def wait_for_leader_renewals(self, api):
        """They are 2 s apart, so this also outlasts the backoff before a cache or an informer lists again."""
        for _ in range(3):
            lease = api.list(LEADER_LEASE)
            wait_for(lambda: api.list(LEADER_LEASE) != lease, "the controller manager to renew its lease")

    def check_that_lists_are_counted(self, api, cairn):
        """Breaks the API server's watches, and compacts the revisions that they would resume from."""
        before = api.disruptions()
        api.node.signal(signal.SIGSTOP)
        for node in cairn.nodes:
            node.kill()
            node.start()
        cairn.wait_ready()
        rpc = Rpc(cairn.nodes[0].client, files=client_files(cairn))
        rpc.Put(key=b"unseen")
        rpc.Compact(revision=rpc.Put(key=b"unseen").header.revision)
        api.node.signal(signal.SIGCONT)
        wait_for(lambda: {("cache list", "pods"), ("informer list", "pods")} <= set(api.disruptions() - before),
                 "the metrics to count new lists", 120)


if __name__ == "__main__":
    suite.main()
