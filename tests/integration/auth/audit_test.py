"""--audit-prefix on every route to a key. login_test.py has the records of administration."""
# ctest: TIER ci SECONDS 10

import base64
import http.client
import json
import os
import pathlib
import tempfile
import unittest

from harness import suite
from harness.client import Client
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import ctl
from harness.rpc import Rpc, outcome
from harness.users import DENIED, FAST, add_user, enable, login, prefix

KEY, VALUE = {"key": b"s/k"}, b"confidential"


class Audit(unittest.TestCase):
    def start(self, *flags):
        self.path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "audit")
        flags = [*FAST, f"--audit-log={self.path},stderr", *flags]
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), 1, flags))
        self.node, self.seen = self.cluster.nodes[0], 0
        self.root = enable(self.node)
        self.new_records()

    def records(self):
        return [json.loads(line) for line in self.path.read_text().split("\n")[:-1]]

    def new_records(self):
        """Those since the last call. A role marks their end."""
        marker = {"name": f"marker-{self.seen}"}
        self.root.RoleAdd(**marker)
        records = wait_for(lambda: (each := self.records()) and each[-1].get("request") == marker and each, self.path.read_text)
        new, self.seen = records[self.seen:-1], len(records)
        return new

    def expect(self, *expected):
        self.assertEqual([f"{each.get('operation')} {each.get('key')}" for each in self.new_records()], list(expected))

    def test_every_route(self):
        self.start("--audit-prefix=s/", "--audit-prefix=t/")
        root = self.root
        root.Put(**KEY, value=VALUE)
        root.Put(key=b"t/k")
        root.Range(**KEY, serializable=True)
        root.RangeStream(key=b"a", range_end=b"\0")
        root.Watch(create_request=prefix("s"))
        root.Changes(**KEY)
        root.PrefixSizes(prefix=b"s")
        self.expect("put s/k", "put t/k", "read s/k", "read a", "watch s/", "history s/k", "list s")

        root.Txn(compare=[{**KEY, "target": "VERSION", "version": 9}], success=[{"request_delete_range": KEY}],
                 failure=[{"request_put": {"key": b"other"}}, {"request_txn": {"success": [{"request_range": KEY}]}}])
        self.expect("compare s/k", "read s/k")

        root.Put(**KEY, ignore_value=True, prev_kv=True)
        self.expect("read s/k", "put s/k")

        session = root.Open().id
        root.Put(metadata=[("cairn-session", str(session)), ("cairn-sequence", "1")], **KEY, value=VALUE)
        root.Pipeline(session=root.Open().id, first=1, commands=[{"request_delete_range": KEY}])
        self.expect("put s/k", "delete s/k")

        root.LeaseGrant(ID=1, TTL=600)
        root.Unlock(key=root.Lock(name=b"s/lock", lease=1).key)
        leader = root.Campaign(name=b"s/vote", lease=1, value=VALUE).leader
        root.Proclaim(leader=leader, value=VALUE)
        root.Leader(name=b"s/vote")
        root.Observe(name=b"s/vote")
        root.Resign(leader=leader)
        self.expect("lock s/lock/", "delete s/lock/1", "campaign s/vote/", "put s/vote/1", "read s/vote/", "read s/vote/",
                    "delete s/vote/1")

        for key in (b"other", b"s/leased"):
            root.Put(key=key, lease=1)
        root.LeaseTimeToLive(ID=1, keys=True)
        root.LeaseRevoke(ID=1)
        self.expect("put s/leased", "list s/leased", "delete s/leased")

        gateway = http.client.HTTPConnection(self.node.client, timeout=30)
        self.addCleanup(gateway.close)
        gateway.request("POST", "/v3/kv/range", json.dumps({"key": base64.b64encode(b"t/k").decode()}),
                        {"Authorization": root.metadata[0][1]})
        gateway.getresponse().read()
        self.expect("read t/k")
        ctl(self.node.client, "--user=root:secret-of-root", "snapshot", "save", "-")
        self.assertIn(("/etcdserverpb.Maintenance/Snapshot", "read"),
                      [(each["method"], each.get("operation")) for each in self.new_records()])
        for written in (self.path.read_bytes(), self.node.log.read_bytes()):
            self.assertIn(b"s/leased", written)
            self.assertNotIn(VALUE, written)
            self.assertNotIn(base64.b64encode(VALUE), written)

    def test_a_record_says_who_did_what_and_how_it_ended(self):
        self.start("--audit-prefix=s/")
        add_user(self.root, "s", "READ")
        user, odd = login(self.node, "s"), b's/"\n\xff'
        self.new_records()
        revision = self.root.Put(key=odd).header.revision
        user.Range(**prefix("s"), revision=revision)
        self.assertEqual(outcome(user.DeleteRange, **KEY), DENIED)
        outcome(user.Range, **KEY, revision=99)
        put, read, denied, failed = self.new_records()
        self.assertEqual((put["user"], put["key"], put["revision"], put["result"]), ("root", 's/"\n\\xff', revision, "ok"))
        self.assertEqual((read["user"], read["range_end"], read["requested_revision"]), ("s", "s0", revision))
        self.assertRegex(read["address"], r"^127\.0\.0\.1:\d+$")
        self.assertEqual((denied["result"], denied["operation"], failed["result"]), ("denied", "delete", "error"))

    def test_other_keys_are_not_recorded_but_compactions_are(self):
        self.start("--audit-prefix=s/")
        revision = self.root.Put(key=b"s").header.revision
        self.root.Range(key=b"a", range_end=b"s/")
        self.root.Watch(create_request={"key": b"s0", "range_end": b"\0"})
        self.root.Alarm()
        self.root.Compact(revision=revision)
        self.assertEqual([each["method"] for each in self.new_records()], ["/etcdserverpb.KV/Compact"])

    def test_a_log_that_nobody_reads_stops_no_member(self):
        cluster = self.cluster = Cluster(cairnd_from_environment(), extra=["--audit-prefix=s/"])
        self.addCleanup(cluster.close)
        for node in cluster.nodes:
            os.mkfifo(node.log)
            self.addCleanup(os.close, os.open(node.log, os.O_RDONLY | os.O_NONBLOCK))
            node.start()
            node.log.unlink()  # A failure would wait for the end of the pipe to print it.
        cluster.wait_ready()
        for node in cluster.nodes:  # More records than a pipe holds.
            for call in [Rpc(node.client).start("Range", key=b"s/" + bytes(1000)) for _ in range(100)]:
                call.result()
        leader = cluster.leader()
        leader.kill()  # The others log the lost stream and the election.
        with Client(cluster.nodes[cluster.nodes.index(leader) - 1]) as client:
            client.put_after_kill(b"k", b"v")

    def test_a_failing_output_is_reported_and_loses_nothing(self):
        self.start("--audit-prefix=*")
        folder, moved = self.path.parent, self.cluster.directory / "moved"
        folder.rename(moved)
        self.root.Put(key=b"meanwhile")
        wait_for(lambda: self.node.metric("cairn_audit_failing") == 1, "the metric")
        self.assertIn("audit-failing", [each.check for each in self.root.Diagnose().findings])
        moved.rename(folder)
        self.expect("put meanwhile")
        wait_for(lambda: self.node.metric("cairn_audit_failing") == 0, "the metric to clear")
        self.node.process.terminate()
        self.node.wait()
        self.assertEqual([self.records()[i]["method"] for i in (0, -1)], ["start", "stop"])


if __name__ == "__main__":
    suite.main()
