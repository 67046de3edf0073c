"""The scripts in .ci/checks: `./dev test --full`, and CI's turn at the long checks."""

import contextlib
import fnmatch
import io
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

import full
import results
import runner
import stages
import take_turn
from results import Result
from stages import ROOT, Stage


class StagesCase(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-checks-")))
        self.printed = self.enterContext(contextlib.redirect_stdout(io.StringIO()))

    def stage(self, name, command, **fields):
        return Stage(name, f"cd '{self.directory}'; echo {name} >> ran; {command}", 1, **fields)

    def ran(self):
        """Since the last call."""
        path = self.directory / "ran"
        names = path.read_text().split() if path.exists() else []
        path.unlink(missing_ok=True)
        return names


class FullTest(StagesCase):
    def setUp(self):
        super().setUp()
        self.stages = [self.stage("first", "true"), self.stage("broken", "echo the cause; test -e mended"),
                       self.stage("absent", "echo 'skipped: needs root'; exit 77"), self.stage("last", "true")]

    def full(self, *arguments):
        self.printed.truncate(self.printed.seek(0))
        return full.main(list(arguments), self.stages, self.directory / "results")

    def test_goes_on_after_a_failure_and_ends_with_a_table(self):
        self.assertEqual(self.full(), 1)
        self.assertEqual(self.ran(), ["first", "broken", "absent", "last"])
        self.assertRegex(self.printed.getvalue(), r"\nfirst +passed .*\nbroken +failed .* the cause; see \S+/broken.log\n"
                                                  r"absent +skipped .* needs root\nlast +passed .*\n\n"
                                                  r"Stages: 2 passed, 1 failed, 1 skipped, 0 not run")
        self.assertTrue(self.printed.getvalue().endswith("\n0 passed, 1 failed, 0 skipped\n"))

    def test_runs_stages_by_name(self):
        self.assertEqual(self.full("last", "fi*"), 0)
        self.assertEqual(self.ran(), ["first", "last"])
        self.assertEqual(self.full("--list"), 0)
        self.assertIn("2 passed, 0 failed, 0 skipped, 2 not run", self.printed.getvalue())
        self.assertEqual(self.ran(), [])

    def test_an_unknown_name_runs_nothing(self):
        with self.assertRaises(SystemExit) as raised, contextlib.redirect_stderr(self.printed):
            self.full("first", "frist")
        self.assertEqual((raised.exception.code, self.ran()), (2, []))
        self.assertIn("there is no stage 'frist'", self.printed.getvalue())

    def test_resumes_with_what_has_not_passed(self):
        self.full()
        self.ran()
        (self.directory / "mended").touch()
        results.path_of(self.directory / "results", "last").write_text('{"verdict": "pa')
        self.assertEqual(self.full("--resume"), 0)
        self.assertEqual(self.ran(), ["broken", "absent", "last"])

    def test_an_interrupted_run_does_not_resume_from_an_older_one(self):
        self.full()
        self.stages[1] = self.stage("broken", f"test -e mended || {{ kill -INT {os.getpid()}; sleep 1; }}")
        self.assertEqual(self.full(), 130)
        self.assertIn("1 passed, 0 failed, 0 skipped, 3 not run", self.printed.getvalue())
        self.ran()
        (self.directory / "mended").touch()
        self.full("--resume")
        self.assertEqual(self.ran(), ["broken", "absent", "last"])


class RunnerTest(StagesCase):
    def ctest(self, **commands):
        (self.directory / "CTestTestfile.cmake").write_text("".join(
            f"add_test({name} {command})\nset_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77 DISABLED {name == 'off'})\n"
            for name, command in commands.items()))
        return runner.run(self.stage("s", 'ctest --output-junit "$CAIRN_TEST_REPORT" --test-output-truncation head'),
                          self.directory)

    def test_each_skipped_test_has_its_reason(self):
        skip = 'sh -c "seq 10000; echo skipped: needs spin; echo bye; exit 77"'
        result = self.ctest(good="true", model=skip, gtest='sh -c "echo a.cc:1: Skipped; echo needs root; echo bye; exit 77"')
        self.assertEqual((result.verdict, result.passed, result.skips),
                         ("passed", 1, {"model": "needs spin", "gtest": "needs root"}))
        self.assertIn("skipped model: needs spin", results.table({"s": result}))
        self.assertEqual(self.ctest(model=skip).verdict, "skipped")

    def test_a_test_that_fails_or_is_missing_is_named(self):
        result = self.ctest(good="true", off="false", bad="false", gone="/no/such/program")
        self.assertEqual((result.verdict, result.passed, result.failed, result.skips), ("failed", 1, 2, {}))
        self.assertIn("bad, gone", result.reason)

    def test_an_unknown_need_fails_the_stage(self):
        result = runner.run(self.stage("s", "true", needs=["nothing"]), self.directory)
        self.assertEqual((result.verdict, self.ran()), ("failed", []))

    def test_the_time_limit_ends_all_processes_of_a_stage(self):
        result = runner.run(self.stage("s", "exec flock lock sleep 600"), self.directory, timeout=1)
        self.assertEqual((result.verdict, result.reason), ("skipped", "stopped at the time limit of the run"))
        subprocess.run(["flock", "--timeout=30", self.directory / "lock", "true"], check=True)

    def test_a_process_that_is_left_behind_does_not_hold_up_the_run(self):
        os.mkfifo(self.directory / "fifo")
        self.addCleanup((self.directory / "fifo").write_text, "")
        self.assertEqual(runner.run(self.stage("s", "cat fifo & echo said"), self.directory).verdict, "passed")
        self.assertIn("said\n", self.printed.getvalue())


class TurnTest(unittest.TestCase):
    POOL = [Stage(f"s{i}", "", 60, touches=[f"kv/{i}/"], ci=True) for i in range(18)] + [Stage("flaky", "", 60, touches=["kv/"])]

    def chosen(self, changed, commit):
        return [stage.name for stage in take_turn.choose(self.POOL, changed, commit)]

    def test_touched_stages_come_first_and_then_a_share(self):
        chosen = self.chosen(["kv/3/a.cc", "kv/12/b/c.h", "kv/4/README.md", "docs/kv/5/x"], "a")
        self.assertEqual((set(chosen[:2]), len(chosen)), ({"s3", "s12"}, 4))

    def test_the_commit_chooses_the_share_and_every_reliable_stage_gets_a_turn(self):
        self.assertEqual(self.chosen([], "a"), self.chosen([], "a"))
        self.assertEqual({name for commit in range(60) for name in self.chosen([], str(commit))}, {f"s{i}" for i in range(18)})

    def test_none_starts_after_45_minutes_or_may_run_past_60(self):
        now, started = 30 * 60, []

        def run(stage, timeout):
            nonlocal now
            self.assertLess(now + timeout, 60 * 60)
            started.append(stage.name)
            now += stage.seconds
            return Result("passed")

        minutes = {"a": 10, "too-long": 15, "b": 5, "too-late": 1}
        found = take_turn.run_in_time([Stage(name, "", 60 * m) for name, m in minutes.items()], lambda: now, run)
        self.assertEqual(started, ["a", "b"])
        self.assertIn("might not end", found["too-long"].reason)
        self.assertIn("after 45 minutes", found["too-late"].reason)


class TableTest(unittest.TestCase):
    def test_every_long_test_has_a_stage(self):
        # ctest writes a log into the directory that it is run in.
        with tempfile.TemporaryDirectory() as directory:
            pathlib.Path(directory, "CTestTestfile.cmake").write_text(f'subdirs("{os.environ["BUILD"]}")')
            listed = subprocess.check_output(["ctest", "-N", "-L", "^long$"], cwd=directory, text=True)
        staged = {match[1].replace("\\", "") for stage in stages.load() if (match := re.search(r"-R '\^(.*)\$'", stage.run))}
        self.assertEqual({name for name in staged if "|" not in name}, set(re.findall(r"Test +#\d+: (\S+)", listed)))

    @unittest.skipUnless((ROOT / ".git").exists(), "the sources are not a Git repository")
    def test_every_path_and_need_exists(self):
        files = subprocess.check_output(["git", "ls-files", "--cached", "--others", "--exclude-standard"], cwd=ROOT, text=True)
        cases = " | ".join(re.findall(r"^    (\w[\w.|*\[\] -]*)\)", (ROOT / ".ci/with").read_text(), re.MULTILINE)).split(" | ")
        for stage in stages.load():
            for prefix in stage.touches:
                self.assertTrue(fnmatch.filter(files.split("\n"), f"{prefix}*"), f"{stage.name}: {prefix}")
            for need in stage.needs:
                self.assertTrue(any(fnmatch.fnmatch(need, case) for case in cases), f"{stage.name}: {need}")


if __name__ == "__main__":
    unittest.main()
