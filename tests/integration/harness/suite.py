"""How every *_test.py here ends: with its tests, and an exit code that tells passed, failed and skipped apart."""

import os
import sys
import unittest
import zlib

from harness.cluster import Cluster
from harness.programs import run

SKIPPED = 77  # SKIP_RETURN_CODE in cmake/CairnTiers.cmake.


class Result(unittest.TextTestResult):
    """Prints what the nodes of a class-wide cluster logged at the moment a test fails; other clusters do so when they are closed."""

    def addFailure(self, test, err):
        super().addFailure(test, err)
        print_logs(test)

    def addError(self, test, err):
        super().addError(test, err)
        print_logs(test)

    def addSubTest(self, test, subtest, err):
        super().addSubTest(test, subtest, err)
        if err is not None:
            print_logs(test)


class Runner(unittest.TextTestRunner):
    resultclass = Result


def print_logs(test):
    cluster = getattr(test, "cluster", None)
    if isinstance(cluster, Cluster):
        cluster.print_logs()


def exit_code(result):
    if not result.wasSuccessful():
        return 1
    for reason in dict.fromkeys(reason for _, reason in result.skipped):
        print(f"skipped: {reason}")
    return SKIPPED if result.skipped else 0


def some(cases, one_in):
    """The short form of a campaign: every `one_in`-th case, and at least one. Which ones depends on the commit, so that all
    take turns and a failure repeats. CAIRN_TEST_LENGTH=full gives all cases."""
    if one_in == 1 or os.environ.get("CAIRN_TEST_LENGTH") == "full":
        return list(cases)
    commit = run("git", "-C", os.path.dirname(__file__), "rev-parse", "HEAD", code=None)
    return list(cases)[zlib.crc32(commit.encode()) % max(1, min(one_in, len(cases)))::one_in]


def main(one_in=1):
    """Runs the tests of the script, or some() of each class. One that is skipped makes all of it count as skipped: such tests
    have a file of their own."""
    class Loader(unittest.TestLoader):
        def getTestCaseNames(self, case):
            return some(super().getTestCaseNames(case), one_in)

    sys.exit(exit_code(unittest.main(verbosity=2, testRunner=Runner, testLoader=Loader(), exit=False).result))
