"""Members with TLS connect although each handshake takes longer than a stream waits, as on an overloaded machine."""
# ctest: TIER ci SECONDS 10

import unittest

from harness import suite
from harness.peer_proxy import PeerProxies
from harness.pki import TlsCluster


class SlowHandshakeTest(unittest.TestCase):
    def found(self, *flags):
        cluster = TlsCluster(extra=flags)
        proxies = PeerProxies(cluster)
        self.addCleanup(proxies.close)
        proxies.accept_delay = 2.5
        with cluster:
            self.assertIn(cluster.leader(), cluster.nodes)

    def test_members_elect_a_leader(self):
        self.found()

    def test_self_managed_members_found_the_cluster(self):
        self.found("--self-managed")


if __name__ == "__main__":
    suite.main()
