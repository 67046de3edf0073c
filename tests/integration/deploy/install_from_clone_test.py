"""Builds a clone of the last commit with plain CMake, installs it, deletes it, and uses what was installed."""
# ctest: TIER release SECONDS 700 OPTIMIZED

import pathlib
import shutil
import tempfile
import unittest

from client import package_test
from harness import suite
from harness.checkout import ROOT
from harness.programs import run
from manual.dev_test import free_base_port


@unittest.skipUnless((ROOT / ".git").exists(), "the sources are not a Git repository")
class InstallFromCloneTest(package_test.PackageTest):
    @classmethod
    def setUpClass(cls):
        cls.work = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="cairn-clone-")))
        clone, cls.prefix = cls.work / "clone", cls.work / "installed"
        run("git", "clone", ROOT.as_uri(), clone)
        run("cmake", "-S", clone, "--preset", "release", "-DCAIRN_TESTS=OFF")
        run("cmake", "--build", clone / "build/release", timeout=3000)
        run("cmake", "--install", clone / "build/release", "--prefix", cls.prefix)
        shutil.rmtree(clone)

    def setUp(self):
        self.app = self.work / self._testMethodName

    def test_the_programs_find_each_other(self):
        cluster = [self.prefix / "bin/cairnctl", "cluster"]
        self.addCleanup(run, *cluster, "down", "--dir", self.work)
        run(*cluster, "up", "--dir", self.work, "--port", free_base_port(), "--regions")
        self.assertIn("regions: 60 ms apart", run(*cluster, "status", "--dir", self.work))


if __name__ == "__main__":
    suite.main()
