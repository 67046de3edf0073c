"""`./dev up --regions`, on ports and state of its own."""
# ctest: TIER release SECONDS 30 OPTIMIZED

import re

from harness import suite
from manual.dev_test import DevFixture


class RegionsTest(DevFixture):
    def test_up_regions_delays_peers_and_survives_the_loss_of_one(self):
        shown = self.dev("up", "--regions")
        rows = re.findall(r"region \d  (?:leader|follower) +([\d.]+) ms +([\d.]+) ms +[\d.]+ ms", shown)
        self.assertEqual(len(rows), 3 + 2, shown)
        # Both need a round trip to another member, however fast the machine is.
        self.assertGreaterEqual(min(float(latency) for row in rows for latency in row), 60, shown)
        self.assertEqual(len(re.findall(r"region \d  leader", shown)), 2, shown)
        self.assertRegex(shown, r"(?s)region (\d)  lost.*region \1 is back, and read the value written during the outage")
        self.assertIn("stops it first", self.dev("up", "--regions=false", check=False))

        self.dev("restart", "1")
        self.assertIn("regions: 60 ms apart", self.dev("status"))
        self.dev("down")
        # Without regions the nodes need the proxy's ports.
        self.assertIn("hello again", self.dev("up", "--regions=false"))
        self.assertNotIn("regions", self.dev("status"))


if __name__ == "__main__":
    suite.main()
