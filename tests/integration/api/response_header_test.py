"""Every kind of response names the leader in its header, and the member reports the etcd version that clients need."""
# ctest: TIER ci SECONDS 10

import json
import unittest
import urllib.request

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.rpc import Rpc


def fetch(node, path, body=None):
    with urllib.request.urlopen(f"http://{node.client}{path}", body, timeout=30) as response:
        return response.read().decode()


class ResponseHeaderTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), 3))
        self.rpcs = {}
        for node in self.cluster.nodes:
            rpc = Rpc(node.client)
            self.addCleanup(rpc.channel.close)
            self.rpcs[rpc.Status().header.member_id] = rpc
        self.leader = rpc.Status().leader
        self.assertIn(self.leader, self.rpcs)

    def test_every_encoder_names_the_leader(self):
        for member, rpc in self.rpcs.items():
            lease = rpc.LeaseGrant(TTL=600)
            watch = rpc.stream("Watch")
            self.addCleanup(watch.close)
            responses = {
                "LeaseGrant": lease, "created": watch.send(create_request={"key": b"k"}).read(),
                "Put": rpc.Put(key=b"k"), "event": watch.read(), "progress": watch.send(progress_request={}).read(),
                "Range": rpc.Range(key=b"k"), "RangeStream": rpc.RangeStream(key=b"k").range_response,
                "Txn": rpc.Txn(success=[{"request_range": {"key": b"k"}}]), "LeaseKeepAlive": rpc.LeaseKeepAlive(ID=lease.ID),
                "Lock": rpc.Lock(name=b"lock%d" % member, lease=lease.ID),
                **{name: getattr(rpc, name)() for name in ("MemberList", "AuthStatus", "Status", "Defragment", "Snapshot")}}
            self.assertEqual({name: (each.header.member_id, each.header.leader_id) for name, each in responses.items()},
                             dict.fromkeys(responses, (member, self.leader)))
            self.assertEqual(responses["Snapshot"].header.revision, 0)
        header = json.loads(fetch(self.cluster.nodes[0], "/v3/kv/range", b'{"key":"aw=="}'))["header"]
        self.assertEqual(header["leader_id"], str(self.leader))

    def test_the_header_follows_a_transfer(self):
        for target in [member for member in self.rpcs if member != self.leader]:
            self.assertEqual(self.rpcs[self.leader].MoveLeader(targetID=target).header.leader_id, target)
            self.leader = target
            wait_for(lambda: all(rpc.Range(key=b"k").header.leader_id == self.leader for rpc in self.rpcs.values()),
                     "every member to name the new leader")

    def test_a_member_without_a_leader_names_none(self):
        survivor = next(iter(self.rpcs.values()))
        self.assertEqual(survivor.Range(key=b"k").header.leader_id, self.leader)
        for node in self.cluster.nodes[1:]:
            node.kill()
        wait_for(lambda: survivor.Range(key=b"k", serializable=True).header.leader_id == 0, "a header without a leader")

    def test_the_version_is_the_same_everywhere(self):
        """With RejectOldCluster, etcd 3.8's Go client needs 3.7.0 or later."""
        rpc, node = self.rpcs[self.leader], self.cluster.nodes[0]
        status = rpc.Status()
        self.assertEqual({status.version, status.storageVersion, rpc.Snapshot().version,
                          *json.loads(fetch(node, "/version")).values()}, {"3.7.0"})
        for line in ('etcd_server_version{server_version="3.7.0"} 1', 'etcd_cluster_version{cluster_version="3.7"} 1'):
            self.assertIn(line, fetch(node, "/metrics").splitlines())


if __name__ == "__main__":
    suite.main()
