"""A member that replaces itself behaves as its predecessor did."""
# ctest: TIER ci SECONDS 110

import os
import unittest
import unittest.mock

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, http_get, wait_for
from harness.ctl import Background
from harness.self_managed import member_id, resize, run, wait_until_ready, wipe
from harness.swap import etcd_cluster, kill, on, start


def is_compacted(node):
    return node.metric("etcd_debugging_mvcc_compact_revision") > 0


class ConvertedClusterTest(unittest.TestCase):
    ahead_ms = 0

    def lead_for_hours(self, node, clock):
        for _ in range(25):
            wait_for(lambda: node.metric("etcd_server_is_leader"), f"{node.name} to lead")
            self.ahead_ms += 370_000
            clock.with_suffix(".new").write_text(f"{self.ahead_ms} 1000")
            clock.with_suffix(".new").rename(clock)
            # The loop that expires a lease also runs the compaction job.
            run(node, "lease", "grant", "1")
            wait_for(lambda: "found 0 leases" in run(node, "lease", "list"), "the lease to expire")
            if is_compacted(node):
                return

    def test_a_successor_keeps_the_history_unless_a_retention_is_given(self):
        with etcd_cluster(3) as cluster:
            first, _, third = cluster.nodes
            for value in ("first", "second"):
                on(first, "put", "k", value)
            kill(*cluster.nodes)
            cluster.extra += ["--self-managed"]
            start(*cluster.nodes)
            resize(first)
            wipe(third)
            clock = cluster.directory / "clock"
            for flags, compacts in (([], False), (["--auto-compaction-retention=10m"], True)):
                third.extra = ["--leader-priority=1", *flags]
                with unittest.mock.patch.dict(os.environ, CAIRN_TEST_CLOCK=str(clock)):
                    third.start()
                wait_until_ready(third)
                self.lead_for_hours(third, clock)
                self.assertEqual(is_compacted(third), compacts)
                third.kill()

    def test_a_successor_uses_the_default_directory_of_etcd_if_only_that_exists(self):
        cluster = Cluster(cairnd_from_environment(), nodes=1)
        self.addCleanup(cluster.close)
        [node] = cluster.nodes
        node.data = cluster.directory / "default.etcd"
        node.data.mkdir()
        node.run(["env", "-C", cluster.directory, os.path.abspath(cluster.binary), "--self-managed",
                  f"--listen-client-urls=http://{node.client}", f"--listen-peer-urls={node.peer_url}"])
        cluster.wait_ready()
        self.assertIsNotNone(member_id(node))


def has_rejected(node, method):
    return any(f'grpc_method="{method}"' in line and "FailedPrecondition" in line and not line.endswith(" 0")
               for line in http_get(node.client, "/metrics")[1].splitlines())


class ClientTest(unittest.TestCase):
    def test_streams_and_calls_wait_until_a_learner_at_their_endpoint_is_promoted(self):
        with Cluster(cairnd_from_environment()) as cluster:
            first, _, third = cluster.nodes
            with Background(third.client, "watch", "k", "--rev=1") as watch:
                run(first, "put", "k", "before")
                watch.expect(b"before")
                old = member_id(third)
                wipe(third)
                run(first, "member", "remove", old)
                run(first, "member", "add", third.name, "--learner", "--peer-urls", third.peer_url)
                third.join(cluster.founders)
                wait_for(lambda: third.metric("etcd_debugging_mvcc_keys_total"), "the learner to catch up")
                with Background(third.client, "--command-timeout=60s", "put", "k", "after") as put:
                    self.assertIn("not supported for learner", run(third, "--command-timeout=2s", "put", "k", "v", code=1))
                    wait_for(lambda: has_rejected(third, "Watch"), "the watch to be rejected")
                    run(first, "member", "promote", member_id(third))
                    put.expect(b"OK")
                watch.expect(b"after")


if __name__ == "__main__":
    suite.main()
