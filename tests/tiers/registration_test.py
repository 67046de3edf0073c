"""Every test belongs to one tier, and so something runs it."""
# ctest: TIER default SECONDS 5

import fnmatch
import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from harness.checkout import ROOT


class RegistrationTest(unittest.TestCase):
    BUILD = pathlib.Path(os.environ["CAIRND"]).parents[1]

    @classmethod
    def setUpClass(cls):
        # ctest writes a log into the directory that it is run in.
        with tempfile.TemporaryDirectory() as directory:
            pathlib.Path(directory, "CTestTestfile.cmake").write_text(f'subdirs("{cls.BUILD}")')
            cls.tests = json.loads(subprocess.check_output(["ctest", "--show-only=json-v1"], cwd=directory))["tests"]

    def labelled(self, label):
        return {test["name"] for test in self.tests for each in test["properties"]
                if each["name"] == "LABELS" and label in each["value"]}

    def test_no_test_is_in_two_tiers_or_disabled(self):
        self.assertTrue(self.labelled("ci") and self.labelled("release"))
        self.assertEqual(self.labelled("ci") & self.labelled("release"), set())
        self.assertLessEqual(self.labelled("other-build"), self.labelled("release"))
        disabled = [test["name"] for test in self.tests if {"name": "DISABLED", "value": True} in test["properties"]]
        sources = "".join(path.read_text() for path in ROOT.glob("tests/**/*_test.cc"))
        # GoogleTest's DISABLED_ marks the child process of another test, which names it in a filter.
        self.assertEqual([name for name in disabled if sources.count("DISABLED_" + name.rpartition(".")[2]) < 2], [])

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
        self.assertEqual([file for file in files if file not in text], [], "these belong to no tier")

    def test_every_need_exists(self):
        cases = " | ".join(re.findall(r"^    (\w[\w.|*\[\] -]*)\)", (ROOT / ".ci/with").read_text(), re.MULTILINE)).split(" | ")
        commands = [test["command"] for test in self.tests if test.get("command", [""])[0].endswith(".ci/with")]
        self.assertTrue(commands)
        for command in commands:
            for need in command[1:command.index("--")]:
                self.assertTrue(any(fnmatch.fnmatch(need, case) for case in cases), f"{command[-1]}: {need}")


if __name__ == "__main__":
    unittest.main()
