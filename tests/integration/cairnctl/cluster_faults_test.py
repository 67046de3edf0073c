"""`cairnctl cluster run`, and the faults by hand, as an ordinary user and from a directory of that user's."""
# ctest: TIER ci SECONDS 60

import concurrent.futures
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

from harness import suite
from harness.cluster import cairnd_from_environment, wait_for
from harness.programs import run_program

AS_USER = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] if os.geteuid() == 0 else []


class UserFixture(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # That user may not reach the build.
        cls.bin = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="cairn-bin-")))
        cls.bin.chmod(0o755)
        for program in (os.environ["CAIRNCTL"], cairnd_from_environment()):
            shutil.copy(program, cls.bin)

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-user-")))
        self.temporary = self.home / "tmp"
        self.temporary.mkdir()
        for directory in (self.home, self.temporary):
            directory.chmod(0o777)
        self.environment = {"HOME": str(self.home), "TMPDIR": str(self.temporary), "PATH": f"{self.bin}:/usr/bin:/bin"}

    def ctl(self, *arguments, code=0):
        result = run_program(*AS_USER, "cairnctl", *arguments, code=code, env=self.environment, cwd=self.home, timeout=200)
        return result.stdout + (result.stderr if code else "")

    def start(self, *arguments, **options):
        return self.enterContext(subprocess.Popen([*AS_USER, "cairnctl", *map(str, arguments)], env=self.environment,
                                                  cwd=self.home, stdout=subprocess.PIPE, text=True, **options))

    def processes(self):
        """All that this test has started, by their working directory."""
        found = []
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            try:
                if (process / "cwd").readlink() == self.home:
                    found.append((int(process.name), (process / "comm").read_text().strip()))
            except OSError:
                pass  # It has ended.
        return found

    def leftovers(self):
        return self.processes() + list(self.temporary.iterdir())


class RunTest(UserFixture):
    def test_the_command_gets_the_cluster_and_its_own_settings_and_gives_the_exit_code(self):
        self.ctl("context", "add", "production", "--endpoints", "127.0.0.1:1")
        self.ctl("context", "use", "production")
        self.environment |= {"ETCDCTL_USER": "other:secret", "ETCD_DATA_DIR": "mine"}
        script = "cairnctl put k v && etcdctl get k && echo $ETCD_DATA_DIR && " \
                 "cairnctl member list | grep -c started; sleep 100 & exit 7"
        for flags in ([], ["--secure"], ["--faults"]):
            self.assertEqual(self.ctl("cluster", "run", *flags, "--", "sh", "-c", script, code=7), "OK\nk\nv\nmine\n3\n")
            self.assertEqual(self.leftovers(), [])

    def test_the_command_can_keep_contexts_and_restart_the_cluster_without_its_faults(self):
        script = "cairnctl context add mine --endpoints 127.0.0.1:1; for verb in 'isolate 1' 'kill 1' down up; " \
                 "do cairnctl cluster $verb; done; echo status; cairnctl cluster status"
        self.assertNotIn("isolated", self.ctl("cluster", "run", "--faults", "--", "sh", "-ec", script).split("\nstatus\n")[1])
        self.assertEqual((self.leftovers(), list(self.home.iterdir())), ([], [self.temporary]))

    def test_bad_commands_and_snapshots_leave_nothing(self):
        self.assertIn("takes a command", self.ctl("cluster", "run", code=128))
        self.assertIn("not found", self.ctl("cluster", "run", "--", "no-such-program", code=127))
        self.assertIn("missing.db", self.ctl("cluster", "run", "--snapshot", "missing.db", "--", "true", code=1))
        self.assertEqual(self.leftovers(), [])

    def test_a_signal_reaches_the_command_while_its_cluster_still_serves(self):
        signal.signal(signal.SIGINT, signal.default_int_handler)  # A shell cannot trap a signal that it finds ignored.
        script = "trap 'cairnctl put last words; exit 3' TERM INT; echo ready; sleep 100 & wait"
        for send in (lambda pid: os.kill(pid, signal.SIGINT), lambda pid: os.killpg(pid, signal.SIGTERM)):
            run = self.start("cluster", "run", "--", "sh", "-c", script, start_new_session=True)
            self.assertEqual(run.stdout.readline(), "ready\n")
            send(run.pid)
            self.assertEqual((run.stdout.read(), run.wait(60)), ("OK\n", 3))
            self.assertEqual(self.leftovers(), [])

    def test_sigkill_at_any_moment_leaves_nothing(self):
        script = "cairnctl cluster slow 1 --disk 1h; cairnctl cluster pause 2; setsid sleep 100 & sleep 100"
        moments = random.Random(110)
        for trial in range(24):
            run = self.start("cluster", "run", "--faults", "--", "sh", "-c", script, start_new_session=True)
            time.sleep(moments.uniform(0, 1) ** 3)
            (os.killpg if trial % 2 else os.kill)(run.pid, signal.SIGKILL)
            wait_for(lambda: not self.leftovers(), lambda: f"the end of {self.leftovers()}")

    def test_a_later_run_deletes_the_files_of_a_killed_supervisor_and_spares_a_running_cluster(self):
        runs = [self.start("cluster", "run", "--nodes=1", "--", "sh", "-c", "echo $CAIRNCTL_CLUSTER_DIR; exec cat",
                           stdin=subprocess.PIPE) for _ in range(2)]
        killed, running = (pathlib.Path(run.stdout.readline().strip()) for run in runs)
        node = int((killed / "node1/pid").read_text())
        os.kill(int(re.search(r"PPid:\s+(\d+)", pathlib.Path(f"/proc/{node}/status").read_text())[1]), signal.SIGKILL)
        wait_for(lambda: (node, "cairnd") not in self.processes(), "the node to die with its supervisor")
        saved = shutil.copytree(killed, killed.with_suffix(".saved"))
        if AS_USER:
            run_program("chown", "-R", "65534", saved)
        for directory in (killed, running, saved):
            os.utime(directory, (0, 0))
        self.ctl("cluster", "run", "--nodes=1", "--", "true")
        self.assertEqual(set(self.temporary.iterdir()), {running, saved})

    def test_twenty_run_side_by_side_with_a_store_each(self):
        script = 'cairnctl put "$0" v >/dev/null; touch "up$0"; until [ "$(ls up* | wc -l)" = 20 ]; do sleep 0.5; done; ' \
                 'cairnctl get "" --prefix --keys-only'
        self.environment["CAIRNCTL_COMMAND_TIMEOUT"] = "60s"
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            keys = list(pool.map(lambda n: self.ctl("cluster", "run", "--", "sh", "-c", script, n).split(), range(20)))
        self.assertEqual(keys, [[str(n)] for n in range(20)])
        self.assertEqual(self.leftovers(), [])


