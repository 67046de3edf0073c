"""The cache, the counter and the scheduler of docs/applications/client.md, while members are killed, paused and cut off."""
# ctest: TIER ci SECONDS 30 OPTIMIZED

import json
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

from client.package_test import BUILD, blocks
from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import ctl
from harness.programs import run, running
from harness.slow_link import SlowLink

HEAD = """#include <iostream>
#include <thread>
#include "kv/client/client.h"
#include "raft/base/status.h"
using namespace std::chrono_literals;
using namespace cairn::kv::client;
"""
MAIN = """
int main(int, char** argv) {
  Client cluster(*ParseEndpoints(argv[1]));
  for (const std::string role = argv[2];; std::this_thread::sleep_for(20ms)) {
    const absl::Status status =
        role == "cache" ? FollowMode(cluster) : role == "counter" ? Increment(cluster) : Schedule(cluster, role);
    std::cout << (status.ok() ? "ok" : OutcomeOf(status) == Outcome::kUnknown ? "unknown" : "failed") << std::endl;
  }
}
"""


class ClientPageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        app = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="cairn-page-")))
        run("cmake", "--install", BUILD, "--prefix", app / "installed", "--component", "client")
        (app / "app.cc").write_text(HEAD + "".join(blocks("cpp")[1:]) + MAIN, encoding="utf-8")
        (app / "CMakeLists.txt").write_text(blocks("cmake")[0], encoding="utf-8")
        run("cmake", "-G", "Ninja", "-S", app, "-B", app / "build", f"-DCMAKE_PREFIX_PATH={app / 'installed'}")
        run("cmake", "--build", app / "build")
        cls.app = app / "build" / "app"

    def setUp(self):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment()))
        self.links = [self.enterContext(SlowLink(node.client, 1e9)) for node in self.cluster.nodes]
        self.processes = {}

    def start(self, name, role):
        with open(self.cluster.directory / name, "wb") as output:
            endpoints = ",".join(link.address for link in self.links)
            self.processes[name] = self.enterContext(running(self.app, endpoints, role, stdout=output, stderr=subprocess.DEVNULL))

    def lines(self, name):
        return (self.cluster.directory / name).read_text().split("\n")[:-1]

    def at(self, nodes, *arguments):
        return ctl(",".join(node.client for node in nodes), "--command-timeout=30s", *arguments).decode().strip()

    def assert_mode_arrives(self, nodes, mode):
        self.at(nodes, "put", "config/mode", mode)
        wait_for(lambda: self.lines("cache")[-1:] == [f"mode: {mode}"], lambda: f"{mode} in {self.lines('cache')[-3:]}")

    def assert_all_work(self, nodes, step):
        self.assert_mode_arrives(nodes, step)
        for name in ("counter1", "counter2"):
            before = self.lines(name).count("ok")
            wait_for(lambda n=name, b=before: self.lines(n).count("ok") > b, f"{name} after {step}")
        self.at(nodes, "del", "last-run")
        wait_for(lambda: self.at(nodes, "get", "last-run"), f"a scheduled run after {step}")

    def test_they_are_no_longer_than_with_the_go_client(self):
        for code, limit in zip(blocks("cpp")[1:], (24, 8, 17), strict=True):
            self.assertLessEqual(code.count("\n"), limit, code)

    def test_they_work_through_faults(self):
        nodes = self.cluster.nodes
        for name, role in (("cache", "cache"), ("counter1", "counter"), ("counter2", "counter"), ("a", "a"), ("b", "b")):
            self.start(name, role)
        self.assert_all_work(nodes, "start")

        nodes[0].kill()  # The clients begin at the first endpoint, and move on in order.
        self.assert_all_work(nodes[1:], "kill")
        nodes[0].start()
        self.cluster.wait_ready()

        nodes[1].signal(signal.SIGSTOP)
        self.assert_all_work([nodes[0], nodes[2]], "pause")
        nodes[2].signal(signal.SIGSTOP)  # The clients still reach the first member, which has no peer.
        wait_for(lambda: self.lines("cache")[-1] == "the cache is stale", "the cache to admit its age")
        wait_for(lambda: self.lines("a") and self.lines("b"), "both schedulers to give up their sessions")
        for node in nodes[1:]:
            node.signal(signal.SIGCONT)
        self.cluster.wait_ready()
        self.assert_all_work(nodes, "quorum")

        for cut in (self.links[:2], self.links[2:]):
            for link in self.links:
                link.cut = link in cut
            self.assert_all_work(nodes, f"cut-{len(cut)}")

        for process in self.processes.values():
            process.kill()
            process.wait()
        results = self.lines("counter1") + self.lines("counter2")
        surplus = int(self.at(nodes, "get", "visits", "--print-value-only")) - results.count("ok")
        self.assertIn(surplus, range(results.count("unknown") + 3))  # Each was killed with one increment in flight.
        changes = map(json.loads, self.at(nodes, "history", "last-run", "-w", "jsonl").split("\n"))
        tokens = [int(change["value"].split()[1]) for change in changes if change.get("value")]
        self.assertEqual(tokens, sorted(tokens))
        self.assertGreater(len(set(tokens)), 1, "the outage has ended the first leader's session")

    def test_the_cache_lists_again_after_a_compaction_on_an_older_copy_and_on_a_new_cluster(self):
        nodes = self.cluster.nodes
        self.start("cache", "cache")
        self.assert_mode_arrives(nodes, "first")
        for puts, mode in ((2, "compacted"), (12, "copy"), (24, "new")):
            self.processes["cache"].send_signal(signal.SIGSTOP)
            # It reads this event only after the restart, which must not pass for a sign of life from that time.
            self.at(nodes, "put", "config/mode", "unread")
            self.cluster.wait_ready()
            for node in nodes:
                node.kill()
            for node in nodes:
                if mode == "compacted":
                    shutil.copytree(node.data, node.data.with_suffix(".copy"), symlinks=True)
                else:
                    node.data = node.data.with_suffix(f".{mode}")
                node.start()
            self.cluster.wait_ready()
            self.at(nodes, "put", "config/mode", mode)
            # The store gets past the cache's revision, so that revisions alone do not tell it from the last one.
            for _ in range(puts):
                written = json.loads(self.at(nodes, "put", "other", "v", "-w", "json"))
            if mode == "compacted":
                self.at(nodes, "compaction", written["header"]["revision"])
            self.processes["cache"].send_signal(signal.SIGCONT)
            wait_for(lambda m=mode: self.lines("cache")[-1] == f"mode: {m}", lambda: self.lines("cache")[-3:])


if __name__ == "__main__":
    suite.main()
