"""The build has every recorded fact, but for those in surface/breaks.txt. surface_chart_test.py checks the chart."""
# ctest: TIER default SECONDS 40

import os
import unittest

from harness import suite
from harness.checkout import RELEASES, ROOT, VERSION
from harness.cluster import cairnd_from_environment
from surface import commands, flags, member, records, sources


class SurfaceCase(unittest.TestCase):
    def assert_kept(self, kinds, facts):
        if differences := records.differences(kinds, facts):
            self.fail("\n".join(["restore these, or list them in surface/breaks.txt:", *differences]))


class SurfaceTest(SurfaceCase):
    def test_the_last_release_is_recorded(self):
        self.assertIn(f"# Release {RELEASES[-1][0]}.", records.RECORD.read_text(encoding="utf-8"), "run record_surface.py")

    def test_flags_of_cairnd(self):
        self.assert_kept(["cairnd-flag"], flags.of_cairnd(flags.page_of(ROOT, "configuration.md")))

    def test_commands_and_flags_of_cairnctl(self):
        self.assert_kept(["cairnctl-command", "cairnctl-flag"], flags.of_cairnctl(os.environ["CAIRNCTL"]))

    def test_variables(self):
        self.assert_kept(["variable"], sources.variable_facts(ROOT))

    def test_headers(self):
        self.assert_kept(["header"], sources.header_facts(ROOT))

    def test_metrics(self):
        self.assert_kept(["metric"], member.metric_facts(cairnd_from_environment(), VERSION))

    def test_routes_and_rpcs(self):
        self.assert_kept(["route", "rpc"], member.route_facts(cairnd_from_environment(), ROOT))

    def test_exit_codes_and_json_fields(self):
        self.assert_kept(["exit-code", "json"], commands.facts(cairnd_from_environment(), os.environ["CAIRNCTL"]))


if __name__ == "__main__":
    suite.main()
