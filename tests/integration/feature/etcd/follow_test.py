"""cairn follows a real etcd, forwards to it, and takes over."""
# ctest: TIER ci SECONDS 40
# ctest: VARIANT etcd35 TIER release SECONDS 40 NEEDS etcd-3.5

import concurrent.futures
import shutil
import unittest

from harness import suite
from harness.client import Writers
from harness.cluster import Cluster, cairnd_from_environment, http_get, wait_for
from harness.migration import CAIRNCTL, ETCD, ctl, restore, save, verify
from harness.replace_etcd import FENCED, cut_over, findings, follow_flags, status
from harness.rpc import METHODS, Rpc, outcome

EVERYTHING = {"key": b"\0", "range_end": b"\0"}


def events(rpc, first, last):
    stream, seen = rpc.stream("Watch").send(create_request={**EVERYTHING, "start_revision": first, "prev_kv": True}), []
    while not seen or seen[-1].kv.mod_revision < last:
        seen += stream.read().events
    stream.close()
    return seen


@unittest.skipUnless(ETCD, "needs etcd")
class Follow(unittest.TestCase):
    def setUp(self):
        self.etcd = self.enterContext(Cluster(ETCD, 1, ["--max-request-bytes=8000000", "--max-txn-ops=2000"]))
        self.old = Rpc(self.etcd.nodes[0].client)

    def follow(self, members=1):
        flags = [*follow_flags(self.etcd), "--election-timeout=2000"]
        self.cairn = self.enterContext(Cluster(cairnd_from_environment(), members, flags))
        self.node = self.cairn.nodes[0]
        self.new = Rpc(self.node.client)

    def test_clients_see_no_error_and_no_gap(self):
        lease = self.old.LeaseGrant(TTL=600).ID
        held = self.old.Lock(name=b"lock", lease=lease).key
        self.follow(3)
        watch = self.new.stream("Watch").send(create_request={"key": b"w/", "range_end": b"w0"})
        self.assertTrue(watch.read().created)
        waiter = self.new.start("Lock", name=b"lock", lease=self.new.LeaseGrant(TTL=600).ID)
        with Writers(self.cairn.nodes, b"w/") as writers:
            for i in range(30):
                revision = self.old.Put(key=b"direct", value=b"%d" % i).header.revision
                self.assertEqual(self.new.Range(key=b"direct").kvs[0].mod_revision, revision)
            cut_over(self.cairn)
            writers.wait_for_more(30)
        self.assertEqual(writers.errors, {})
        seen = []
        while len(seen) < writers.count():
            seen += [(event.kv.mod_revision, event.kv.key) for event in watch.read().events]
        watch.close()
        self.assertEqual(seen, sorted(writers.acknowledged.items()))
        self.assertEqual(outcome(self.old.Put, key=b"late"), FENCED)
        self.assertEqual(list(self.new.LeaseTimeToLive(ID=lease, keys=True).keys), [held])
        self.assertFalse(waiter.done())
        self.new.Unlock(key=held)
        waiter.result()
        ctl(self.cairn, "check", "--cluster", program=CAIRNCTL)

    def test_copies_revisions_beyond_its_own_request_limits(self):
        def change():
            self.old.Put(key=b"large", value=b"x" * 5_000_000)
            self.old.Txn(success=[{"request_put": {"key": b"many/%0900d" % i}} for i in range(1500)])
            return self.old.DeleteRange(key=b"many/", range_end=b"many0").header.revision
        change()
        self.follow()
        last = change()
        self.assertTrue(events(self.new, 2, last) == events(self.old, 2, last))

    def test_catches_up_through_fragments(self):
        self.follow()
        self.node.kill()
        for i in range(8):  # etcd's fragments end within these revisions.
            puts = [{"request_put": {"key": b"%d/%d" % (i, j), "value": b"x" * 1_000_000}} for j in range(3)]
            self.old.Txn(success=puts)
        self.node.start()
        self.cairn.wait_ready()
        verify(self.etcd, self.cairn)
        self.assertNotIn("loading a snapshot again", self.node.log_text())

    def test_only_reports_its_state_until_it_has_etcds_users(self):
        self.etcd.nodes[0].kill()
        cairn = Cluster(cairnd_from_environment(), 1, [*follow_flags(self.etcd), "--enable-pprof"])
        self.addCleanup(cairn.close)
        node = cairn.nodes[0]
        node.start()
        cairn.leader()
        new = Rpc(node.client, seconds=10)
        outcomes = {name: outcome(getattr(new, name)) for name in METHODS}
        served = [name for name, text in outcomes.items() if "has not loaded" not in text and "UNIMPLEMENTED" not in text]
        self.assertCountEqual(served, ["Status", "MemberList", "Version", "Diagnose"])
        self.assertIn("has not loaded", outcome(Rpc(node.peer).Make))
        self.assertEqual([http_get(node.client, path)[0] for path in ("/livez", "/readyz", "/debug/pprof/")], [200, 503, 503])

    def test_a_read_is_not_below_a_forwarded_response(self):
        self.follow()
        for _ in range(20):
            self.old.Put(key=b"large", value=b"x" * 2_000_000)  # Takes a while to arrive.
            forwarded = self.new.LeaseLeases().header.revision
            self.assertGreaterEqual(self.new.Range(key=b"k", serializable=True).header.revision, forwarded)

    def test_loads_again_after_etcd_compacted_past_it(self):
        for key in (b"kept", b"changed", b"deleted"):
            self.old.Put(key=key)
        self.follow()
        self.node.kill()
        self.old.Put(key=b"changed", value=b"2")
        self.old.Compact(revision=self.old.DeleteRange(key=b"deleted").header.revision, physical=True)
        self.node.start()
        wait_for(lambda: "etcd has compacted past" in self.node.log_text(), "the warning")
        wait_for(lambda: outcome(self.new.Range, key=b"kept") == "OK", "the second load")
        verify(self.etcd, self.cairn)
        watch = self.new.stream("Watch").send(create_request={**EVERYTHING, "start_revision": 5})
        self.assertEqual([watch.read().compact_revision for _ in range(2)], [0, 6])
        watch.close()

    def test_an_overdue_lease_under_a_fence_does_not_fail_other_renewals(self):
        self.follow()
        healthy, overdue = (self.old.LeaseGrant(TTL=ttl).ID for ttl in (600, 3))
        alarm = {"memberID": 7, "alarm": "CORRUPT"}
        self.old.Alarm(action="ACTIVATE", **alarm)
        wait_for(lambda: self.old.LeaseTimeToLive(ID=overdue).TTL < 0, "the lease's deadline")
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            renewals = [pool.submit(self.new.LeaseKeepAlive, ID=lease) for lease in [overdue, healthy] * 4]
            self.assertEqual([renewal.result().TTL for renewal in renewals[1::2]], [600] * 4)
            self.assertIn("etcd has the alarm CORRUPT", status(self.cairn)["blockers"][0])
            self.old.Alarm(action="DEACTIVATE", **alarm)
            self.assertEqual([renewal.result().TTL for renewal in renewals[::2]], [0] * 4)

    def test_needs_the_flag_and_etcd_only_until_the_cutover(self):
        self.old.Put(key=b"k")
        self.follow()
        flags = self.cairn.extra

        def restart(extra):
            self.node.kill()
            self.cairn.extra = extra
            self.node.start()
            self.cairn.leader()
            self.new = Rpc(self.node.client)

        restart([])
        for call in (self.new.Put, self.new.Range):
            self.assertIn("start this member with --follow-etcd", outcome(call, key=b"k"))
        self.assertIn("takeover-flag", findings(self.node))
        restart(flags)
        self.cairn.wait_ready()
        cut_over(self.cairn)
        self.etcd.nodes[0].kill()
        for revision, extra in enumerate([flags, []], 3):
            restart(extra)
            self.cairn.wait_ready()
            self.assertEqual(self.new.Put(key=b"k").header.revision, revision)

    def test_stops_when_etcd_comes_back_with_another_history(self):
        self.old.Put(key=b"k", value=b"first")
        self.follow()
        self.node.kill()
        source = self.etcd.nodes[0]
        source.kill()
        shutil.rmtree(source.data)
        source.start()
        old = Rpc(source.client)
        for key in (b"k", b"a", b"b"):
            old.Compact(revision=old.Put(key=key, value=b"second").header.revision, physical=True)
        self.node.start()
        wait_for(lambda: 'the key "k" differs' in status(self.cairn)["failure"], "the comparison")
        self.assertIn("has not loaded etcd's data", outcome(Rpc(self.node.client).Range, key=b"k"))

    def test_every_leased_key_in_a_backup_has_its_lease(self):
        self.follow()
        lease = self.old.LeaseGrant(TTL=600).ID
        self.new.Put(key=b"k", lease=lease)
        with restore(save(self.cairn), Cluster(cairnd_from_environment(), 1)) as restored:
            self.assertGreater(Rpc(restored.nodes[0].client).LeaseTimeToLive(ID=lease).TTL, 0)
        cut_over(self.cairn)
        self.assertEqual(self.new.LeaseTimeToLive(ID=lease).grantedTTL, 600)

    def test_a_leader_without_the_flag_accepts_no_write(self):
        with Cluster(cairnd_from_environment(), 3) as cairn:
            leader = cairn.leader()
            other = next(node for node in cairn.nodes if node is not leader)
            other.kill()
            other.extra = follow_flags(self.etcd)
            other.start()
            wait_for(lambda: leader.metric("cairn_migration_phase"), "the start of the takeover")
            self.assertIn("start this member with --follow-etcd", outcome(Rpc(leader.client).Put, key=b"k"))

    def test_rejects_a_cluster_that_has_data(self):
        with Cluster(cairnd_from_environment(), 1) as cairn:
            node = cairn.nodes[0]
            Rpc(node.client).Put(key=b"own")
            node.kill()
            node.extra = follow_flags(self.etcd)
            code, log = node.start_refused()
            self.assertNotEqual(code, 0)
            self.assertIn("--follow-etcd needs a new cluster", log)
            node.extra = []
            node.start()
            cairn.wait_ready()
            self.assertEqual(Rpc(node.client).Range(key=b"own").count, 1)


if __name__ == "__main__":
    suite.main()
