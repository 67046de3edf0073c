"""Two control planes on one cluster, set up by the commands of docs/operating/tenants.md."""
# ctest: TIER release SECONDS 70 ALONE NEEDS kubernetes

import concurrent.futures
import re
import threading
import unittest

from applications.kubernetes_test import CONFIG_MAPS, PROGRAMS, ApiServer
from feature.quota.tenants_test import quotas
from harness import suite
from harness.checkout import ROOT
from harness.pki import TlsCluster
from harness.self_managed import run

PAGE = (ROOT / "docs/operating/tenants.md").read_text()
EVENTS = "/api/v1/namespaces/default/events"
PODS = "/api/v1/namespaces/default/pods"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"


@unittest.skipUnless((PROGRAMS / "kube-apiserver").exists(), "KUBERNETES_BIN has no kube-apiserver")
class KubernetesTenantsTest(unittest.TestCase):
    def tenant(self, cluster, name):
        for line in re.search(r"```sh\n(.*?)```", PAGE, re.S)[1].replace("shop", name).replace("2GiB", "4MB").splitlines():
            run(cluster.nodes[0], *line.split()[1:])
        certificate, key = cluster.authority.issue(name)
        api = ApiServer(cluster, f"--etcd-prefix=/{name}", "--etcd-compaction-interval=0", f"--etcd-certfile={certificate}",
                        f"--etcd-keyfile={key}", "--disable-admission-plugins=ServiceAccount")
        self.addCleanup(api.stop)
        api.restart()
        return api

    def test_one_fills_its_quota_and_recovers_while_the_other_has_no_failure(self):
        flags = [f"--quota-backend-bytes={64 << 20}", "--election-timeout=2000"]
        cluster = self.enterContext(TlsCluster(3, flags, client_name="root"))
        node, stopped = cluster.nodes[0], threading.Event()
        run(node, "user", "add", "root", "--no-password")
        run(node, "auth", "enable")
        greedy, quiet = (self.tenant(cluster, name) for name in ("greedy", "quiet"))

        def work():
            count = 0
            while not stopped.wait(0.05):
                count += 1
                quiet.write("POST", CONFIG_MAPS, {"metadata": {"name": f"small-{count}"}})
            return count

        def event(size):
            return {"metadata": {"generateName": "e"}, "involvedObject": {"namespace": "default"}, "message": "x" * size}

        greedy.write("POST", LEASES, {"metadata": {"name": "node"}, "spec": {"holderIdentity": "node"}})
        greedy.write("POST", PODS, {"metadata": {"name": "culprit"}, "spec": {"containers": [{"name": "c", "image": "i"}]}})
        with concurrent.futures.ThreadPoolExecutor() as pool:
            created = pool.submit(work)
            try:
                for size in (500_000, 20_000, 400, 1):
                    with self.assertRaisesRegex(OSError, "database space exceeded"):
                        for _ in range(3000):
                            greedy.write("POST", EVENTS, event(size))
                for turn in range(150):
                    self.assertEqual(greedy.status(EVENTS, event(500_000)), 500)
                    greedy.write("PATCH", f"{LEASES}/node", {"spec": {"leaseTransitions": turn}})
                greedy.write("DELETE", f"{PODS}/culprit")
                self.assertEqual(greedy.list(PODS)["items"], [])
                greedy.write("DELETE", EVENTS)
                greedy.write("POST", EVENTS, event(500_000))
            finally:
                stopped.set()
        self.assertEqual(len(quiet.list(CONFIG_MAPS)["items"]), created.result())
        self.assertEqual(quotas(node)["/quiet/"]["rejections"], 0)
        self.assertEqual(run(node, "alarm", "list"), "")


if __name__ == "__main__":
    suite.main()
