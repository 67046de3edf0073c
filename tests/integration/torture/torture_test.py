"""`cairn-torture` as a program: short runs with a verdict, of clusters that are well and of some that are not."""
# ctest: TIER release SECONDS 650

import json
import os
import pathlib
import re
import shutil
import tempfile
import unittest

from harness import cluster, pki, suite
from harness.ctl import ctl
from harness.programs import run_program, succeeds

CAIRND = os.environ["CAIRND"]
TORTURE = pathlib.Path(os.environ["CAIRNCTL"]).parent / "cairn-torture"
HEADER = '{"cairn_history":1,"workload":"%s","nodes":3,"seed":7}\n'


class TortureTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="cairn-it-"))
        self.addCleanup(shutil.rmtree, self.directory)
        self.folder = self.directory / "run"

    def torture(self, *arguments, server=CAIRND, verb="run", folder="run", program=TORTURE):
        return run_program(program, verb, "--server", server, "--out", self.directory / folder, *arguments, code=None,
                           timeout=400)

    def verdict(self):
        return json.loads((self.folder / "verdict.json").read_text())

    def test_a_cluster_under_faults_passes_and_leaves_its_record(self):
        run = self.torture("--time", "12s", "--seed", "11", "--workload", "register", "--nemesis", "kill,pause,partition,slow,transfer")
        self.assertEqual(run.returncode, 0, run)
        self.assertRegex(run.stdout, r"\APASS: .* seed 11; see .*\n\Z")
        self.assertEqual(self.verdict()["verdict"], "pass")
        faults = [json.loads(line) for line in (self.folder / "faults.jsonl").read_text().splitlines()]
        self.assertGreater(len(faults), 1)
        self.assertEqual(sorted(path.name for path in (self.folder / "logs").iterdir()), ["n1.log", "n2.log", "n3.log"])
        self.assertFalse((self.folder / "data").exists())
        run_program(TORTURE, "check", self.folder / "history.jsonl", timeout=60)

    def test_disasters_are_survived(self):
        for nemesis in ("disaster-crash", "disaster-disks", "disaster-split"):
            run = self.torture("--time", "5s", "--seed", "21", "--workload", "register,serializable", "--max-rate", "200",
                               "--min-rate", "1", "--nemesis", nemesis, folder=nemesis)
            self.assertEqual(run.returncode, 0, run)
            self.assertIn(nemesis, (self.directory / nemesis / "faults.jsonl").read_text())

    def test_both_kinds_of_split_history_are_survived_also_after_a_recovery(self):
        run = self.torture("--time=60s", "--seed=2", "--workload=register", "--max-rate=50", "--min-rate=1", "--nemesis=disaster-split")
        self.assertEqual(run.returncode, 0, run)
        for kind in ("empty disks", "older copies"):
            self.assertIn(kind, (self.folder / "faults.jsonl").read_text())

    def test_mistakes_of_an_operator_are_survived(self):
        faults = ("late-mount", "overmount", "copy", "restore", "setting", "remove", "replace", "force", "unreachable", "move")
        for seed, fault in enumerate(faults):
            with self.subTest(fault):
                run = self.torture("--time=1s", f"--seed={seed}", "--workload=register,serializable", "--clients=1", "--max-rate=50",
                                   "--min-rate=1", f"--nemesis=operator-{fault}", folder=fault,
                                   program=TORTURE.with_name("scripted_torture"))
                self.assertEqual(run.returncode, 0, run)
                self.assertIn(f"operator-{fault}", (self.directory / fault / "faults.jsonl").read_text())

    def test_a_damaged_member_repairs_itself_and_the_report_says_so(self):
        run = self.torture("--time", "10s", "--seed", "35", "--workload", "register,contracts", "--max-rate", "200", "--min-rate", "1",
                           "--nemesis", "truncated-file,missing-file,aimed-flush")
        self.assertEqual(run.returncode, 0, run)
        self.assertIn("repaired itself", self.verdict()["outcomes"])
        self.assertNotIn("replaced", self.verdict()["outcomes"])
        self.assertIn("Sizes: CAIRN_TEST_TABLE_KIB=2 ", (self.folder / "summary.txt").read_text())

    def test_a_cluster_with_mutual_tls_and_auth_passes(self):
        run = self.torture("--secure", "--time", "6s", "--seed", "11", "--workload", "register,watch,auth",
                           "--nemesis", "kill,partition")
        self.assertEqual(run.returncode, 0, run)
        self.assertIn("https://127.0.0.1:", (self.folder / "logs" / "n1.log").read_text())
        self.assertRegex((self.folder / "summary.txt").read_text(), r"pass +access control .*\n +\d+ operations, [1-9]\d* of them denied")

    def test_the_auth_workload_needs_a_secure_cluster(self):
        self.assertIn("--workload auth needs --secure", self.torture("--workload", "auth").stderr)

    def test_it_logs_in_to_an_external_cluster_and_records_no_password(self):
        with pki.TlsCluster(1, ["--bcrypt-cost=4"]) as running:
            running.etcdctl(running.nodes[0], "user", "add", "root:se:same")
            running.etcdctl(running.nodes[0], "auth", "enable")
            flags = [f"--{flag}={file}" for flag, file in zip(("cacert", "cert", "key"), pki.client_files(running))]
            flags += ["--endpoints", running.endpoints, "--time", "1s", "--workload", "register,watch", "--min-rate", "0"]
            self.assertIn("--nemesis all is not available", self.torture(*flags, folder="no-fault").stderr)
            flags += ["--nemesis", "none"]
            self.assertIn("authentication failed", self.torture(*flags, "--user", "root:wrong", folder="wrong").stderr)
            run = self.torture(*flags, "--user=root:se:same")
        self.assertEqual(run.returncode, 0, run)
        for text in (run.stdout, run.stderr, *(path.read_text() for path in self.folder.glob("*.*"))):
            self.assertNotIn("se:same", text)

    def test_a_run_that_did_too_little_is_void(self):
        run = self.torture("--time", "1s", "--nodes", "1", "--nemesis", "none", "--min-rate", "1000000000")
        self.assertEqual(run.returncode, 1, run)
        self.assertRegex(run.stdout, r"\AVOID: enough operations: ")

    def test_a_server_that_ends_by_itself_fails_the_run(self):
        # It serves for some seconds, and is gone then.
        server = self.directory / "mortal"
        server.write_text(f'#!/bin/sh\nexec timeout --foreground -s KILL 6 {CAIRND} "$@"\n')
        server.chmod(0o755)
        run = self.torture("--time", "20s", "--nodes", "1", "--nemesis", "none", server=server)
        self.assertEqual(run.returncode, 1, run)
        self.assertRegex(run.stdout, r"\AFAIL: servers go on: n1 .* unexpectedly")

    def test_a_cluster_that_runs_already_is_used_and_not_broken(self):
        with cluster.Cluster(CAIRND) as running:
            run = self.torture("--time", "3s", "--endpoints", running.endpoints)
            self.assertEqual(run.returncode, 0, run)
            self.assertIn("without kill: the cluster is external", run.stderr)
            self.assertFalse((self.folder / "data").exists())

    def test_a_cluster_with_other_keys_keeps_their_history_and_gets_no_other_fault(self):
        with cluster.Cluster(CAIRND) as running:
            for value in ("old", "new"):
                ctl(running.endpoints, "put", "config", value)
            flags = ["--time=3s", "--clients=1", "--min-rate=0", "--endpoints", running.endpoints]
            for flag, error in (("--workload=watch", "needs an empty cluster"), ("--workload=members", "needs an empty cluster"),
                                ("--nemesis=partition", "is not available")):
                refused = self.torture(*flags, flag)
                self.assertEqual((refused.returncode, error in refused.stderr), (2, True), refused)
            run = self.torture(*flags)
            self.assertEqual(run.returncode, 0, run)
            self.assertIn("without the workload watch", run.stderr)
            self.assertEqual(ctl(running.endpoints, "get", "", "--prefix", "--rev=2"), b"config\nold\n")
            self.assertEqual(ctl(running.endpoints, "get", "", "--prefix"), b"config\nnew\n")
            self.assertEqual(self.torture(*flags, "--workload=register", "--keep", folder="kept").returncode, 0)
            self.assertIn(b"cairn-torture/", ctl(running.endpoints, "get", "", "--prefix", "--keys-only"))

    def test_a_history_without_a_completed_operation_does_not_pass(self):
        for workload in ("register", "counter", "mixed"):
            history = self.directory / f"{workload}.jsonl"
            history.write_text(HEADER % workload)
            self.assertIn("nothing to judge", run_program(TORTURE, "check", history, code=2).stderr)

    def test_nodes_can_have_network_namespaces(self):
        run = self.torture("--time", "10s", "--seed", "3", "--workload", "register", "--nemesis", "partition", "--namespaces")
        self.assertEqual(run.returncode, 0, run)
        # Where there are none it says so, and goes on with proxies.
        self.assertEqual("using proxies instead of namespaces" in run.stderr, not self.has_namespaces(), run)

    def test_thin_links_use_namespaces_where_there_are_any(self):
        run = self.torture("--time=1s", "--seed=3", "--workload=register", "--min-rate=1", "--nemesis=thin-links")
        self.assertEqual(run.returncode, 0, run)
        self.assertEqual(self.verdict()["links"], "namespaces" if self.has_namespaces() else "proxies")
        self.assertRegex((self.folder / "faults.jsonl").read_text(), r"Mbit/s.* puts of \d+ KiB")

    def test_thin_links_use_proxies_without_the_permission_for_namespaces(self):
        unprivileged = ["setpriv", "--bounding-set=-sys_admin"] if self.has_namespaces() else []
        run = run_program(*unprivileged, TORTURE, "run", "--server", CAIRND, "--out", self.folder, "--time=1s", "--min-rate=1",
                          "--workload=register", "--nemesis=thin-links", timeout=400)
        self.assertIn("using proxies instead of namespaces", run.stderr)
        self.assertIn("Links: proxies", (self.folder / "summary.txt").read_text())

    def test_a_line_delays_every_write_on_both_kinds_of_link(self):
        for links in ("namespaces", "proxies"):
            run = self.torture("--time=2s", "--workload=register", "--min-rate=1", "--nemesis=none", "--line=delay_ms=20",
                               f"--{links}", folder=links)
            self.assertEqual(run.returncode, 0, run)
            self.assertIn(f"links: {links if self.has_namespaces() else 'proxies'}", run.stderr)
            history = map(json.loads, (self.directory / links / "history.jsonl").read_text().splitlines())
            puts = [each for each in history if (each.get("f"), each.get("outcome")) == ("put", "ok")]
            self.assertGreaterEqual(min(put["end"] - put["start"] for put in puts), 80e6)

    @staticmethod
    def has_namespaces():
        devices = "ip link add type bridge && ip tuntap add mode tun"
        return succeeds("unshare", "--net", "sh", "-c", devices)

    def test_nothing_is_lost_when_nodes_are_killed_in_turn(self):
        run = self.torture("--kills", "100", verb="kills")
        self.assertEqual(run.returncode, 0, run)
        self.assertIn(" 100 faults", run.stdout)

    def test_nothing_is_lost_when_all_are_killed_at_once(self):
        run = self.torture("--kills", "3", "--all-at-once", verb="kills")
        self.assertEqual(run.returncode, 0, run)

    def test_nothing_is_lost_when_leaders_are_killed_or_frozen(self):
        for signal, times in (("KILL", "5"), ("STOP", "3")):
            with self.subTest(signal):
                run = self.torture("--kills", times, "--signal", signal, verb="failover", folder=signal)
                self.assertEqual(run.returncode, 0, run)

    def test_nothing_is_lost_when_leaders_are_cut_off(self):
        run = self.torture("--kills", "3", "--cut-off", verb="failover")
        self.assertEqual(run.returncode, 0, run)
        # Only an election timeout ends such a silence: a leader that was not cut off would have answered at once.
        self.assertGreater(int(re.search(r"median (\d+) ms", run.stdout)[1]), 100, run)

    def test_failover_is_measured_and_can_be_too_slow(self):
        run = self.torture("--kills", "2", "--max-ms", "0.001", verb="failover")
        self.assertEqual(run.returncode, 1, run)
        self.assertRegex(run.stdout, r"\AFAIL: servers go on: median \d+ ms, p90 \d+ ms, max \d+ ms \(2 times\); no failover may take longer")


if __name__ == "__main__":
    suite.main()
