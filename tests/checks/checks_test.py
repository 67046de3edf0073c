"""The scripts in .ci/checks: `./dev test --full` and `./dev test --release`."""

import contextlib
import fnmatch
import io
import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest
import unittest.mock

import full
import results
import runner
import stages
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

    def test_a_skipped_stage_or_test_fails_only_the_release_check(self):
        report = '<r><testcase name="a" status="run"/><testcase name="b"><skipped message="SKIP_"/></testcase></r>'
        self.stages.append(self.stage("partly", f"echo '{report}' > $CAIRN_TEST_REPORT"))
        for name, code in (("first", 0), ("absent", 1), ("partly", 1)):
            self.assertEqual(self.full(name), 0)
            self.assertEqual(full.main([name], self.stages, self.directory / "results", release=True), code)
            self.assertEqual(full.main([name, "--resume"], self.stages, self.directory / "results", release=True), code)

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

    def test_a_pass_on_another_commit_counts_only_when_asked_for(self):
        with unittest.mock.patch.object(runner, "describe_commit", return_value="0ld"):
            self.full("first")
        self.full("first", "--resume", "--any-commit")
        self.full("--list")
        self.assertRegex(self.printed.getvalue(), r"\nfirst +not run +passed on 0ld\n")
        self.assertEqual(self.ran(), ["first"])
        self.full("first", "--resume")
        self.assertEqual(self.ran(), ["first"])

    def test_shards_run_each_stage_once_and_fill_one_table(self):
        self.assertEqual([self.full(f"--shard={number}/3") for number in (1, 2, 3)], [0, 1, 0])
        self.assertEqual(self.ran(), ["first", "last", "broken", "absent"])
        self.full("--list")
        self.assertIn("2 passed, 1 failed, 1 skipped, 0 not run", self.printed.getvalue())
        for bad in ("0/3", "4/3", "3"):
            with self.assertRaises(SystemExit), contextlib.redirect_stderr(self.printed):
                self.full(f"--shard={bad}")
            self.assertIn(f"'{bad}' is not K/N", self.printed.getvalue())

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

    def test_the_busy_processes_end_with_their_command(self):
        lock = self.directory / "lock"
        done = subprocess.run(["flock", lock, ROOT / ".ci/beside-busy", "sh", "-c", "pgrep -c -P $PPID; exit 3"],
                              capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, done.stdout), (3, "3\n"))
        subprocess.run(["flock", "--timeout=30", lock, "true"], check=True)

    def test_a_process_that_is_left_behind_does_not_hold_up_the_run(self):
        os.mkfifo(self.directory / "fifo")
        self.addCleanup((self.directory / "fifo").write_text, "")
        self.assertEqual(runner.run(self.stage("s", "cat fifo & echo said"), self.directory).verdict, "passed")
        self.assertIn("said\n", self.printed.getvalue())


class TableTest(unittest.TestCase):
    BUILD = pathlib.Path(os.environ["BUILD"])

    @classmethod
    def setUpClass(cls):
        # ctest writes a log into the directory that it is run in.
        with tempfile.TemporaryDirectory() as directory:
            pathlib.Path(directory, "CTestTestfile.cmake").write_text(f'subdirs("{cls.BUILD}")')
            cls.tests = json.loads(subprocess.check_output(["ctest", "--show-only=json-v1"], cwd=directory))["tests"]

    def labelled(self, label):
        return {test["name"] for test in self.tests for each in test["properties"]
                if each["name"] == "LABELS" and label in each["value"]}

    def test_every_long_test_has_its_line_in_stages_toml(self):
        self.assertEqual(self.labelled("long"), {*stages.TABLE["long_tests"], "integration.upgrade"})

    def test_the_name_of_each_part_selects_the_tests_of_its_joined_program(self):
        """For `./dev test -L PROGRAM`, which would otherwise find no test."""
        joined = re.findall(r"^cairn_joined_tests\((\w+)[^)]*\bPARTS ([^)]*)\)", (ROOT / "tests/CMakeLists.txt").read_text(),
                            re.MULTILINE)
        self.assertTrue(joined)
        for program, parts in joined:
            for part in parts.split():
                self.assertTrue(self.labelled(part), f"no test has the label {part}")
                self.assertLessEqual(self.labelled(part), self.labelled(program))

    def test_every_test_file_is_run_or_compiled(self):
        known = [(ROOT / "dev").read_text(), *(word for test in self.tests for word in test.get("command", []))]
        for unit in json.loads((self.BUILD / "compile_commands.json").read_text()):
            is_group = re.search(r"_tests?_\d+\.cc$", unit["file"])
            known.append(pathlib.Path(unit["file"]).read_text() if is_group else unit["file"])
        text = "\n".join(known)
        files = [str(path.relative_to(ROOT)) for path in ROOT.glob("tests/**/*_test.*") if path.suffix in (".cc", ".py", ".sh")]
        self.assertEqual([file for file in files if file not in text], [], "no CMakeLists.txt lists these")

    def test_the_release_check_names_stages_and_upgrades_from_the_last_release(self):
        names = [stage.name for stage in stages.load()]
        self.assertLessEqual(set(stages.TABLE["release"]), set(names))
        self.assertIn("upgrade", stages.TABLE["release"])

    def test_each_shard_fits_the_weekly_workflow_at_half_speed_after_a_first_build(self):
        workflow = (ROOT / ".github/workflows/ci.yml").read_text()
        count = len(json.loads(re.search(r"&& '(\[.*?\])'", workflow)[1]))
        minutes = int(re.search(r"--shard .*\n +timeout-minutes: (\d+)", workflow)[1])
        for shard in stages.shards(stages.load(), count):
            self.assertLess(3600 + 2 * sum(stage.seconds for stage in shard), 60 * minutes)

    def test_every_need_exists(self):
        cases = " | ".join(re.findall(r"^    (\w[\w.|*\[\] -]*)\)", (ROOT / ".ci/with").read_text(), re.MULTILINE)).split(" | ")
        for stage in stages.load():
            for need in stage.needs:
                self.assertTrue(any(fnmatch.fnmatch(need, case) for case in cases), f"{stage.name}: {need}")


if __name__ == "__main__":
    unittest.main()
