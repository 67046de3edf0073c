""".ci/release, in a checkout of its own whose tests are shell commands."""
# ctest: TIER default SECONDS 5

import pathlib
import shutil
import tempfile
import unittest

from harness import suite
from harness.checkout import ROOT
from harness.programs import run, run_program


class ReleaseCheckTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-it-")))
        (self.root / "build/release").mkdir(parents=True)
        (self.root / ".ci").mkdir()
        for name in ("release", "idle"):
            shutil.copy(ROOT / ".ci" / name, self.root / ".ci")
        self.script("dev", "true")
        self.script(".ci/other-builds", "sleep 0.3; touch built")
        (self.root / ".gitignore").write_text("/build\n/built\n/mended\n/ran\n")
        run("git", "init", "-q", self.root)
        run("git", "-C", self.root, "add", "dev", ".ci")

    def script(self, name, command):
        (self.root / name).write_text(f"#!/bin/sh\n{command}\n")
        (self.root / name).chmod(0o755)

    def register(self, properties="", **commands):
        (self.root / "build/release/CTestTestfile.cmake").write_text("".join(
            f'add_test({name} sh -c [[cd "{self.root}" && echo {name} >> ran && {command}]])\n'
            f"set_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77 LABELS release)\n"
            for name, command in commands.items()) + properties)

    def check(self, *arguments, code):
        """The tests that ran, and the output."""
        ran = self.root / "ran"
        ran.write_text("")
        output = run_program(self.root / ".ci/release", *arguments, code=code).stdout
        return sorted(ran.read_text().split()), output

    def test_it_resumes_with_the_tests_that_failed_or_were_skipped(self):
        self.register(good="true", bad="test -e mended", absent="test -e mended || exit 77")
        ran, output = self.check(code=1)
        self.assertEqual(ran, ["absent", "bad", "good"])
        self.assertTrue(output.endswith("\n  bad\n  absent\n\n1 passed, 2 failed, 0 skipped\n"), output)
        (self.root / "mended").touch()
        self.assertEqual(self.check(code=0)[0], ["absent", "bad"])
        self.assertEqual(self.check(code=0), ([], "\n3 passed, 0 failed, 0 skipped\n"))

    def test_an_interruption_keeps_the_results_so_far(self):
        saved = "until grep -q first build/release-check/*.passed\ndo sleep 0.05\ndone"
        self.register(first="true", second=f"{saved}\ntest -e mended || kill -KILL -$(ps -o sid= $$ | tr -d ' ')")
        self.check(code=-9)
        (self.root / "mended").touch()
        self.assertEqual(self.check(code=0)[0], ["second"])

    def test_results_of_other_sources_do_not_count(self):
        self.register(good="true")
        self.check(code=0)
        self.assertEqual(self.check("--again", code=0)[0], ["good"])
        for name in ("dev", "untracked"):
            self.script(name, "true # edited")
            self.assertEqual(self.check(code=0)[0], ["good"])

    def test_a_test_waits_for_its_build_and_other_tiers_are_left_out(self):
        self.register('set_tests_properties(late PROPERTIES LABELS "release;other-build")\nadd_test(other false)\n',
                      late="test -e built")
        self.assertEqual(self.check(code=0)[0], ["late"])

    def test_a_build_without_tests_does_not_pass(self):
        self.register()
        self.check(code=1)


if __name__ == "__main__":
    suite.main()
