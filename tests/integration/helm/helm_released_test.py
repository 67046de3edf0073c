"""A release of the last chart, with its programs, upgrades with its old values."""
# ctest: TIER release SECONDS 300 NEEDS helm kubernetes python3-yaml last-release

import os
import pathlib
import sys

import chart_fixture
from chart_fixture import TORTURE
from gitops import sync
from harness import suite
from harness.checkout import RELEASES
from harness.deploy_tools import CHART, HELMS, released_chart
from harness.programs import run
from recorded_load import RecordedLoad

LAST = RELEASES[-1][0]


class ReleasedTest(chart_fixture.ChartTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.released = released_chart(cls.directory)
        cls.runner.images[f"localhost/cairn:{LAST}"] = pathlib.Path(os.environ["RELEASED_CAIRNCTL"]).parent

    def assert_released(self, expected):
        for ordinal in self.members():
            self.assertEqual(LAST in self.execute(ordinal, "cairnd", "--version"), expected)

    def test_under_load_and_back_and_forth(self):
        values = "--set=auth.rootPassword=secret,tls.extraNames={store.example},storage.size=1.5Gi"
        later_class = "--set=global.storageClass=ignored"  # Claims that exist without a class stay so.
        self.helm("install", "cairn", self.released, values, "--wait")
        self.assert_released(True)
        with RecordedLoad(self.members, self.root_files()) as load:
            self.settle(load, 3)
            for step, is_released in ((["upgrade", "cairn", CHART, "--reuse-values"], False), (["rollback", "cairn", "1"], True),
                                      (["upgrade", "cairn", CHART, values, later_class], False)):
                self.helm(*step, "--wait")
                self.settle(load, 3)
                self.assert_released(is_released)
            self.resize(5)
            self.settle(load, 5)
            self.assertEqual(self.get("configmap", "cairn-members")["data"]["size"], "5")
            for replicas in (0, 5):
                self.resize(replicas)
            self.settle(load, 5)
        load.read_everywhere()
        print(run(TORTURE, "check", load.save(self.directory / "history.jsonl")))
        self.ctl("check", "--cluster", "--user=root:secret")
        self.assertEqual([pod.log.read_text() for pod in self.pods() if pod.restarts], [])

    def test_the_last_chart_upgrades_in_place_with_its_values(self):
        self.kubectl("create", "serviceaccount", "members")
        self.helm("install", "cairn", self.released, "--set=replicas=1,serviceAccountName=members", "--wait")
        self.ctl("put", "k", "v")
        names = self.kubectl("get", "statefulsets,services,pvc", "-o", "name")
        self.upgrade("--wait")
        self.assertEqual(self.kubectl("get", "statefulsets,services,pvc", "-o", "name"), names)
        self.assertEqual([job.spec["serviceAccountName"] for job in self.jobs()], ["members"])
        self.assertEqual(self.ctl("get", "k"), "k\nv\n")

    def test_the_changelogs_steps_for_a_cluster_that_an_early_chart_founded(self):
        """The last chart gives such a cluster a soft placement by itself, and keeps a second record of its size."""
        def taints_policy():
            pod = self.get("statefulset", "cairn")["spec"]["template"]["spec"]
            return pod["topologySpreadConstraints"][0]["nodeTaintsPolicy"]

        self.helm("install", "cairn", self.released, "--set=replicas=1", "--wait")
        self.ctl("put", "k", "v")
        self.kubectl("create", "configmap", "cairn-size", "--from-literal=size=1")
        self.kubectl("patch", "configmap", "cairn-members", "--field-manager=helm", "--type=json",
                     '--patch=[{"op": "remove", "path": "/data/keepsSoft"}]')
        self.helm("upgrade", "cairn", self.released, "--reuse-values", "--wait")
        self.assertEqual(taints_policy(), "Honor")
        self.assertEqual(self.kubectl("get", "configmap", "cairn-members", "-o", "jsonpath={.data.keepsSoft}"), "true")

        self.upgrade("--set=podAntiAffinityPreset=soft", "--wait")
        self.assertEqual(taints_policy(), "Honor")
        self.assertNotIn("keepsSoft", self.get("configmap", "cairn-members")["data"])
        self.assertNotIn("cairn-size", run(self.program, "-n", self.namespace, "get", "hooks", "cairn"))
        self.kubectl("delete", "configmap", "cairn-size")
        self.upgrade("--set=podAntiAffinityPreset=", "--wait")
        self.assertEqual(taints_policy(), "Ignore")
        self.assertEqual(self.ctl("get", "k"), "k\nv\n")

    def test_the_new_chart_runs_and_resizes_a_pinned_image(self):
        self.program = HELMS[-1]
        self.helm("install", "cairn", self.released, f"--set=replicas=1,image.tag={LAST},auth.rootPassword=secret")
        self.upgrade("--wait")
        self.resize(3)
        self.assert_released(True)

    def test_in_argo_cds_order_the_record_of_the_founding_still_holds(self):
        self.kubectl("create", "secret", "generic", "join", "--from-literal=secret=" + "j" * 32)
        values = "--set=tls.mode=none,allowOpenPorts=true,joinSecret=join"
        self.assertEqual(sync(self, values, replicas=1, chart=self.released), "")
        self.ctl("put", "k", "v")
        self.assertEqual(sync(self, values, replicas=1), "")
        self.assert_released(False)
        self.assertEqual(self.ctl("get", "k"), "k\nv\n")
        self.lose_volumes(0)
        self.assert_waiting(0)


if __name__ == "__main__":
    if "RELEASED_CAIRNCTL" not in os.environ:
        print("skipped: needs RELEASED_CAIRNCTL, with the cairnd of the last release beside it")
        sys.exit(suite.SKIPPED)
    chart_fixture.main()
