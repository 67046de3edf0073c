"""`cairnctl cluster`, on ports and in a directory of its own. dev_test.py covers --secure and --regions."""
# ctest: TIER ci SECONDS 40

import concurrent.futures
import json
import os
import pathlib
import select
import shutil
import socket
import subprocess
import tempfile
import unittest

from harness import suite
from harness.cluster import cairnd_from_environment, wait_for
from harness.programs import run_program
from manual.dev_test import free_base_port


class ClusterFixture(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn it's-")))
        self.state = self.home / ".local/state/cairn"
        self.port = free_base_port()
        self.program = os.environ["CAIRNCTL"]
        # The login is one for another cluster.
        self.environment = {"HOME": str(self.home), "PATH": str(self.home / "bin"), "CAIRNCTL_USER": "other:secret"}
        self.addCleanup(self.run_verb, "down")

    def run_verb(self, *arguments, code=0):
        result = run_program(self.program, "cluster", *arguments, code=code, env=self.environment, cwd=self.home, timeout=120)
        return result.stdout + (result.stderr if code else "")

    def up(self, *flags, code=0):
        return self.run_verb("up", "--port", self.port, *flags, code=code)

    def client(self, *arguments, code=0):
        result = run_program("/bin/sh", "-ec", self.run_verb("env") + '"$@"', "sh", self.program, *arguments, code=code,
                             env=self.environment, timeout=60)
        return result.stdout + (result.stderr if code else "")


class ClusterCommandTest(ClusterFixture):
    def test_doctor_suggests_commands_for_this_directory(self):
        self.addCleanup(self.run_verb, "down", "--dir", "second")
        self.up("--dir", "second")
        self.run_verb("kill", "2", "--dir", "second")
        report = run_program(self.program, "doctor", "-w", "json", f"--endpoints=127.0.0.1:{self.port}", code=7).stdout
        [command] = [each["command"] for each in json.loads(report)["findings"] if each["check"] == "member-unreachable"]
        run_program("/bin/bash", "-c", command, cwd="/", env=self.environment | {"PATH": os.path.dirname(self.program)})
        self.assertIn("node 2 is already running", self.up("--dir", "second"))
        self.assertFalse(self.state.exists())

    def test_data_and_port_outlive_the_processes(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            self.assertEqual("".join(pool.map(lambda _: self.up(), range(2))).count("already running"), 3)
        self.client("put", "k", "v")
        self.assertEqual(len(json.loads(self.run_verb("status", "-w", "json"))), 3)
        self.run_verb("kill", 2)
        self.assertIn("node 2: stopped ('cairnctl cluster restart 2'", self.run_verb("status", code=1))
        self.assertIn("not running", self.run_verb("kill", 2, code=1))
        self.assertIn("a number from 1 to 3", self.run_verb("restart", 4, code=128))
        self.run_verb("restart", 2)
        self.assertIn("stops it first", self.up("--nodes", 1, code=1))
        self.run_verb("down")
        self.assertEqual(self.run_verb("logs", 2), (self.state / "node2/log").read_text())
        self.assertIn("holds a cluster of 3 nodes", self.up("--nodes", 1, code=1))
        self.assertIn(f"127.0.0.1:{self.port}/ui", self.run_verb("up"))
        self.assertEqual(self.client("get", "k"), "k\nv\n")

    def test_a_cluster_with_a_password_starts_and_shows_its_status(self):
        self.up("--nodes", 1)
        self.client("user", "add", "root:secret")
        self.client("auth", "enable")
        self.run_verb("down")
        self.assertIn("clients need --user", self.up("--nodes", 1))
        self.assertEqual(len(json.loads(self.run_verb("status", "--user", "root:secret", "-w", "json"))), 1)

    def test_each_data_directory_keeps_its_size(self):
        self.up("--nodes", 1, "--data", "first")
        self.run_verb("down")
        self.assertIn(f"stays in {self.home / 'first'}", self.up("--data", ""))
        self.run_verb("down")
        self.assertIn("holds a cluster of 1 nodes", self.up("--data", "first", "--nodes", 3, code=1))

    def test_a_second_up_has_the_flags_of_the_first(self):
        self.up("--nodes", 1, "--data", "first", "--secure", "--faults")
        self.client("put", "k", "v")
        self.assertIn("already running", self.run_verb("up"))
        self.run_verb("down")
        self.assertIn(f"https://127.0.0.1:{self.port}/ui", self.run_verb("up"))
        self.assertEqual(self.client("get", "k"), "k\nv\n")
        self.run_verb("slow", 1, "--disk", "1ms")
        self.run_verb("down")
        self.run_verb("up", "--faults=false")
        self.assertIn("started with --faults", self.run_verb("slow", 1, "--disk", "1ms", code=1))

    def cluster_id(self):
        return json.loads(self.run_verb("status", "-w", "json"))[0]["Status"]["header"]["cluster_id"]

    def test_each_cluster_has_an_id_of_its_own_and_keeps_it(self):
        self.up("--nodes", 1)
        first = self.cluster_id()
        self.run_verb("down")
        self.up("--data", "other")
        self.assertNotEqual(self.cluster_id(), first)
        self.run_verb("down")
        self.up("--data", "")
        self.assertEqual(self.cluster_id(), first)

    def test_port_0_picks_ports_and_keeps_them_with_the_data(self):
        self.run_verb("up", "--port", 0, "--nodes", 5)
        variables = self.run_verb("env")
        self.client("put", "k", "v")
        self.run_verb("down")
        self.run_verb("up", "--port", 0)
        self.assertEqual((self.run_verb("env"), self.client("get", "k")), (variables, "k\nv\n"))

    def test_the_ports_of_a_killed_node_stay_reserved(self):
        self.up("--nodes", 1)
        self.run_verb("kill", 1)
        self.assertIn("in use by another local cluster", self.up("--nodes", 1, "--dir", "second", code=1))
        self.run_verb("heal")
        self.client("put", "k", "v")

    def test_up_starts_from_a_snapshot_and_replaces_no_data(self):
        self.up("--nodes", 1)
        self.client("put", "k", "saved")
        self.client("snapshot", "save", self.home / "saved.db")
        self.client("put", "k", "later")
        self.run_verb("down")
        self.assertIn("which --snapshot would replace", self.up("--snapshot", "saved.db", code=1))
        (self.home / "bad.db").write_bytes((self.home / "saved.db").read_bytes()[:-9])
        self.assertIn("`snapshot restore` exited", self.up("--nodes", 3, "--data", "copy", "--snapshot", "bad.db", code=1))
        # As after a SIGKILL between two nodes. The others must not found an empty cluster.
        (self.home / "copy/node1").mkdir()
        (self.home / "copy/restoring").touch()
        self.assertIn("give --snapshot again", self.up(code=1))
        self.up("--snapshot", "saved.db")
        self.assertEqual(self.client("get", "k"), "k\nsaved\n")
        self.run_verb("down")
        self.up("--nodes", 1, "--data", "")
        self.assertEqual(self.client("get", "k"), "k\nlater\n")

    def test_doctor_rejects_a_peer_port_and_suggests_these_commands(self):
        self.up()
        self.assertIn("is a peer port", self.client("doctor", f"--endpoints=127.0.0.1:{self.port + 1}", code=1))
        self.run_verb("kill", 2)
        self.assertIn("cairnctl cluster restart 2", self.client("doctor", code=7))

    def test_env_quotes_the_paths_of_certificates(self):
        self.up("--nodes", 1, "--secure")
        self.assertIn("Status: true", self.client("auth", "status"))

    def test_a_directory_of_the_shell_launcher_with_a_reused_pid(self):
        unrelated = self.enterContext(subprocess.Popen(["cat"], stdin=subprocess.PIPE))
        (self.state / "node1").mkdir(parents=True)
        for name, value in {"nodes": 1, "data-dir": self.state / "data", "node1/pid": unrelated.pid}.items():
            (self.state / name).write_text(f"{value}\n")
        self.run_verb("down")
        self.assertIsNone(unrelated.poll())
        self.run_verb("restart", 1, "--port", self.port)
        self.assertIn("already running", self.up("--nodes", 1))

    def test_the_settings_of_a_real_member_are_not_inherited(self):
        real = self.home / "real"
        self.environment.update({name: str(real / name) for name in ("ETCD_CONFIG_FILE", "ETCD_WAL_DIR", "ETCD_BACKUP_DIR")})
        self.up("--nodes", 1)
        self.assertFalse(real.exists())
        self.assertIn("unset ETCDCTL_ENDPOINTS ", self.run_verb("env"))

    def test_of_several_clusters_that_start_on_one_port_at_once_only_one_does(self):
        def up(directory):
            self.addCleanup(self.run_verb, "down", "--dir", directory)
            return run_program(self.program, "cluster", "up", "--dir", directory, "--port", self.port, code=None,
                               env=self.environment, cwd=self.home, timeout=120).returncode
        with concurrent.futures.ThreadPoolExecutor() as pool:
            codes = dict(zip("abcd", pool.map(up, "abcd"), strict=True))
        self.assertEqual(sorted(codes.values()), [0, 1, 1, 1])
        self.assertEqual([name for name in codes if list((self.home / name).iterdir())], [min(codes, key=codes.get)])

    def test_the_nodes_end_when_their_directory_is_deleted(self):
        self.up("--data", "elsewhere")
        processes = [os.pidfd_open(int(path.read_text())) for path in self.state.glob("node*/pid")]
        self.assertEqual(len(processes), 3)
        wait_for(lambda: shutil.rmtree(self.state, ignore_errors=True) or not self.state.exists(), "the directory to go")
        for process in processes:
            self.addCleanup(os.close, process)
            self.assertEqual(select.select([process], [], [], 30)[0], [process])
        self.up()

    def test_a_port_in_use_starts_no_node(self):
        with socket.create_server(("127.0.0.1", self.port + 30001)):
            self.assertIn(f"port {self.port + 30001} is in use", self.up(code=1))
        self.assertEqual(list(self.state.iterdir()), [])

    def test_cairnd_is_found_on_path_and_its_failure_is_shown(self):
        self.program = shutil.copy(self.program, self.home)
        self.assertIn("cairnd must be beside cairnctl or on PATH", self.up("--nodes", 1, code=1))
        (self.home / "bin").mkdir()
        (self.home / "bin/cairnd").symlink_to(cairnd_from_environment())
        self.environment["ETCD_LOG_LEVEL"] = "loud"
        self.assertRegex(self.up("--nodes", 1, code=1), r"(?s)node 1 stopped.*loud")

    def test_bad_arguments_create_nothing(self):
        for flags, message in ((["--nodes", 6], "from 1 to 5"), (["--port", 40000], "from 1 to 35534"), ([3], "no arguments"),
                               (["--regions", "--secure"], "without TLS")):
            self.assertIn(message, self.up(*flags, code=128))
        self.assertIn("no cluster has been started", self.run_verb("status", code=1))
        self.assertEqual(list(self.home.iterdir()), [])


if __name__ == "__main__":
    suite.main()