class FaultsTest(UserFixture):
    def up(self, *flags):
        self.addCleanup(self.ctl, "cluster", "down")
        self.ctl("cluster", "up", "--port=0", *flags)
        self.endpoints = re.search(r"ENDPOINTS=(\S+)", self.ctl("cluster", "env"))[1].split(",")

    def at(self, node, *arguments, code=0):
        return self.ctl("--endpoints", self.endpoints[node - 1], *arguments, code=code)

    def fault(self, *arguments):
        return int(self.ctl("cluster", *arguments).split()[1])

    def leads(self, node):
        status, = json.loads(self.at(node, "endpoint", "status", "-w", "json"))
        return status["Status"].get("leader") == status["Status"]["header"]["member_id"]

    def test_an_isolated_leader_neither_commits_nor_serves_a_linearizable_read(self):
        # It goes on leading for this long, so the first requests meet a leader that does not know yet.
        self.environment["ETCD_ELECTION_TIMEOUT"] = "2000"
        self.up("--faults")
        self.at(1, "put", "k", "old")
        leader, = filter(self.leads, (1, 2, 3))
        self.assertEqual(self.fault("isolate", "leader"), leader)
        self.at(leader, "put", "lost", "v", "--command-timeout=500ms", code=1)
        self.at(leader, "get", "k", "--command-timeout=500ms", code=1)
        other = self.fault("slow", "leader", "--link=0ms")
        self.assertNotEqual(other, leader)
        self.at(other, "put", "k", "new")
        self.at(leader, "get", "k", "--command-timeout=2s", code=1)
        self.assertEqual(self.at(leader, "get", "", "--prefix", "--consistency=s"), "k\nold\n")
        self.assertRegex(self.ctl("cluster", "status"), rf"node {leader}: running, pid \d+, isolated\n")
        self.ctl("cluster", "heal")
        self.assertEqual(self.at(leader, "get", "k"), "k\nnew\n")
        self.assertNotIn("isolated", self.ctl("cluster", "status"))

    def test_isolation_outlasts_a_restart(self):
        self.up("--faults")
        follower = self.fault("isolate", "follower")
        self.assertFalse(self.leads(follower))
        self.ctl("cluster", "restart", follower)
        self.assertIn("already running", self.ctl("cluster", "up"))
        self.at(follower, "get", "k", "--command-timeout=2s", code=1)
        self.ctl("cluster", "heal", follower)
        self.at(follower, "get", "k")

    def test_a_slow_link_and_a_slow_disk_delay_a_write(self):
        self.up("--faults")
        for flag, least in (("--link=100ms", 0.2), ("--disk=200ms", 0.2)):
            # With two slow nodes, every quorum has one.
            for node in (1, 2):
                self.ctl("cluster", "slow", node, flag)
            start = time.monotonic()
            self.at(3, "put", "k", "v", "--command-timeout=60s")
            self.assertGreaterEqual(time.monotonic() - start, least)
            self.assertRegex(self.ctl("cluster", "status"), r"node 2: running, pid \d+, (links 100|syncs 200) ms slower")
            self.ctl("cluster", "heal")
        self.assertIn("give --link, --disk or both", self.ctl("cluster", "slow", 1, code=128))

    def test_kill_and_pause_need_no_flag_and_heal_ends_both(self):
        self.up()
        self.assertIn("started with --faults", self.ctl("cluster", "isolate", 1, code=1))
        killed, paused = self.fault("kill", "leader"), self.fault("pause", "leader")
        status = self.ctl("cluster", "status", code=1)
        self.assertIn(f"node {killed}: stopped", status)
        self.assertRegex(status, rf"node {paused}: running, pid \d+, paused")
        self.assertIn("only 1 of 3 nodes", self.ctl("cluster", "kill", "leader", code=1))
        self.ctl("cluster", "heal")
        for node in (1, 2, 3):
            self.at(node, "get", "k")

    def test_heal_starts_a_node_that_has_stopped_in_order(self):
        self.up()
        node = next(each for each in self.processes() if each[1] == "cairnd")
        os.kill(node[0], signal.SIGTERM)
        status = [*AS_USER, "cairnctl", "cluster", "status"]
        wait_for(lambda: "stopped" in run_program(*status, code=None, env=self.environment).stdout, "the node to stop")
        self.ctl("cluster", "heal")
        self.assertEqual(self.ctl("cluster", "status").count("running"), 3)

    def test_env_points_etcdctl_and_the_verbs_at_its_cluster(self):
        self.up("--nodes=1")
        self.addCleanup(self.ctl, "cluster", "down", "--dir=copy")
        self.ctl("cluster", "up", "--nodes=1", "--dir=copy", "--port=0")
        script = 'eval "$(cairnctl cluster env --dir copy)"; cairnctl put who copy; etcdctl get who; cairnctl cluster kill 1'
        self.assertIn("who\ncopy\n", run_program(*AS_USER, "sh", "-ec", script, env=self.environment, cwd=self.home).stdout)
        self.ctl("cluster", "status")

    def test_down_ends_a_cluster_with_faults_and_all_of_its_processes(self):
        self.up("--faults")
        self.ctl("cluster", "slow", 1, "--disk=1h")
        self.ctl("cluster", "pause", 2)
        self.assertNotIn("killing it", self.ctl("cluster", "down"))
        self.assertEqual(self.processes(), [])

    def test_the_supervisor_ends_with_nodes_that_were_stopped_by_hand(self):
        self.up()
        for pid, name in self.processes():
            if name == "cairnd":
                os.kill(pid, signal.SIGTERM)
        wait_for(lambda: not self.processes(), lambda: f"the end of {self.processes()}")

    def test_sigkill_of_a_command_at_any_moment_leaves_a_cluster_that_heals(self):
        self.addCleanup(self.ctl, "cluster", "down")
        moments = random.Random(110)
        commands = (["up", "--port=0", "--faults"], ["isolate", 1], ["pause", 2], ["slow", 3, "--disk=50ms"], ["kill", 1],
                    ["heal"], ["restart", 2], ["down"])
        for command in commands * 2:
            interrupted = self.start("cluster", *command, stderr=subprocess.DEVNULL)
            time.sleep(moments.uniform(0, 0.6) ** 3 + 0.005)
            interrupted.kill()
            interrupted.wait()
            if command == ["down"]:
                self.ctl("cluster", "down")  # Some nodes may be on their way out.
            elif command[0] == "restart":
                self.ctl("cluster", *command)
            self.ctl("cluster", "up", "--port=0", "--faults")
            self.ctl("cluster", "heal")
            self.assertEqual(sorted(name for _, name in self.processes()), ["cairn-cluster", "cairnd", "cairnd", "cairnd"])


if __name__ == "__main__":
    suite.main()
