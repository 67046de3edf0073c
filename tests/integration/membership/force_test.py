"""--force-new-cluster acts once, needs data, and raises the revision."""
# ctest: TIER ci SECONDS 40

import json
import shutil
import unittest

from feature.recovery.archive_test import ArchiveCase, read_all
from harness import suite
from harness.client import wait_for_equal_hashes
from harness.cluster import Cluster, cairnd_from_environment
from harness.programs import run_program
from harness.self_managed import managed, member_id, resize, run, wait_until_ready, wipe

FORCE = "--force-new-cluster"
AMOUNT = 10 ** 12
BUMP = f"--force-new-cluster-bump-amount={AMOUNT}"

# Kills the process before its Nth rename. Every durable step of the recovery ends with one, or precedes one.
KILL_AT_RENAME = """
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <dlfcn.h>
static std::atomic<int> count;
static void Count() {
  if (++count == std::atoi(std::getenv("KILL_AT"))) std::raise(SIGKILL);
}
extern "C" int rename(const char* from, const char* to) {
  Count();
  return reinterpret_cast<decltype(&rename)>(dlsym(RTLD_NEXT, "rename"))(from, to);
}
extern "C" int renameat(int a, const char* from, int b, const char* to) {
  Count();
  return reinterpret_cast<decltype(&renameat)>(dlsym(RTLD_NEXT, "renameat"))(a, from, b, to);
}
"""


def restart(node, *flags):
    if node.process:
        node.kill()
    node.extra = list(flags)
    node.start()


def header(node):
    node.cluster.wait_ready([node])
    return json.loads(run(node, "get", "k", "-w", "json"))["header"]


def add_member(node, name):
    new = node.cluster.new_node(name)
    run(node, "member", "add", name, "--peer-urls", new.peer_url)
    new.join(f"{node.name}={node.peer_url},{name}={new.peer_url}")
    node.cluster.wait_ready([new])
    return new


class ForceOnceTest(unittest.TestCase):
    def test_a_flag_that_is_left_on_keeps_the_members_that_joined_and_lets_this_one_rejoin(self):
        with managed() as cluster:
            survivor, *lost = cluster.nodes
            resize(survivor)
            run(survivor, "put", "k", "v")
            for node in lost:
                wipe(node)
            for node in cluster.nodes:
                restart(node, FORCE)
            cluster.wait_ready()
            resize(survivor)
            forced = header(survivor)["cluster_id"]
            for node in cluster.nodes:  # Only the first has forced anything.
                restart(node, FORCE)
                self.assertEqual(header(node)["cluster_id"], forced)
                self.assertIn(str(node.data / "forced"), node.log_text())

            survivor.kill()
            shutil.rmtree(survivor.data / "store")
            survivor.start()
            wait_until_ready(survivor)
            self.assertIn("repaired this member", survivor.log_text())
            before = member_id(survivor)
            survivor.kill()
            shutil.rmtree(survivor.data / "log")
            survivor.start()
            wait_until_ready(survivor)
            self.assertNotEqual(member_id(survivor), before)
            restart(survivor, FORCE)
            self.assertEqual(header(survivor)["cluster_id"], forced)
            self.assertEqual(run(survivor, "get", "k"), "k\nv\n")

    def test_it_acts_again_after_a_start_without_it_or_without_the_file(self):
        with Cluster(cairnd_from_environment(), nodes=1, extra=[BUMP]) as cluster:
            [node] = cluster.nodes
            self.assertEqual(header(node)["revision"], 1)
            restart(node, FORCE)
            self.assertEqual(header(node)["revision"], AMOUNT + 1)
            run(node, "put", "k", "v")
            restart(node, FORCE)
            self.assertEqual(header(node)["revision"], AMOUNT + 2)
            (node.data / "forced").unlink()
            restart(node, FORCE)
            self.assertEqual(header(node)["revision"], 2 * AMOUNT + 2)
            restart(node)
            cluster.wait_ready()
            restart(node, FORCE)
            self.assertEqual(header(node)["revision"], 3 * AMOUNT + 2)
            self.assertEqual(run(node, "get", "k"), "k\nv\n")

    def test_a_start_that_fails_on_the_lock_leaves_the_file(self):
        with Cluster(cairnd_from_environment(), nodes=1) as cluster:
            [node] = cluster.nodes
            restart(node, FORCE)
            self.assertEqual(header(node)["revision"], 1, "a member that was alone keeps its revision")
            second = cluster.new_node("second")
            cluster.extra, second.data = [], node.data
            self.assertIn("in use by another cairnd", second.start_refused()[1])
            self.assertTrue((node.data / "forced").exists())

    def test_it_founds_no_empty_cluster(self):
        cluster = Cluster(cairnd_from_environment(), nodes=1)
        self.addCleanup(cluster.close)
        [node] = cluster.nodes
        for node.extra in ([FORCE], [FORCE, "--self-managed"]):
            self.assertIn("needs a member's data", node.start_refused()[1])
            self.assertFalse((node.data / "identity").exists())


