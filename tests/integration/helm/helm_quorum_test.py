"""Drains, upgrades and rollbacks that could cost the quorum."""
# ctest: TIER release SECONDS 180 NEEDS helm kubernetes python3-yaml

import json

import chart_fixture

CORDONED = "node.kubernetes.io/unschedulable"


class QuorumTest(chart_fixture.ChartTest):
    def nodes(self):
        return sorted(pod.spec["nodeName"] for pod in self.members().values())

    def wait_until_unschedulable(self):
        self.wait(lambda: "Unschedulable" in str(self.get("pods")), "a pod without a node")

    def test_a_drained_member_waits_for_its_node_and_no_upgrade_stops_a_second(self):
        self.runner.set_nodes("a", "b", "c")
        self.install("--wait")
        self.assertEqual(self.nodes(), ["a", "b", "c"])
        self.assertNotIn("shared-failure-domain", self.execute(0, "sh", "-c", "cairnctl doctor -w json || true"))
        node, others = self.members()[0].spec["nodeName"], [self.members()[n] for n in (1, 2)]
        self.kubectl("taint", "node", node, f"{CORDONED}:NoSchedule")  # The node controller's part of a cordon.
        self.kubectl("drain", node, "--delete-emptydir-data", "--timeout=100s")
        self.wait_until_unschedulable()
        self.upgrade("--set=image.tag=next,hooks.timeoutSeconds=3", error="cairn-0 is not ready")
        self.upgrade("--set=image.tag=next,updateStrategy.type=OnDelete")
        self.upgrade("--set=updateStrategy.type=RollingUpdate,hooks.timeoutSeconds=3", error="cairn-0 is not ready")
        self.assertEqual([pod.deleted.is_set() for pod in others], [False, False])
        self.kubectl("delete", "pod", "cairn-0")
        self.kubectl("uncordon", node)
        self.kubectl("taint", "node", node, f"{CORDONED}-")
        self.upgrade("--set=updateStrategy.type=RollingUpdate", "--wait")
        self.wait_for_members(3)
        self.assertEqual(self.nodes(), ["a", "b", "c"])
        self.assertEqual({pod.container["image"] for pod in self.members().values()}, {"localhost/cairn:next"})

    def test_the_job_finds_a_node_and_rolls_back_a_wrong_flag(self):
        self.runner.set_nodes("a", "b", "c")
        rules = [{"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": labels}}
                 for labels in ({"app": "etcd"}, {"app.kubernetes.io/name": "cairn"})]
        self.install("--set=podLabels.app=etcd", "--wait",
                     "--set-json=affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution=" + json.dumps(rules))
        first = self.members()[0]
        self.upgrade("--set=extraArgs={--no-such-flag}")
        self.wait(lambda: any(pod.restarts for pod in self.members().values()), "the last pod to fail")
        self.helm("rollback", "cairn", "1", "--wait")
        self.wait_for_members(3)
        self.assertIs(self.members()[0], first)

    def test_voters_without_pods_leave_before_a_restart(self):
        self.install("--set=replicas=5", "--wait")
        self.upgrade("--set=replicas=3", "--no-hooks")
        self.wait(lambda: len(self.get("pods")["items"]) == 3, "two pods to end")
        self.upgrade("--set=image.tag=next")
        self.assertIn("declared size: 3; voters: cairn-0, cairn-1, cairn-2\n", self.ctl("cluster", "resize"))

    def test_one_node_takes_all_members_unless_that_is_forbidden_and_doctor_warns(self):
        self.install("--set=podAntiAffinityPreset=hard")
        self.wait_until_unschedulable()
        self.upgrade("--set=podAntiAffinityPreset=", "--wait")
        self.wait_for_members(3)
        self.assertIn("3 of 3 voters share the node", self.execute(0, "cairnctl", "doctor", code=7))


if __name__ == "__main__":
    chart_fixture.main()
