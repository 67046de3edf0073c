"""The values and commands of docs/from-etcd/bitnami.md, against etcd in a pod."""
# ctest: TIER release SECONDS 120 NEEDS helm kubernetes python3-yaml etcd-3.5

import functools
import pathlib
import re
import shlex
import shutil
import textwrap

import chart_fixture
from applications.kubernetes_test import PROGRAMS
from deploy.manifests_test import yaml
from gitops import parent_chart
from harness import migration
from harness.checkout import ROOT
from harness.deploy_tools import CHART
from harness.programs import run

PAGE = (ROOT / "docs/from-etcd/bitnami.md").read_text()
LABELS = {"app.kubernetes.io/name": "etcd", "app.kubernetes.io/instance": "shop"}
LOGIN = "--user=root:secret"


def bundled_etcd(url):
    container = {
        "name": "etcd", "image": "localhost/cairn:etcd", "volumeMounts": [{"name": "data", "mountPath": "/data"}],
        "command": ["etcd", "--data-dir=/data/etcd", "--listen-client-urls=http://0.0.0.0:2379", f"--advertise-client-urls={url}",
                    "--listen-peer-urls=http://127.0.0.1:2380", "--initial-advertise-peer-urls=http://127.0.0.1:2380",
                    "--initial-cluster=default=http://127.0.0.1:2380"],
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}}
    pod = {"containers": [container], "automountServiceAccountToken": False, "terminationGracePeriodSeconds": 1,
           "securityContext": {"runAsNonRoot": True, "runAsUser": 1001, "seccompProfile": {"type": "RuntimeDefault"}}}
    claim = {"metadata": {"name": "data"},
             "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "8Gi"}}}}
    metadata = {"name": "shop-etcd", "labels": LABELS}
    return [{"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"etcd-root-password": "secret"}},
            {"apiVersion": "v1", "kind": "Service", "metadata": metadata | {"name": "shop-etcd-headless"},
             "spec": {"clusterIP": "None", "selector": LABELS, "ports": [{"port": 2379}]}},
            {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata,
             "spec": {"serviceName": "shop-etcd-headless", "selector": {"matchLabels": LABELS},
                      "template": {"metadata": {"labels": LABELS}, "spec": pod}, "volumeClaimTemplates": [claim]}}]


class BitnamiTest(chart_fixture.ChartTest):
    def block(self, word):
        (text,) = (each for each in re.findall(r"```\w+\n(.*?)```", PAGE, re.S) if word in each)
        return re.sub(r"(?<=-n )shop|shop(?=\.svc)", self.namespace, textwrap.dedent(text))

    def shell(self, word):
        script = self.block(word).replace("deploy/helm/cairn", str(CHART)).replace("registry.example", "localhost")
        run("bash", "-eo", "pipefail", "-c", f'cd "$0"; PATH=$1:$2:$PATH; {script}', self.directory, PROGRAMS,
            self.program.parent)

    def parent(self, *objects):
        return parent_chart(self.directory, {"cairn": {"enabled": False}}, *objects)

    def start_etcd(self):
        self.runner.images["localhost/cairn:etcd"] = pathlib.Path(shutil.which(migration.ETCD)).parent
        host = f"shop-etcd-0.shop-etcd-headless.{self.namespace}.svc.cluster.local"
        self.helm("install", "shop", self.parent(*bundled_etcd(f"http://{host}:2379")), "--wait")
        self.wait(lambda: host in self.runner.network.names, "etcd's name")
        etcdctl = functools.partial(run, migration.ETCDCTL, f"--endpoints={host}:2379", "--dial-timeout=60s",
                                    "--command-timeout=60s")
        for command in ("put k old", "user add root:secret", "auth enable"):
            etcdctl(*command.split())
        return etcdctl

    def test_the_chart_has_the_values_that_the_page_names(self):
        same, table = PAGE[PAGE.index("the same names"):PAGE.index("## Take over")].split("| Bitnami |")
        names = re.findall(r"`(.+?)`", same + "".join(re.findall(r"[^|]*\|$", table, re.M)))
        self.assertGreater(len(names), 40)
        for name in names:
            values = yaml.safe_load((CHART / "values.yaml").read_text())
            for key in name.split("."):
                self.assertIn(key, values, name)
                values = values[key]

    def test_the_live_takeover_from_a_parents_bundled_etcd(self):
        etcdctl = self.start_etcd()
        self.install("--set=fullnameOverride=shop-etcd", error="is etcd's")
        self.shell("create secret")
        (self.directory / "cairn.yaml").write_text(self.block("--follow-etcd="))
        self.shell("helm -n")
        self.shell("annotate")
        self.helm("upgrade", "shop", self.parent())
        self.assertEqual(self.ctl("put", "k", "forwarded", "--prev-kv", LOGIN), "OK\nk\nold\n")
        self.assertEqual(etcdctl("get", "k", LOGIN), "k\nforwarded\n")
        self.execute(0, *shlex.split(self.block("cutover").partition(" -- ")[2]))
        self.kubectl("delete", "statefulset,service,secret", "-l", "app.kubernetes.io/name=etcd", "--cascade=foreground")
        self.lose_volumes(0)
        self.wait_for_members(3, LOGIN)
        self.assertEqual(self.ctl("put", "k", "new", "--prev-kv", LOGIN), "OK\nk\nforwarded\n")

    def test_the_start_from_a_snapshot(self):
        volume = self.make_claim("snapshots")
        volume.mkdir()
        self.start_etcd()("snapshot", "save", volume / "etcd.db", LOGIN)
        (volume / "etcd.db").chmod(0o644)
        self.shell("create secret")
        (self.directory / "cairn.yaml").write_text(self.block("restore:"))
        self.shell("helm -n")
        self.wait_for_members(3, LOGIN)
        self.assertEqual(self.ctl("get", "k", LOGIN, ordinal=2), "k\nold\n")


if __name__ == "__main__":
    chart_fixture.main()
