"""What the counts rest on: each way in which a check can end is told from the others, and in the exit code."""
# ctest: TIER default SECONDS 10

import contextlib
import io
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))

from harness import suite  # noqa: E402  pylint: disable=wrong-import-position
from checks import Checks, Context, Report, read_summary, run_checks, time_limit  # noqa: E402  pylint: disable=wrong-import-position
from known import DIFFERENCES, FEATURES, NOT_YET  # noqa: E402  pylint: disable=wrong-import-position


class Nothing:
    """As much of a bench as these checks need."""
    server, cluster = "etcd", None

    def catch_up(self):
        pass


def run(*checks, not_yet=()):
    """(report, what it printed) of checks given as (function, needs...)."""
    added = Checks()
    for number, (function, *needs) in enumerate(checks):
        added(f"check {number}", *needs)(function)
    report = Report("etcd")
    report.not_yet = {feature: "why" for feature in not_yet}
    output = io.StringIO()
    with contextlib.redirect_stdout(output):
        run_checks(report, "client", added, Context, Nothing())
        report.print_summary()
    return report, output.getvalue()


def passes(_t):
    pass


def fails(_t):
    raise AssertionError("what was found")


class ChecksTest(unittest.TestCase):
    def counts(self, report):
        return report.count, report.failed, report.not_supported

    def test_a_check_that_returns_passes(self):
        self.assertEqual(self.counts(run((passes,))[0]), (1, [], 0))

    def test_a_check_that_raises_fails_and_says_what_it_found(self):
        report, output = run((fails,))
        self.assertEqual(self.counts(report), (1, ["client: check 0"], 0))
        self.assertIn("what was found", output)
        self.assertIn("failed: client: check 0\n1 checks, 1 failed, 0 not supported\n", output)

    def test_a_check_that_needs_what_is_not_there_and_fails_is_not_supported(self):
        self.assertEqual(self.counts(run((fails, "lease"), not_yet=["lease"])[0]), (1, [], 1))

    def test_a_check_that_needs_what_is_not_there_and_passes_fails_the_run(self):
        report, output = run((passes, "lease"), not_yet=["lease"])
        self.assertEqual(self.counts(report), (1, ["client: check 0"], 0))
        self.assertIn("NOT_YET lists ['lease']", output)

    def test_a_check_that_needs_something_else_is_not_excused(self):
        self.assertEqual(self.counts(run((fails, "auth"), not_yet=["lease"])[0]), (1, ["client: check 0"], 0))

    def test_one_thing_that_is_not_there_is_enough(self):
        self.assertEqual(self.counts(run((fails, "gateway", "lease"), not_yet=["lease"])[0]), (1, [], 1))

    def test_a_check_after_a_failed_one_is_run(self):
        self.assertEqual(self.counts(run((fails,), (passes,))[0]), (2, ["client: check 0"], 0))

    def test_an_unknown_need_is_refused(self):
        with self.assertRaises(AssertionError):
            Checks()("sentence", "leese")(passes)

    def test_a_sentence_that_is_there_already_is_refused(self):
        checks = Checks()
        checks("sentence")(passes)
        with self.assertRaises(AssertionError):
            checks("sentence")

    def test_the_summary_of_one_run_is_read_by_another(self):
        _, output = run((fails,), (passes,), (fails, "lease"), not_yet=["lease"])
        report = Report("etcd")
        self.assertTrue(read_summary(report, output.splitlines()))
        self.assertEqual(self.counts(report), (3, ["client: check 0"], 1))
        self.assertFalse(read_summary(report, ["nothing"]))

    def test_what_hangs_is_ended(self):
        with self.assertRaisesRegex(Exception, "no end after 1 s"), time_limit(1):
            while True:
                pass

    def test_the_tables_name_what_is_there(self):
        for server, missing in NOT_YET.items():
            self.assertLessEqual(set(missing), set(FEATURES), server)
        for name, servers in DIFFERENCES.items():
            self.assertEqual(set(servers), set(NOT_YET), name)


if __name__ == "__main__":
    suite.main()
