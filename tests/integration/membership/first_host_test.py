"""A cluster has grown from one member, whose flags still list only itself, and that member loses its data."""
# ctest: TIER ci SECONDS 30

import shutil
import signal

from harness import isolated
from harness.cluster import Cluster, wait_for
from harness.self_managed import managed, resize, run, wait_until_ready, wipe
from membership.force_test import add_member


class FirstHostTest(isolated.IsolatedTest):
    def grown(self, host="127.0.0.1"):
        """Its first member, and the two others."""
        cluster = Cluster(isolated.CAIRND, 1)
        [first] = cluster.nodes
        first.extra = [f"--initial-advertise-peer-urls={first.peer_url.replace('127.0.0.1', host)}"]
        first.extra.append(f"--initial-cluster=n1={first.extra[0].partition('=')[2]}")
        self.enterContext(cluster)
        others = [add_member(first, name) for name in ("n2", "n3")]
        # etcd_server_is_learner is 0 already while a new voter awaits its promotion.
        wait_for(lambda: first.metric("cairn_failure_tolerance") == 1, "three voters")
        run(first, "put", "k", "v")
        cluster.wait_ready()
        return first, others

    def assert_stops_for_good(self, node):
        self.assertEqual(node.wait(), 1)
        self.assertIn("has founded another beside it", node.log_text())
        code, log = node.start_refused()
        self.assertEqual(code, 1)
        self.assertNotIn("opened the data directory", log)

    def test_it_serves_nothing_if_the_others_run(self):
        with open("/run/hosts", "a") as hosts:
            hosts.write("127.0.0.1 first.test\n")
        first, others = self.grown("first.test")
        wipe(first)
        first.start()
        results = set()
        wait_for(lambda: results.add(first.cluster.healthy(first)) or first.process.poll(), "the exit")
        self.assertEqual(results, {False})
        self.assert_stops_for_good(first)
        self.assertEqual(run(others[0], "get", "k"), "k\nv\n")

    def test_it_stops_when_another_starts_later_until_the_operator_decides(self):
        first, others = self.grown()
        for node in others:
            node.kill()
        wipe(first)
        first.start()
        run(first, "put", "k", "new")
        first.kill()
        first.start()
        wait_until_ready(first)
        others[0].start()
        self.assert_stops_for_good(first)
        first.extra.append("--force-new-cluster")
        first.start()
        wait_for(lambda: "belongs to cluster" in first.log_text(), "a call of the old cluster")
        self.assertEqual(run(first, "get", "k"), "k\nnew\n")

    def test_it_stops_if_a_restore_has_changed_all_ids(self):
        with Cluster(isolated.CAIRND, 1) as cluster:
            [first] = cluster.nodes
            run(first, "snapshot", "save", self.directory / "backup")
            wipe(first)
            run(first, "snapshot", "restore", self.directory / "backup", f"--data-dir={first.data}", "--name=n1",
                f"--initial-cluster={cluster.founders}", f"--initial-advertise-peer-urls={first.peer_url}")
            first.start()
            wait_until_ready(first)
            add_member(first, "n2")
            wipe(first)
            first.start()
            self.assert_stops_for_good(first)

    def test_another_cluster_with_a_dead_member_at_its_address_does_not_stop_it(self):
        first, _ = self.grown()
        wipe(first)
        first.extra.append("--initial-cluster-token=other")
        first.start()
        wait_for(lambda: "belongs to cluster" in first.log_text(), "a call of the other cluster")
        run(first, "put", "k", "new")

    def test_a_stray_old_member_does_not_stop_a_cluster_that_has_grown_again(self):
        first, (old, other) = self.grown()
        for node in (old, other):
            node.kill()
        wipe(first)
        first.start()
        wait_until_ready(first)
        add_member(first, "n4")
        old.start()
        wait_for(lambda: "split history" in first.log_text(), "a call of the old cluster")
        run(first, "put", "k", "new")

    def test_a_member_that_is_added_just_before_a_crash_is_no_stranger(self):
        with Cluster(isolated.CAIRND, 1) as cluster:
            [first] = cluster.nodes
            add_member(first, "n2")
            first.kill()
            first.start()
            run(first, "put", "k", "v")

    def test_a_self_managed_one_that_started_first_joins_the_others(self):
        with managed(1) as cluster:
            [first] = cluster.nodes
            for name in ("n2", "n3"):
                node = cluster.new_node(name)
                node.join(f"{cluster.founders},{name}={node.peer_url}")
            resize(first, "3")
            run(first, "put", "k", "v")
            for node in cluster.nodes:
                node.signal(signal.SIGKILL)
            for node in cluster.nodes:
                node.wait()
            shutil.rmtree(first.data)
            first.start()
            wait_until_ready(first)
            for node in cluster.nodes[1:]:
                node.start()
            wait_for(lambda: "joined the cluster as a learner" in first.log_text(), first.log_text, 60)
            wait_until_ready(first)
            self.assertEqual(run(first, "get", "k"), "k\nv\n")


if __name__ == "__main__":
    isolated.main()
