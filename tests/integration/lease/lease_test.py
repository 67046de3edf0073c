"""Leases on real processes: nobody's ends before its time, whatever happens to the leaders, and none lasts much longer."""
# ctest: TIER release SECONDS 70

import threading
import time
import unittest

import grpc
from etcd3 import etcdrpc

from harness import suite
from harness.client import OPTIONS, Client, prefix_end
from harness.cluster import Cluster, cairnd_from_environment, wait_for

ELECTION_SECONDS = 0.3  # --election-timeout, as set below.
# What ending takes beside the election timeout after the deadline: the leader looks every 75 ms, the entry is written by a majority.
# The machine may be slow: this is not what is tested.
SLACK_SECONDS = 1.0


class LeaseClient(Client):
    def __init__(self, node):
        super().__init__(node)
        self.lease = etcdrpc.LeaseStub(self.channel)
        self.watch = etcdrpc.WatchStub(self.channel)

    def grant(self, ttl, seconds=20):
        return self.lease.LeaseGrant(etcdrpc.LeaseGrantRequest(TTL=ttl), timeout=seconds, wait_for_ready=True).ID

    def put_with(self, key, lease):
        return self.kv.Put(etcdrpc.PutRequest(key=key, lease=lease), timeout=20, wait_for_ready=True).header.revision

    def keep_alive(self, lease, seconds=5):
        answers = self.lease.LeaseKeepAlive(iter([etcdrpc.LeaseKeepAliveRequest(ID=lease)]), timeout=seconds)
        return next(iter(answers)).TTL

    def left(self, lease):
        return self.lease.LeaseTimeToLive(etcdrpc.LeaseTimeToLiveRequest(ID=lease), timeout=20, wait_for_ready=True).TTL


class Deletions:
    """When the deletion of each key below a prefix was first seen at any node, by this machine's clock."""

    def __init__(self, nodes, prefix, from_revision):
        self.seen, self.calls, self.lock, self.stopping = {}, {}, threading.Lock(), threading.Event()
        self.threads = [threading.Thread(target=self._watch, args=(node, prefix, from_revision)) for node in nodes]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        with self.lock:
            self.stopping.set()
            for call in self.calls.values():
                call.cancel()
        for thread in self.threads:
            thread.join(timeout=30)

    def _watch(self, node, prefix, revision):
        request = etcdrpc.WatchRequest(create_request=etcdrpc.WatchCreateRequest(
            key=prefix, range_end=prefix_end(prefix), start_revision=revision))
        while not self.stopping.is_set():
            with grpc.insecure_channel(node.client, options=OPTIONS) as channel:
                answers = etcdrpc.WatchStub(channel).Watch(self._requests(request))
                with self.lock:
                    if self.stopping.is_set():
                        return
                    self.calls[node.name] = answers
                try:
                    for answer in answers:
                        now = time.monotonic()
                        with self.lock:
                            for event in answer.events:
                                if event.type == 1:
                                    self.seen.setdefault(event.kv.key, now)
                except grpc.RpcError:
                    self.stopping.wait(0.02)  # The node is down.

    def _requests(self, request):
        yield request
        self.stopping.wait()


class KeepAlive:
    """Renews one lease a few times in its time to live, at whichever node answers."""

    def __init__(self, nodes, lease, every):
        self.nodes, self.lease, self.every = nodes, lease, every
        self.answers, self.ended = 0, False
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self._run)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.thread.join(timeout=30)

    def _run(self):
        turn = 0
        while not self.stopping.wait(self.every):
            turn += 1
            try:
                with LeaseClient(self.nodes[turn % len(self.nodes)]) as client:
                    if client.keep_alive(self.lease, seconds=2) == 0:
                        self.ended = True
                        return
                    self.answers += 1
            except grpc.RpcError:
                pass


class LeaseTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(cairnd_from_environment(), extra=["--election-timeout", str(int(ELECTION_SECONDS * 1000)),
                                                                 "--heartbeat-interval", "50"])
        self.cluster.__enter__()
        self.addCleanup(self.cluster.close)

    def change_leader(self):
        """Kills the leader and brings it back. How long nothing was acknowledged."""
        leader = self.cluster.leader()
        others = [node for node in self.cluster.nodes if node is not leader]
        began = time.monotonic()
        leader.kill()
        with Client(others[0]) as client:
            client.put_after_kill(b"probe", b"")
        without = time.monotonic() - began
        leader.start()
        self.cluster.wait_ready([leader])
        return without

    def test_deadlines_across_20_leader_changes(self):
        """Never earlier, and later by no more than its TTL once, the time without a leader, and one election timeout for each."""
        nodes, changes = self.cluster.nodes, 20
        granted, leases, ttls = {}, {}, {b"lease/%02d" % i: 4 + i for i in range(20)}
        with LeaseClient(nodes[0]) as client:
            kept = client.grant(5)
            client.put_with(b"kept/key", kept)
            for key, ttl in ttls.items():
                before = time.monotonic()
                leases[key] = client.grant(ttl)
                granted[key] = (before + ttl, time.monotonic() + ttl)
                client.put_with(key, leases[key])
        without, done = 0.0, 0
        with Deletions(nodes, b"lease/", 1) as deletions, KeepAlive(nodes, kept, every=0.3) as keeper:
            while done < changes:
                without += self.change_leader()
                done += 1
                time.sleep(1)  # The changes outlast the short leases, which would never end if each restarted their TTL.
            wait_for(lambda: len(deletions.seen) == len(granted), lambda: f"the end of all leases; ended are {sorted(deletions.seen)}",
                     2 * max(ttls.values()) + 10 + without + changes * ELECTION_SECONDS)
        self.assertFalse(keeper.ended, "a lease that was kept alive has ended")
        self.assertGreater(keeper.answers, changes)
        latest = without + (changes + 1) * ELECTION_SECONDS + SLACK_SECONDS
        early = {key: granted[key][0] - at for key, at in deletions.seen.items() if at < granted[key][0]}
        late = [at - granted[key][1] - ttls[key] for key, at in deletions.seen.items()]
        print(f"{changes} leader changes, {without:.1f} s without a leader; leases ended {min(late):.2f} to {max(late):.2f} s after "
              f"twice their TTL, {latest:.2f} allowed; {keeper.answers} renewals of another")
        self.assertEqual(early, {}, "ended before their time")
        self.assertLessEqual(max(late), latest)
        for node in nodes:
            with LeaseClient(node) as client:
                self.assertEqual({client.left(lease) for lease in leases.values()}, {-1}, node.name)
                self.assertGreater(client.left(kept), 0, node.name)

    def test_all_members_may_be_gone_for_a_while(self):
        """Time in which nobody could renew does not count."""
        with LeaseClient(self.cluster.nodes[0]) as client:
            lease = client.grant(2)
            client.put_with(b"a", lease)
        for node in self.cluster.nodes:
            node.kill()
        time.sleep(4)  # The test itself: so long there is no cluster.
        for node in self.cluster.nodes:
            node.start()
        self.cluster.wait_ready()
        with LeaseClient(self.cluster.nodes[1]) as client:
            self.assertEqual(client.keep_alive(lease), 2, "its time went on while there was no cluster")
            wait_for(lambda: client.left(lease) == -1, "the lease to end", 20)
            self.assertIsNone(client.get(b"a"))

    def test_a_stopped_leader_neither_ends_nor_renews_anything(self):
        """R104 and R105: a leader that was frozen past a deadline comes back, and its view of the time counts for nothing."""
        with LeaseClient(self.cluster.nodes[0]) as client:
            lease = client.grant(4)
            client.put_with(b"a", lease)
        leader = self.cluster.leader()
        others = [node for node in self.cluster.nodes if node is not leader]
        with KeepAlive(others, lease, every=0.3) as keeper:
            leader.signal(19)  # SIGSTOP
            wait_for(lambda: keeper.answers >= 20, lambda: f"20 renewals; there were {keeper.answers}", 30)
            leader.signal(18)  # SIGCONT
            self.cluster.wait_ready()
            seen = keeper.answers
            wait_for(lambda: keeper.answers >= seen + 5, lambda: f"5 more renewals; there were {keeper.answers - seen}", 30)
            self.assertFalse(keeper.ended)
        with LeaseClient(leader) as client:
            self.assertIsNotNone(client.get(b"a"))


if __name__ == "__main__":
    suite.main()