class BumpTest(ArchiveCase):
    def test_a_survivor_reuses_no_revision_unless_the_operator_says_so(self):
        for flags, revision in (([], AMOUNT + 2), (["--force-new-cluster-bump-amount=0"], 2)):
            with Cluster(cairnd_from_environment(), nodes=2) as cluster:
                node, lost = cluster.nodes
                run(node, "put", "k", "v")
                lost.kill()
                restart(node, FORCE, *flags)
                self.assertEqual(header(node)["revision"], revision)

    def test_leases_new_members_and_the_archive_follow_the_bump(self):
        cluster = self.start(self.members(2))
        node, lost = cluster.nodes
        lease = run(node, "lease", "grant", "600").split()[1]
        run(node, "put", "leased", "v", "--lease", lease)
        for value in ("old", "v"):
            run(node, "put", "k", value)
        self.archived()
        before = read_all(node)
        lost.kill()

        node.kill()
        identity = (node.data / "identity").read_text()
        for amount, error in ((-1, "must be 0 or more"), (2 ** 62, "cannot be raised")):
            node.extra = [FORCE, f"--force-new-cluster-bump-amount={amount}"]
            self.assertIn(error, node.start_refused()[1])
        self.assertEqual((node.data / "identity").read_text(), identity)

        restart(node, FORCE, BUMP)
        self.assertEqual(header(node)["revision"], before.header.revision + AMOUNT)
        self.assertEqual(read_all(node).kvs, before.kvs)
        self.assertIn("compacted", run(node, "get", "k", f"--rev={before.header.revision}", code=1))
        new = add_member(node, "n3")
        run(new, "lease", "revoke", lease)
        wait_for_equal_hashes([node, new])
        run(node, "check", "--cluster")
        after = read_all(new)
        self.assertEqual([kv.key for kv in after.kvs], [b"k"])

        newest, _ = self.archived()
        self.assertIn("All objects are intact", self.at(node, "archive verify"))
        [restored] = self.members(1).nodes
        self.restore(restored, "--archive-history", newest["id"])
        self.start(restored.cluster)
        self.assertEqual(read_all(restored).kvs, after.kvs)
        self.assertGreater(header(restored)["revision"], after.header.revision)

    def test_a_start_that_is_killed_can_be_repeated(self):
        cluster = self.members(2)
        cluster.extra = []
        node, lost = self.start(cluster).nodes
        run(node, "put", "k", "v")
        command = node.process.args[node.process.args.index(cluster.binary):]
        for each in (lost, node):
            each.kill()
        library = cluster.directory / "kill.so"
        run_program("c++", "-shared", "-fPIC", "-o", library, "-xc++", "-", stdin=KILL_AT_RENAME)
        original = node.data.rename(cluster.directory / "original")
        is_recorded, count = False, 0
        while not is_recorded:
            count += 1
            shutil.copytree(original, node.data, ignore=shutil.ignore_patterns("reserve"))
            node.run(["env", f"LD_PRELOAD={library}", "ASAN_OPTIONS=verify_asan_link_order=0", f"KILL_AT={count}", *command,
                      FORCE, BUMP])
            self.assertEqual(node.wait(), -9)
            is_recorded = (node.data / "forced").exists()
            restart(node, FORCE, BUMP)
            # No client has seen the first bump if there are two.
            self.assertIn(header(node)["revision"], (AMOUNT + 2, 2 * AMOUNT + 2))
            self.assertEqual(run(node, "get", "k"), "k\nv\n")
            node.kill()
            shutil.rmtree(node.data)
        self.assertGreater(count, 3)


if __name__ == "__main__":
    suite.main()
