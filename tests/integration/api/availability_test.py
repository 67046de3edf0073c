"""What stock clients see while a member has no leader, is a learner, or restarts."""
# ctest: TIER ci SECONDS 20

import signal
import unittest

from harness import suite
from harness.client import Writers
from harness.cluster import Cluster, Node, cairnd_from_environment, free_ports, wait_for
from harness.rpc import Rpc, outcome

HAS_LEADER = [("hasleader", "true")]


class Availability(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment()))

    def test_requests_wait_for_a_leader(self):
        alone, *others = self.cluster.nodes
        rpc = Rpc(alone.client)
        lease = rpc.LeaseGrant(TTL=600).ID
        for node in others:
            node.signal(signal.SIGSTOP)
        wait_for(lambda: alone.metric("etcd_server_has_leader") == 0, "the loss of the leader")
        self.assertEqual(outcome(rpc.Put, key=b"refused", metadata=HAS_LEADER), "UNAVAILABLE etcdserver: no leader")
        self.assertRegex(outcome(Rpc(alone.client, seconds=2).Put, key=b"abandoned"), "DEADLINE_EXCEEDED|request timed out")
        calls = [rpc.stream(name).send(key=b"k") for name in ("Put", "Range", "RangeStream")]
        calls += [rpc.stream("LeaseKeepAlive").send(ID=lease), rpc.stream("Lock").send(name=b"l", lease=lease)]
        self.assertRegex(outcome(Rpc(alone.client, seconds=0.3).Range, key=b"k"), "DEADLINE_EXCEEDED|request timed out")
        for node in others:
            node.signal(signal.SIGCONT)
        for call in calls:
            self.addCleanup(call.close)
            self.assertEqual(outcome(call.read), "OK")
        self.assertEqual([rpc.Range(key=key).count for key in (b"k", b"refused", b"abandoned")], [1, 0, 0])

    def test_a_restarted_member_serves_no_past_state_and_ends_no_watch(self):
        leader = self.cluster.leader()
        follower = next(node for node in self.cluster.nodes if node is not leader)
        follower.kill()
        revision = Rpc(leader.client).Put(key=b"k", value=b"new").header.revision
        follower.start()
        wait_for(lambda: outcome(Rpc(follower.client).Status) == "OK", "its port")
        rpc = Rpc(follower.client)
        watch = rpc.stream("Watch", HAS_LEADER).send(create_request={"key": b"k"})
        self.addCleanup(watch.close)
        self.assertEqual(watch.read().header.revision, revision)

    def test_a_write_outlasts_a_pause_that_ends_its_members_streams(self):
        leader = self.cluster.leader()
        follower = next(node for node in self.cluster.nodes if node is not leader)
        rpc = Rpc(follower.client)
        rpc.Put(key=b"before")
        follower.signal(signal.SIGSTOP)
        wait_for(lambda: "nothing has arrived" in leader.log_text(), "the end of the stream")
        put = rpc.stream("Put").send(key=b"k")
        self.addCleanup(put.close)
        Rpc(leader.client).Put(key=b"meanwhile")
        follower.signal(signal.SIGCONT)
        self.assertEqual(outcome(put.read), "OK")

    def test_a_quiet_watch_learns_where_to_resume_at_a_stop(self):
        node = self.cluster.nodes[0]
        rpc = Rpc(node.client)
        watch = rpc.stream("Watch").send(create_request={"key": b"quiet"})
        self.addCleanup(watch.close)
        self.assertTrue(watch.read().created)
        revision = [rpc.Put(key=b"busy").header.revision for _ in range(3)][-1]
        rpc.Compact(revision=revision)
        node.signal(signal.SIGTERM)
        self.assertEqual(watch.read().header.revision, revision)
        self.assertEqual(outcome(watch.read), "UNAVAILABLE etcdserver: server stopped")

    def test_a_watch_from_a_compacted_revision_is_cancelled_however_quiet_its_range_was(self):
        rpc = Rpc(self.cluster.nodes[0].client)
        earlier = rpc.stream("Watch").send(create_request={"key": b"quiet"})
        self.addCleanup(earlier.close)
        start = earlier.read().header.revision + 1
        compacted = [rpc.Put(key=b"busy").header.revision for _ in range(3)][-1]
        rpc.Compact(revision=compacted)
        watch = rpc.stream("Watch").send(create_request={"key": b"quiet", "start_revision": start})
        self.addCleanup(watch.close)
        self.assertTrue(watch.read().created)
        self.assertEqual(watch.read().compact_revision, compacted)

    def test_a_learner_refuses_with_the_code_that_the_client_retries(self):
        learner = self.cluster.new_node("learner")
        rpc = Rpc(self.cluster.nodes[0].client)
        wait_for(lambda: outcome(rpc.MemberAdd, peerURLs=[learner.peer_url], isLearner=True) == "OK", "the new member")
        learner.join(f"{self.cluster.founders},learner={learner.peer_url}")
        wait_for(lambda: outcome(Rpc(learner.client).Range, key=b"k", serializable=True) == "OK", "the learner to catch up")
        for version in ("3.4", "3.5", "3.6", "3.10", ""):
            rpc = Rpc(learner.client, [("client-api-version", version)])
            code = "UNAVAILABLE" if version in ("3.4", "3.5") else "FAILED_PRECONDITION"
            for call in (rpc.Range, rpc.Put, rpc.RangeStream):
                self.assertEqual(outcome(call, key=b"k"), code + " etcdserver: rpc not supported for learner")

    def test_rolling_restarts_fail_no_write_of_a_go_client(self):
        proxy = Node(self.cluster, "proxy", *free_ports(2))
        proxy.run(["etcd", "grpc-proxy", "start", "--endpoints", self.cluster.endpoints, "--listen-addr", proxy.client,
                   "--data-dir", str(proxy.data)])
        self.addCleanup(proxy.kill)
        served = 'etcd_server_request_duration_seconds_count{success="true",type="Put"}'
        with Writers([proxy] * 32, b"w/", wait_for_ready=True) as writers:
            for node in self.cluster.nodes * 2:
                wait_for(lambda: node.metric(served) > 50, f"the client to use {node.name}")
                node.signal(signal.SIGTERM)
                self.assertEqual(node.wait(), 0)
                node.start()
                self.cluster.wait_ready()
        self.assertEqual(writers.errors, {})


if __name__ == "__main__":
    suite.main()
