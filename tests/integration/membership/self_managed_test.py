"""Members with --self-managed replace themselves and keep the declared size, and wait where a person must decide."""
# ctest: TIER ci SECONDS 160

import shutil
import signal
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, http_get, wait_for
from harness.programs import run_program
from harness.self_managed import (findings, is_recorded_voter, managed, member_id, resize, run, wait_for_reason, wait_until_ready,
                                  wipe)

THREE = ["n1", "n2", "n3"]


def fill(cluster):
    resize(cluster.nodes[0])
    run(cluster.nodes[0], "put", "k", "v")
    return cluster.nodes


class SelfManagedTest(unittest.TestCase):
    def assert_returns(self, node, old):
        wait_for(lambda: member_id(node) not in (None, old), f"{node.name} to get a new ID", 60)
        wait_until_ready(node)
        self.assertEqual(resize(node), THREE)
        self.assertNotIn(old.lstrip("0"), run(node, "member", "list"))
        self.assertEqual(run(node, "get", "k", "--consistency=s"), "k\nv\n")

    def test_each_member_replaces_itself_and_the_first_volume_comes_back_among_unknown_members(self):
        with managed() as cluster:
            first = fill(cluster)[0]
            founder = member_id(first)
            for node in cluster.nodes:
                old = member_id(node)
                node.kill()
                node.data.rename(f"{node.data}.old")
                node.start()
                self.assert_returns(node, old)
            wipe(first)
            shutil.move(f"{first.data}.old", first.data)
            first.start()
            self.assert_returns(first, founder)
            self.assertIn(founder, (first.data / "former-member/identity").read_text())
            listed = run_program("etcdctl", "--endpoints", first.client, "member", "list").stdout
            self.assertEqual(listed.count(", started, "), 3)

    def test_damage_that_cannot_be_repaired_is_kept_aside(self):
        def lose_vote(data):
            for file in (data / "log").iterdir():
                if file.name not in ("identity", "LOCK"):
                    file.write_bytes(b"x" * 8192)

        with managed() as cluster:
            node = fill(cluster)[2]
            (node.data / "own.crt").touch()
            for damage in (lambda data: (data / "identity").write_text("damaged"), lambda data: (data / "peers").write_text("x"),
                           lambda data: shutil.rmtree(data / "log"), lose_vote):
                old = member_id(node)
                wait_for(lambda: is_recorded_voter(node), "the promotion to be recorded")  # A learner's files go elsewhere.
                node.kill()
                (node.data / "store" / old).touch()
                damage(node.data)
                node.start()
                self.assert_returns(node, old)
                self.assertTrue((node.data / "former-member/store" / old).exists())
            self.assertTrue((node.data / "own.crt").exists())

    def test_either_volume_may_be_lost_but_the_log_of_another_member_is_not_touched(self):
        cluster = managed()
        for node in cluster.nodes:
            node.extra = [f"--wal-dir={node.data}.wal"]
        with cluster:
            node = fill(cluster)[2]
            for lost in (node.data, f"{node.data}.wal"):
                old = member_id(node)
                node.kill()
                shutil.rmtree(lost)
                node.start()
                self.assert_returns(node, old)
            node.kill()
            other = cluster.new_node("n4")
            other.extra = node.extra
            other.start()
            wait_for_reason(other, "hold files of member")

    def test_a_member_converted_from_etcd_does_not_return_to_its_old_files(self):
        cluster = Cluster("etcd")
        for node in cluster.nodes:
            node.extra = [f"--wal-dir={node.data}.wal"]
        with cluster:
            run(cluster.nodes[0], "put", "k", "etcd")
            for node in cluster.nodes:
                node.signal(signal.SIGTERM)
            cluster.binary, cluster.extra = cairnd_from_environment(), ["--self-managed"]
            for node in cluster.nodes:
                node.wait()
            for node in cluster.nodes:
                node.start()
            first, _, node = fill(cluster)
            wait_until_ready(node)
            old = member_id(node)
            run(first, "member", "remove", old)
            wait_for_reason(node, "an operator has removed it")
            run(first, "member", "add", node.name, "--peer-urls", node.peer_url)
            self.assert_returns(node, old)
            self.assertTrue((node.data / "former-member/member/snap/db").exists())
            new = member_id(node)
            node.kill()
            node.start()
            wait_until_ready(node)
            self.assertEqual(member_id(node), new)

    def test_a_member_on_an_older_copy_joins_again(self):
        with managed(extra=["--election-timeout=2000"]) as cluster:
            fill(cluster)
            node = next(each for each in cluster.nodes if each is not cluster.leader())
            old = member_id(node)
            node.kill()
            shutil.copytree(node.data, f"{node.data}.old", ignore=shutil.ignore_patterns("reserve"))
            node.start()
            wait_until_ready(node)
            for _ in range(5):
                run(node, "put", "k", "v")
            wipe(node)
            shutil.move(f"{node.data}.old", node.data)
            node.start()
            run(cluster.leader(), "put", "k", "v")
            self.assert_returns(node, old)

    def test_the_cluster_follows_its_declared_size_and_survives_a_stop(self):
        with managed(1) as cluster:
            (first,) = fill(cluster)
            for name in ("n10", "n2", "n3", "n9"):
                cluster.new_node(name).start()
            for node in cluster.nodes[1:]:
                wait_for_reason(node, "declared size of 1")
            last = cluster.nodes[1]
            self.assertEqual((http_get(last.client, "/livez")[0], last.metric("cairn_membership_waiting")), (200, 1))
            self.assertEqual(resize(first, "5"), [*THREE, "n9", "n10"])
            wait_until_ready(last)
            run(cluster.leader(), "move-leader", "n10")
            self.assertEqual(resize(last, "4"), [*THREE, "n9"])
            self.assertEqual(resize(first, "1"), ["n1"])
            for node in cluster.nodes:
                node.signal(signal.SIGTERM)
                self.assertEqual(node.wait(), 0)
            kept = [node for node in cluster.nodes if node.name in THREE]
            for node in kept:
                node.start()
            self.assertEqual(resize(first, "3"), THREE)

            # Its flags list no other member.
            old = member_id(first)
            wipe(first)
            first.start()
            self.assert_returns(first, old)

    def test_a_sole_founder_that_has_left_does_not_found_again(self):
        with managed(1) as cluster:
            (founder,) = fill(cluster)
            other = cluster.new_node("n0")
            other.start()
            resize(founder, "2")
            self.assertEqual(resize(other, "1"), ["n0"])
            wipe(founder)
            founder.start()
            wait_for_reason(founder, "declared size of 1")
            other.kill()
            founder.kill()
            founder.start()
            wait_for_reason(founder, "may have the cluster's data")

    def test_no_member_leaves_while_one_that_stays_is_down(self):
        with managed(extra=["--election-timeout=2000"]) as cluster:  # So n1 still counts as active at the resize.
            first, second, _ = fill(cluster)
            run(cluster.leader(), "move-leader", "n2")
            for _ in range(30):  # In a short log, one missing entry already counts as lag.
                run(first, "put", "k", "v")
            first.kill()
            self.assertIn("is not reached", run(second, "cluster", "resize", "1", "--timeout=5s", code=1))
            wait_for(lambda: "n1, which stays" in findings(second).get("size-differs", {}).get("evidence", ""), "the cause")
            run(second, "put", "k", "w")
            first.start()
            self.assertEqual(resize(first), ["n1"])
            self.assertEqual(run(first, "get", "k"), "k\nw\n")

    def test_an_empty_majority_waits_until_a_person_chooses_the_survivor(self):
        with managed() as cluster:
            survivor, *lost = fill(cluster)
            survivor.kill()
            for node in lost:
                wipe(node)
            for node in lost:
                node.start()
            wait_for(lambda: any("warn" in line.lower() and "may have the cluster's data" in line
                                 for line in lost[1].log_text().splitlines()), "a warning, which comes after the time to found")
            survivor.start()
            wait_for_reason(lost[0], "Recover from lost quorum")
            wait_for(lambda: "Too many voters" in findings(survivor).get("no-quorum", {}).get("advice", ""), "doctor's advice")
            self.assertEqual([member_id(node) for node in lost], [None, None])
            survivor.kill()
            survivor.extra = ["--force-new-cluster"]
            survivor.start()
            self.assertEqual(resize(survivor), THREE)
            wait_until_ready(lost[0])
            self.assertEqual(run(lost[0], "get", "k"), "k\nv\n")

    def test_a_namesake_waits_until_the_member_has_stopped(self):
        with managed() as cluster:
            first, _, third = fill(cluster)
            twin = cluster.new_node("twin")
            twin.name, twin.joins = "n3", f"n1={first.peer_url}"
            twin.start()
            wait_for_reason(twin, "may still be running")
            third.kill()
            self.assert_returns(twin, member_id(third))
            third.start()
            wait_for_reason(third, "has taken its place")
            self.assertFalse((third.data / "former-member").exists())

    def test_a_running_cluster_opts_in_and_manual_additions_still_work(self):
        with Cluster(cairnd_from_environment()) as cluster:
            first = cluster.nodes[0]
            self.assertIn("needs --self-managed", run(first, "cluster", "resize", "5", code=1))
            cluster.extra = ["--self-managed"]
            for node in cluster.nodes:
                node.kill()
                node.start()
                wait_until_ready(node)
                if node is first:
                    self.assertIn("not all members", run(first, "cluster", "resize", "5", "--timeout=1s", code=1))
                    wait_for(lambda: "self-management-off" in findings(first), "doctor to see the mix")
            self.assertEqual(resize(first), THREE)
            added = cluster.new_node("n4")
            printed = run(first, "member", "add", "n4", "--peer-urls", added.peer_url)
            added.start()
            self.assertEqual(resize(first), [*THREE, "n4"])
            self.assertIn(member_id(added).lstrip("0"), printed)


if __name__ == "__main__":
    suite.main()
