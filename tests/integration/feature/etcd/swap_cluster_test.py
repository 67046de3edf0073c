"""The members of an etcd cluster agree on one log when cairnd starts on their data directories."""
# ctest: TIER release SECONDS 50

import re
import shutil
import unittest
import urllib.request

from harness import suite
from harness.cluster import http_get, wait_for, wait_for_log
from harness.migration import ETCD, ETCDCTL
from harness.pki import TlsCluster
from harness.programs import run_program
from harness.swap import (QUICK, contents, delete_cairn_files, etcd_cluster, kill, leader_first, members, on, rejection, start,
                          stop)


def change_members(node, *arguments):
    """etcd rejects changes until its members have been connected for a while."""
    def attempt():
        result = run_program(ETCDCTL, "--endpoints", node.client, "member", *arguments, code=None)
        return result.returncode == 0 and result.stdout
    return wait_for(attempt, "the membership change")


class SwapClusterTest(unittest.TestCase):
    def test_a_member_that_was_behind_waits_and_a_majority_suffices(self):
        with etcd_cluster(3) as cluster:
            late, current, behind = leader_first(cluster)
            kill(behind)
            on(late, "put", "k", "acknowledged")
            before = contents(late), members(late)
            kill(current)
            on(late, "--command-timeout=300ms", "put", "k", "uncommitted", code=1)
            kill(late)

            start(behind, ready=False)
            wait_for_log(behind, "waiting for cairnd")
            self.assertRegex(behind.log_text(), f"waiting for cairnd.*{current.name} .*{current.peer}")
            for path, status in [("/livez", 200), ("/health?exclude=NOSPACE&serializable=true", 200), ("/readyz", 503),
                                 ("/health", 503)]:
                self.assertEqual(http_get(behind.client, path)[0], status, path)
                request = urllib.request.Request(f"http://{behind.client}{path}", headers={"User-Agent": "kube-probe/1.34"})
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30) as response:
                    self.assertEqual(response.status, 200)
            self.assertEqual(stop(behind), 0)

            start(behind, current)
            self.assertEqual((contents(behind), members(behind)), before)
            on(behind, "put", "new", "v")
            start(late)
            self.assertEqual(contents(late), contents(behind))

            kill(behind)
            shutil.rmtree(behind.data / "store")
            start(behind)
            self.assertIn("repaired this member", behind.log_text())
            self.assertEqual(contents(behind), contents(late))

    def test_a_running_etcd_is_noticed_over_tls_and_not_harmed(self):
        cluster = TlsCluster(binary=ETCD, extra=QUICK)
        for node in cluster.nodes:
            node.extra = [flag for flag in node.extra if "-crl-file" not in flag]  # etcd 3.6 does not serve with this list.
        with cluster:
            node = leader_first(cluster)[1]
            kill(node)
            self.assertIn("etcd is still running as member", rejection(node))
            start(node, program=ETCD)
            on(node, "put", "k", "v")
            before = contents(node)
            kill(*cluster.nodes)
            start(*cluster.nodes)
            self.assertEqual(contents(node), before)

    def test_changed_members_and_outdated_flags(self):
        with etcd_cluster(2, "--snapshot-count=5", "--strict-reconfig-check=false") as cluster:
            first, removed = leader_first(cluster)
            added, learner, absent = (cluster.new_node(name) for name in ("added", "learner", "absent"))
            for node, flags in [(added, []), (learner, ["--learner"])]:
                node.join(re.search('CLUSTER="(.*)"',
                                    change_members(first, "add", node.name, f"--peer-urls={node.peer_url}", *flags))[1])
                wait_for(lambda: f", {node.name}," in on(first, "member", "list"), "the member to start")
            kill(removed)
            change_members(first, "remove", next(line for line in members(first) if removed.peer in line).split(",")[0])
            joins = re.search('CLUSTER="(.*)"', change_members(first, "add", absent.name, f"--peer-urls={absent.peer_url}"))[1]
            on(first, "put", "k", "v")
            before = contents(first), members(first)
            kill(first, added, learner)
            start(learner, ready=False)
            start(first, added)
            self.assertEqual((contents(added), members(added)), before)
            wait_for_log(learner, "step=converted")
            self.assertIn("removed", rejection(removed))
            absent.join(joins)
            self.assertEqual(contents(absent), before[0])

    def test_a_member_left_over_from_an_earlier_swap_is_not_believed(self):
        with etcd_cluster(3) as cluster:
            forgotten, *others = cluster.nodes
            kill(*cluster.nodes)
            start(forgotten, others[1])
            kill(forgotten, others[1])
            delete_cairn_files(others[1])
            start(*others, program=ETCD)
            on(others[0], "put", "k", "v")
            kill(*others)
            start(forgotten, ready=False)
            wait_for(lambda: forgotten.metric("etcd_server_is_leader") == 0, "the member to run")
            self.assertIn("so it has run since", rejection(others[0]))

    def test_five_members_are_killed_at_each_step(self):
        with etcd_cluster(5) as cluster:
            on(cluster.nodes[0], "put", "k", "v")
            before = contents(cluster.nodes[0])
            for step in ["agree", "import", "replay", "commit"]:
                kill(*cluster.nodes)
                start(*cluster.nodes, ready=False)
                wait_for(lambda: any(f"step={step}" in node.log_text() for node in cluster.nodes), step, seconds=60)
            kill(*cluster.nodes)
            nodes = sorted(cluster.nodes, key=lambda node: ("step=replay" in node.log_text(), "step=commit" in node.log_text()))
            start(*nodes[:3])
            start(*nodes[3:])
            self.assertEqual([contents(node) for node in nodes], [before] * 5)

    def test_force_new_cluster_by_either_program(self):
        with etcd_cluster(2) as cluster:
            on(cluster.nodes[0], "put", "k", "v")
            on(cluster.nodes[0], "del", "nothing")  # etcd keeps only what its log shows to be committed.
            keys, revision = contents(cluster.nodes[1])[:2]
            kill(*cluster.nodes)
            for node, program, bump in zip(cluster.nodes, [ETCD, None], [0, 10**12]):
                node.extra = ["--force-new-cluster"]
                start(node, program=program)
                stop(node)
                node.extra = []
                start(node)
                self.assertEqual((contents(node)[:2], len(members(node))), ((keys, revision + bump), 1))
                kill(node)


if __name__ == "__main__":
    suite.main()
