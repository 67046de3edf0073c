"""A cut-over that cannot finish ends by itself, and the two clusters never both accept writes."""
# ctest: TIER release SECONDS 150
# ctest: VARIANT etcd35 TIER release SECONDS 150 NEEDS etcd-3.5

import concurrent.futures
import contextlib
import threading
import time
import unittest

from feature.etcd.etcd_relay import EtcdRelay
from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.migration import CAIRNCTL, ETCD, ctl, is_version, verify
from harness.replace_etcd import FENCED, cut_over, findings, status
from harness.rpc import Rpc, outcome

FINISHING = 6


@contextlib.contextmanager
def repeating(*calls):
    """A client that makes its calls twice a second. It has made them once when the block begins."""
    ended = threading.Event()

    def call_all():
        for call in calls:
            outcome(call)

    def repeat():
        while not ended.wait(0.5):
            call_all()

    call_all()
    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


@unittest.skipUnless(ETCD, "needs etcd")
class Cutover(unittest.TestCase):
    def follow(self, members):
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        self.etcd = self.enterContext(Cluster(ETCD, 1))
        self.old = Rpc(self.etcd.nodes[0].client)
        self.cluster = Cluster(cairnd_from_environment(), members, ["--election-timeout=2000"])
        self.relays = {node: self.enterContext(EtcdRelay(self.etcd.nodes[0])) for node in self.cluster.nodes}
        for node, relay in self.relays.items():
            node.extra = [relay.flag]
        self.enterContext(self.cluster)

    def block(self, name):
        for relay in self.relays.values():
            relay.blocks = lambda method: method == name

    def failing_cutover(self):
        return ctl(self.cluster, "migrate", "cutover", "--command-timeout=90s", program=CAIRNCTL, code=1).stderr

    def stall_under_the_fence(self):
        self.block("LeaseRevoke")  # The last check before cairn takes over.
        command = self.pool.submit(self.failing_cutover)
        wait_for(lambda: outcome(self.old.DeleteRange, key=b"none") == FENCED, "the fence")  # A put would reject the cut-over.
        return command

    def assert_etcd_is_the_authority(self, command):
        self.assertIn("the cut-over was cancelled", command.result())
        self.block(None)
        self.cluster.wait_ready()
        wait_for(lambda: outcome(Rpc(self.cluster.nodes[0].client).Put, key=b"after") == "OK", "a write")
        self.assertEqual(self.old.Range(key=b"after").count, 1)
        cut_over(self.cluster)
        self.assertEqual(outcome(self.old.Put, key=b"k"), FENCED)
        verify(self.etcd, self.cluster)

    def grant(self, seconds):
        lease = self.old.LeaseGrant(TTL=seconds).ID
        wait_for(lambda: self.cluster.nodes[0].metric("cairn_leases"), "cairn to copy the lease")
        return lease

    def test_is_rejected_while_a_client_writes_at_etcd(self):
        self.follow(3)
        members = [Rpc(node.client) for node in self.cluster.nodes]
        moved = [lambda rpc=rpc: rpc.Put(key=b"moved") for rpc in members]
        # A transaction that fails responds with the revision of another client's write.
        polls = [lambda rpc=rpc: rpc.Txn(compare=[{"key": b"k", "version": 9}], success=[{"request_put": {"key": b"k"}}])
                 for rpc in members]
        with repeating(*moved, lambda: self.old.Put(key=b"forgotten"), *polls):
            time.sleep(2)  # A member notices writes from its first probe of etcd on.
            self.assertIn("a client still writes at etcd", self.failing_cutover())
            self.assertEqual(status(self.cluster)["attempt"], 0)
            cut_over(self.cluster, "--ignore-writers")

    def test_does_not_wait_for_the_clients_of_cairn(self):
        self.follow(3)
        lease = self.grant(5)
        members = [Rpc(node.client) for node in self.cluster.nodes]
        members[0].Put(key=b"expires", lease=members[0].LeaseGrant(TTL=2).ID)
        with repeating(*(lambda rpc=rpc: rpc.Put(key=b"moved") for rpc in members), lambda: members[1].LeaseKeepAlive(ID=lease)):
            wait_for(lambda: self.old.Range(key=b"expires").count == 0, "the expiry")
            self.assertNotIn("waiting", ctl(self.cluster, "migrate", "cutover", program=CAIRNCTL).stderr)

    def test_is_rejected_while_a_client_renews_at_etcd(self):
        self.follow(1)
        lease = self.grant(600)
        time.sleep(4)  # etcd reports whole seconds, so an earlier renewal would not show.
        self.old.LeaseKeepAlive(ID=lease)
        self.assertRegex(self.failing_cutover(), f"still renews its lease at etcd.*lease {lease:x} ")
        self.assertEqual(outcome(self.old.Put, key=b"k"), "OK")
        Rpc(self.cluster.nodes[0].client).LeaseKeepAlive(ID=lease)
        cut_over(self.cluster)

    def test_waits_for_the_lease_of_a_client_that_has_stopped(self):
        self.follow(1)
        lease = self.grant(12)
        with repeating(lambda: self.old.LeaseKeepAlive(ID=lease)):
            time.sleep(4)
            self.assertIn("still renews its lease at etcd", self.failing_cutover())
        cut_over(self.cluster)

    def test_an_election_at_etcd_is_no_renewal(self):
        self.follow(1)
        lease = self.grant(600)
        wait_for(lambda: self.old.LeaseTimeToLive(ID=lease).TTL < 595, "the lease to age")
        self.etcd.nodes[0].kill()
        self.etcd.nodes[0].start()
        wait_for(lambda: not status(self.cluster)["blockers"], "etcd to be back")
        self.assertGreater(self.old.LeaseTimeToLive(ID=lease).TTL, 590)
        cut_over(self.cluster)

    def test_gives_up_after_a_crash_and_names_the_cause(self):
        self.follow(1)
        command = self.stall_under_the_fence()
        self.cluster.nodes[0].kill()
        self.cluster.nodes[0].start()
        self.assertRegex(command.result(), "(?s)blocked by the relay.*held writes for 10 s")
        self.assert_etcd_is_the_authority(command)

    def test_a_follower_removes_the_fence_if_the_leader_cannot(self):
        self.follow(3)
        command = self.stall_under_the_fence()
        self.relays[self.cluster.leader()].blocks = lambda method: True
        wait_for(lambda: outcome(self.old.Put, key=b"k") == "OK", "the end of the fence", 60)
        self.assert_etcd_is_the_authority(command)

    def test_the_fence_stays_until_the_quorum_is_back(self):
        self.follow(3)
        command = self.stall_under_the_fence()
        leader = self.cluster.leader()
        other, survivor = (node for node in self.cluster.nodes if node is not leader)
        for node in (leader, other):
            node.kill()
        wait_for(lambda: "neither take over nor remove" in survivor.log_text(), "the warning", 60)
        self.assertIn("takeover-fenced", findings(survivor))
        self.assertEqual(outcome(self.old.Put, key=b"k"), FENCED)
        other.start()
        wait_for(lambda: outcome(self.old.Put, key=b"k") == "OK", "the end of the fence", 60)
        leader.start()
        self.assert_etcd_is_the_authority(command)

    def test_gives_up_a_comparison_that_keeps_failing(self):
        self.follow(1)
        self.block("Snapshot")
        self.assert_etcd_is_the_authority(self.pool.submit(self.failing_cutover))

    def test_a_slow_etcd_with_many_roles_gets_more_time(self):
        self.follow(1)
        (node, relay), = self.relays.items()
        for added in [self.old.start("RoleAdd", name=str(i)) for i in range(800)]:
            added.result()

        held_since = []

        # Each delay is far below a call's timeout, and the time that a slow machine needs is part of the 13 s.
        def delay(_):
            if not held_since and "fencing etcd" in node.log_text():
                held_since.append(time.monotonic())
            if held_since and time.monotonic() < held_since[0] + 13:
                time.sleep(0.25)

        relay.blocks = delay
        cut_over(self.cluster)
        if is_version(ETCD, "3.4"):  # Later versions have an auth revision, which saves reading the roles during the hold.
            self.assertRegex(node.log_text(), r"held_ms=\d{5}")

    def test_reports_writes_to_an_etcd_that_was_disarmed_after_the_takeover(self):
        self.follow(1)
        (node, relay), = self.relays.items()

        def disarm(method):
            if method in ("LeaseRevoke", "LeaseTimeToLive") and node.metric("cairn_migration_phase") == FINISHING:
                self.block(None)
                self.old.Alarm(action="DEACTIVATE", alarm="CORRUPT", memberID=self.old.Alarm().alarms[0].memberID)
                self.old.Put(key=b"lost")

        self.old.LeaseGrant(TTL=600)
        relay.blocks = disarm
        self.assertIn("cairn lacks etcd's revisions 2 to 2", self.failing_cutover())
        self.assertEqual(status(self.cluster)["phase"], "complete")
        self.assertEqual(outcome(self.old.Put, key=b"k"), FENCED)


if __name__ == "__main__":
    suite.main()
