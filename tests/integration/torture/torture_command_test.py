"""`cairn-torture run -- COMMAND`, and what a run's verdict says it has proved."""
# ctest: TIER ci SECONDS 140

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from harness import suite
from harness.checkout import ROOT
from harness.cluster import wait_for
from harness.programs import run_program

BIN = pathlib.Path(os.environ["CAIRNCTL"]).parent
EXAMPLE = ROOT / "jepsen/examples/locked_counter.py"


class TortureCommandTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn it's-")))
        self.folder = self.directory / "run"

    def torture(self, *arguments, code):
        return run_program(BIN / "cairn-torture", "run", "--out", self.folder, *arguments, code=code, cwd=self.directory,
                           timeout=300)

    def records(self, name):
        return [json.loads(line) for line in (self.folder / f"{name}.jsonl").read_text().splitlines()]

    def test_the_lock_without_fencing_loses_an_update(self):
        run = self.torture("--time=120s", "--nemesis=pause,partition-leader", "--", sys.executable, EXAMPLE, code=1)
        self.assertRegex(run.stdout, r"\AFAIL: the command: it exited with 1 after .* (pause|partition-leader) \(n\d")
        self.assertIn("lost update", self.records("output")[-1]["text"])
        self.assertIn("lost update", (self.folder / "report.html").read_text())

    def test_the_fenced_lock_passes_and_the_run_opens_at_the_leader(self):
        run = self.torture("--time=30s", "--seed=1", "--", sys.executable, EXAMPLE, "--fenced", code=0)
        self.assertIn("was stopped with SIGTERM", run.stdout)
        opening, leaders = self.records("faults")[:3], self.records("leaders")
        self.assertEqual(sorted(fault["fault"] for fault in opening), ["kill", "partition-leader", "pause"])
        for fault in opening:
            successors = [each["node"] for each in leaders if fault["start"] < each["start"] < fault["end"]]
            self.assertTrue(set(successors) - {fault["node"]}, (fault, leaders))
        verdict = json.loads((self.folder / "verdict.json").read_text())
        self.assertIn(verdict["version"].removeprefix("cairn "), run_program(BIN / "cairn-torture", "--version").stdout)
        for check in verdict["checks"]:
            self.assertRegex(f"{check['promise']} {check['judged']}", r"\w\. [1-9]", check)
        summary = (self.folder / "summary.txt").read_text()
        ran, others = (set(re.search(f"Faults that {words}: (.*)", summary)[1].split(", ")) for words in ("ran", "did not"))
        self.assertEqual(ran | others, set(verdict["nemeses"]))
        self.assertIn(f"held under {len(ran)} of {len(ran) + len(others)} kinds of fault", summary)

    def test_output_has_the_time_of_its_printing_and_stays_text(self):
        program = r"import sys, time; print('first'); time.sleep(1); sys.stdout.buffer.write(b'</script>\x1b[2J\xff last')"
        run = self.torture("--nemesis=none", "--", sys.executable, "-c", program, code=0)
        first, last = self.records("output")
        self.assertGreater(last["time"] - first["time"], 0.5e9)
        self.assertNotIn("\x1b", run.stderr)
        self.assertEqual((self.folder / "report.html").read_text().count("</script>"), 2)

    def test_a_command_that_ends_before_a_fault_proves_nothing(self):
        run = self.torture("--", "true", code=1)
        self.assertRegex(run.stdout, r"\AVOID: .*no fault of --nemesis all .* before the command ended")

    def test_a_command_that_cannot_run_is_an_error(self):
        self.assertIn("cannot run no-such-program", self.torture("--", "no-such-program", code=2).stderr)
        self.assertIn("a command must follow", self.torture("--", code=2).stderr)

    def test_a_failure_in_the_commands_shutdown_fails_the_run(self):
        run = self.torture("--time=1s", "--nemesis=none", "--", "sh", "-c", "trap 'exit 4' TERM; sleep 100 & wait", code=1)
        self.assertIn("it exited with 4", run.stdout)

    def test_a_child_in_another_process_group_gets_sigterm_too(self):
        child = "trap 'echo stopped; exit' TERM; while :; do sleep 0.1; done"
        script = 'timeout 100 sh -c "$0" & trap wait TERM; wait; exit 0'
        self.assertIn("| stopped", self.torture("--time=1s", "--nemesis=none", "--", "sh", "-c", script, child, code=0).stderr)

    def test_each_fault_that_is_named_is_injected_however_short_the_run(self):
        self.torture("--time=1s", "--nemesis=kill,pause,partition", "--workload=register", "--min-rate=1", "--max-rate=50",
                     code=0)
        self.assertEqual({fault["fault"].split("-")[0] for fault in self.records("faults")}, {"kill", "pause", "partition"})

    def test_the_printed_command_works_when_pasted(self):
        script = f"{BIN}/cairnctl put \"it's\" 'a b' && echo $# \"$1\""
        self.torture("--nemesis", "none", "--nodes=1", "--secure", "--", "sh", "-c", script, "sh", "two  words", code=0)
        command = (self.folder / "summary.txt").read_text().splitlines()[-1]
        again = run_program("bash", "-c", command, cwd=self.directory, timeout=300)
        self.assertIn("| OK\n| 1 two  words\n", again.stderr)

    def test_sigkill_ends_the_command_and_its_children(self):
        run = self.enterContext(subprocess.Popen([BIN / "cairn-torture", "run", "--out", self.folder, "--", "sh", "-c",
                                                  "sleep 100 & echo $$ $!; wait"], stderr=subprocess.PIPE, text=True))
        pids = next(line for line in run.stderr if line.startswith("| ")).split()[1:]
        run.kill()

        def runs(pid):
            try:
                return pathlib.Path(f"/proc/{pid}/cmdline").read_bytes() != b""
            except OSError:
                return False
        wait_for(lambda: not any(map(runs, pids)), "the command's processes to end")


if __name__ == "__main__":
    suite.main()
