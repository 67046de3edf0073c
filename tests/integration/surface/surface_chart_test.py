"""The chart has every recorded value and renders every recorded field, but for those in surface/breaks.txt."""
# ctest: TIER release SECONDS 10 NEEDS helm python3-yaml

import unittest

from harness import suite
from harness.deploy_tools import CHART, HELMS
from surface.surface_test import SurfaceCase


@unittest.skipUnless(HELMS, "HELM_BIN has no helm")
class ChartSurfaceTest(SurfaceCase):
    def test_values_and_objects(self):
        from surface import chart  # Here, since it needs python3-yaml, which only this test's stage installs.

        for helm in HELMS:
            with self.subTest(str(helm)):
                self.assert_kept(chart.KINDS, chart.facts(helm, CHART))


if __name__ == "__main__":
    suite.main()
