"""Two control planes on one cluster, set up by the commands of docs/operating/tenants.md."""

import concurrent.futures
import pathlib
import re
import threading
import unittest

import suite
from cluster import wait_for
from kubernetes_test import CONFIG_MAPS, PROGRAMS, ApiServer
from pki import TlsCluster
from self_managed import run
from tenants_test import quotas

PAGE = (pathlib.Path(__file__).parents[2] / "docs/operating/tenants.md").read_text()


@unittest.skipUnless((PROGRAMS / "kube-apiserver").exists(), "KUBERNETES_BIN has no kube-apiserver")
class KubernetesTenantsTest(unittest.TestCase):
    def tenant(self, cluster, name):
        for line in re.search(r"```sh\n(.*?)```", PAGE, re.S)[1].replace("shop", name).replace("2GiB", "8MB").splitlines():
            run(cluster.nodes[0], *line.split()[1:])
        certificate, key = cluster.authority.issue(name)
        api = ApiServer(cluster, f"--etcd-prefix=/{name}", "--etcd-compaction-interval=0", f"--etcd-certfile={certificate}",
                        f"--etcd-keyfile={key}")
        self.addCleanup(api.stop)
        api.restart()
        return api

    def test_one_fills_its_quota_and_recovers_while_the_other_has_no_failure(self):
        flags = ["--auto-compaction-retention=10s", f"--quota-backend-bytes={64 << 20}", "--election-timeout=2000"]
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

        def large(name):
            return {"metadata": {"name": name}, "data": {"text": "x" * 500_000}}

        with concurrent.futures.ThreadPoolExecutor() as pool:
            created = pool.submit(work)
            try:
                with self.assertRaisesRegex(OSError, "database space exceeded"):
                    for number in range(17):
                        greedy.write("POST", CONFIG_MAPS, large(f"large-{number}"))
                self.assertEqual({greedy.status(CONFIG_MAPS, large("more")) for _ in range(150)}, {500})
                self.assertEqual(len(greedy.list(CONFIG_MAPS)["items"]), number)
                greedy.write("DELETE", CONFIG_MAPS)
                wait_for(lambda: greedy.status(CONFIG_MAPS, large("more")) == 201, "the automatic compaction", 120)
            finally:
                stopped.set()
        self.assertEqual(len(quiet.list(CONFIG_MAPS)["items"]), created.result())
        self.assertEqual(quotas(node)["/quiet/"]["rejections"], 0)
        self.assertEqual(run(node, "alarm", "list"), "")


if __name__ == "__main__":
    suite.main()
