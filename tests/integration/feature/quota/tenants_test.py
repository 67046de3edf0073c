"""Quotas for prefixes, and what else keeps the tenants of one cluster apart."""
# ctest: TIER ci SECONDS 100

import contextlib
import json
import os
import random
import re
import signal
import time

import grpc

from feature.recovery.archive_test import ArchiveCase
from harness import migration, suite
from harness.cluster import Cluster, cairnd_from_environment, free_ports, http_get, wait_for
from harness.ctl import Background, ctl
from harness.pki import TlsCluster
from harness.rpc import Rpc, outcome
from harness.self_managed import run
from harness.users import FAST, add_user, enable, login, password, prefix
from harness.wrong_clock import shifted_clock
from membership.force_test import add_member

NO_SPACE = "RESOURCE_EXHAUSTED etcdserver: mvcc: database space exceeded"
LARGE = bytes(100_000)
DROPPED = "set these again with 'cairnctl quota set': a/ (200 bytes, 5 keys)"
IGNORE_QUOTAS = bytes.fromhex("88c7ffff0f01")  # The field that undo adds to a transaction.


def as_user(name):
    return f"--user={name}:{password(name)}"


def quotas(node, *flags):
    """By prefix, once all are counted."""
    def counted():
        report = json.loads(run(node, "quota", "list", "-w", "json", *flags))
        return not any(each["counting"] for each in report["quotas"]) and report
    return {each["prefix"]: each for each in wait_for(counted, "the recount")["quotas"]}


class TenantsTest(ArchiveCase):
    def shared(self, nodes, *flags):
        """The users a and b have the prefixes a/ and b/."""
        cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes, [*FAST, "--election-timeout=1000", *flags]))
        root = enable(cluster.nodes[0])
        for name in "ab":
            add_user(root, name)
            run(cluster.nodes[0], "quota", "set", f"{name}/", "--bytes=1MB", as_user("root"))
        quotas(cluster.nodes[0], as_user("root"))
        return cluster

    def test_a_tenant_that_leaks_leases_is_stopped_once_they_are_scarce(self):
        first, second, _ = self.shared(3, f"--quota-backend-bytes={3 << 20}").nodes  # Scarce from 24,576 on.
        a, b, root = login(first, "a"), login(second, "b"), login(first, "root")
        add_user(root, "c")

        def grant(rpc, ids):
            for at in range(0, len(ids), 500):
                for call in [rpc.start("LeaseGrant", ID=lease, TTL=3600) for lease in ids[at:at + 500]]:
                    call.result()

        leases = range(1, 12_001)
        grant(a, leases)
        grant(login(first, "c"), range(20_000, 30_500))  # Neither this user nor root is a tenant.
        grant(root, range(40_000, 50_500))
        for node in (first, second):
            self.assertRegex(outcome(login(node, "a").LeaseGrant, TTL=60),
                             "RESOURCE_EXHAUSTED .* 12000 leases for at most 0 keys")
        b.Put(key=b"b/lock", lease=b.LeaseGrant(TTL=60).ID)
        wait_for(lambda: re.search("limit=leases .*user=a", first.log_text()), "the warning")
        self.assertIn("reuse or revoke its leases", self.at(first, f"doctor {as_user('root')}", code=7))
        self.assertEqual(a.LeaseKeepAlive(ID=leases[0]).TTL, 3600)

        for at in range(0, 1000, 100):
            a.Txn(success=[{"request_put": {"key": b"a/%d" % i, "lease": leases[i]}} for i in range(at, at + 100)])
        for call in [a.start("LeaseRevoke", ID=lease) for lease in leases[-1001:]]:
            call.result()
        self.assertEqual(outcome(a.LeaseGrant, TTL=60), "OK")
        self.assertRegex(outcome(a.LeaseGrant, TTL=60), "11000 leases for at most 1000 keys")

        a.DeleteRange(key=b"a/", range_end=b"a0")  # As a full tenant does to recover.
        a.LeaseRevoke(ID=leases[0])
        self.assertEqual(outcome(a.LeaseGrant, TTL=60), "OK")
        self.assertRegex(outcome(a.LeaseGrant, TTL=60), "11000 leases for at most 1000 keys")

    def test_a_full_tenant_stops_nobody_else_and_recovers(self):
        first, second, third = self.shared(3, f"--quota-backend-bytes={12 << 20}").nodes
        a, root = login(second, "a"), login(first, "root")
        lease = a.LeaseGrant(TTL=600).ID
        good = a.Put(key=b"a/k", value=LARGE, lease=lease).header.revision
        calls = [a.start("Put", key=b"a/k", value=LARGE + b"x") for _ in range(200)]
        self.assertEqual(sorted(outcome(call.result) for call in calls), ["OK"] * 22 + [NO_SPACE] * 178)
        self.assertIn("database space exceeded", migration.run(
            migration.ETCDCTL, "--endpoints", second.client, "--command-timeout=60s", as_user("a"), "put", "a/k",
            "x" * len(LARGE), code=1).stderr)
        login(second, "b").Put(key=b"b/k", value=LARGE)
        self.assertEqual(list(root.Alarm().alarms), [])
        self.assertEqual(quotas(first, as_user("a")), {"a/": {
            "prefix": "a/", "bytes": 23 * (64 + 3 + len(LARGE)) + 22, "limit_bytes": 10 ** 6, "keys": 1, "limit_keys": 0,
            "requests": 202, "rejections": 179, "counting": False, "live_bytes": 64 + 3 + len(LARGE) + 1}})
        self.assertIn("The prefix a/ has used", self.at(first, f"doctor {as_user('root')}", code=7))
        self.assertEqual([each.prefix for each in login(first, "b").Diagnose().quotas], [b"b/"])
        self.assertNotRegex(str(login(first, "b").Diagnose()), r"\ba/")  # The name of a directory may end in "a".
        self.assertEqual(a.LeaseKeepAlive(ID=lease).TTL, 600)
        wait_for(lambda: second.metric("cairn_prefix_quota_rejections_total") == 179, "the count of rejections")
        self.assertGreater(first.metric("cairn_prefix_quota_max_used_ratio"), 0.9)

        undo = ("undo", "a/", "--prefix", f"--to={good}", "--yes")
        self.assertEqual(outcome(root.Put, key=b"a/k", value=LARGE), NO_SPACE)
        exempt = Rpc.encode("Txn", success=[{"request_put": {"key": b"a/k", "value": LARGE}}]) + IGNORE_QUOTAS
        txn = a.channel.unary_unary("/etcdserverpb.KV/Txn")
        self.assertEqual(outcome(txn, request=exempt, timeout=30, metadata=a.metadata), NO_SPACE)
        self.assertIn("nothing was written. Root can", run(first, *undo, as_user("a"), code=1))
        self.assertIn("takes a/ above its quota", self.at(first, " ".join([*undo, as_user("root")])))
        self.assertEqual(a.Range(key=b"a/k").kvs[0].value, LARGE)
        txn(exempt, 30, login(second, "root").metadata)
        revision = a.DeleteRange(key=b"a/k").header.revision
        self.assertEqual(outcome(a.Put, key=b"a/k", value=bytes(1000)), NO_SPACE)
        root.Compact(revision=revision)
        wait_for(lambda: outcome(a.Put, key=b"a/k", value=bytes(1000)) == "OK", "room")
        self.assertEqual(quotas(third, as_user("root"))["a/"]["bytes"], 1067)
        self.assertIn("permission denied", run(first, "quota", "remove", "a/", as_user("a"), code=1))
        wait_for(lambda: "in its quota again" in second.log_text(), "the recovery in the log")
        self.assertEqual(re.findall(r"(rejects writes|quota again).* prefix=(\S+)", second.log_text()),
                         [("rejects writes", "a/"), ("quota again", "a/")])
        self.assertNotIn("prefix=", http_get(first.client, "/metrics")[1])
        run(first, "check", "--cluster", as_user("root"))

    def test_rejected_writes_stay_out_of_the_log(self):
        (node,) = self.shared(1).nodes
        a, b, root = (login(node, name) for name in ("a", "b", "root"))
        retried = {"metadata": [("cairn-session", str(a.Open().id)), ("cairn-sequence", "1")], "key": b"a/once", "value": LARGE}
        revision = a.Put(**retried).header.revision
        a.DeleteRange(key=b"a/once")
        a.Put(key=b"a/old", value=LARGE)
        a.Put(key=b"a/rest", value=bytes(899_000))
        put = {"key": b"a/new", "value": LARGE}
        before = root.Status().raftIndex
        for _ in range(100):
            self.assertEqual([outcome(a.Put, **put), outcome(a.Put, key=b"a/new", value=bytes(2000)),
                              outcome(a.Txn, compare=[{"key": b"a/new", "version": 0}], success=[{"request_put": put}])],
                             [NO_SPACE] * 3)
        self.assertLess(root.Status().raftIndex - before, 100)  # The members propose entries of their own.

        self.assertEqual(a.Put(**retried).header.revision, revision)
        foreign = b.LeaseGrant(TTL=600).ID
        b.Put(key=b"b/k", lease=foreign)
        self.assertIn("permission denied", outcome(b.Put, **put))
        self.assertIn("permission denied", outcome(a.Put, lease=foreign, **put))
        self.assertIn("lease not found", outcome(a.Put, lease=1, **put))
        self.assertIn("key not found", outcome(a.Put, ignore_lease=True, **put))
        self.assertFalse(a.Txn(compare=[{"key": b"a/old", "version": 0}], success=[{"request_put": put}]).succeeded)
        a.Put(key=b"a/old", value=LARGE)
        a.Txn(success=[{"request_put": put}, {"request_delete_range": {"key": b"a/old"}}])

    def test_a_member_that_lags_accepts_a_write_after_a_deletion(self):
        cluster = self.shared(3)
        leader = cluster.leader()
        follower = next(node for node in cluster.nodes if node is not leader)
        root, lagging = login(leader, "root"), login(follower, "a")
        root.Put(key=b"a/rest", value=bytes(990_000))
        root.Put(key=b"a/0", value=bytes(6000))
        for turn in range(10):
            put = {"key": b"a/%d" % (turn + 1), "value": bytes(6000)}
            self.assertEqual(outcome(lagging.Put, **put), NO_SPACE)
            follower.signal(signal.SIGSTOP)
            root.Put(key=b"backlog", value=LARGE * 10)
            root.DeleteRange(key=b"a/%d" % turn)
            call = lagging.start("Put", **put)
            follower.signal(signal.SIGCONT)
            self.assertEqual(outcome(call.result), "OK")

    def test_a_new_tenant_reads_no_history_of_a_reused_prefix(self):
        node, = self.shared(1).nodes
        root, old = login(node, "root"), login(node, "a")
        other = login(node, "b").Put(key=b"b/k").header.revision
        written = old.Put(key=b"a/secret/k", value=b"old").header.revision
        deleted = old.DeleteRange(key=b"a/secret/k").header.revision
        self.assertEqual(old.Range(key=b"a/secret/k", revision=written).count, 1, "a tenant reads its own history")
        root.RemoveQuota(prefix=b"a/")
        root.SetQuota(prefix=b"a/", limit_bytes=1 << 20)
        own = login(node, "a").Put(key=b"a/new").header.revision
        for _ in range(2):
            new, read = login(node, "a"), {**prefix("a"), "revision": written}
            nested = [{"request_put": {"key": b"a/k"}}, {"request_txn": {"success": [{"request_range": read}]}}]
            for call, fields in ((new.Range, read), (new.RangeStream, read), (new.Txn, {"success": [{"request_range": read}]}),
                                 (new.Txn, {"success": nested}), (new.Changes, {**prefix("a"), "first_revision": written}),
                                 (new.Pipeline, {"session": new.Open().id, "first": 1,
                                                 "commands": [{"request_txn": {"success": nested}}]})):
                self.assertIn("has been compacted", outcome(call, **fields), fields)
            for first in (0, deleted):
                self.assertEqual([each.kv.key for each in new.Changes(**prefix("a"), first_revision=first).changes], [b"a/new"])
            for selection, keys in ((["a/", "--prefix"], 1), (["a/new"], 1), (["a/secret/k"], 0)):
                report = json.loads(run(node, "history", *selection, "-w", "json", as_user("a")))
                self.assertEqual((report["from"], len(report["changes"])), (deleted, keys), selection)
            early = ctl(node.client, "history", "a/new", f"--from={written}", as_user("a"), code=1)
            self.assertIn(f"starts at revision {deleted}", early.decode())
            self.assertNotIn("secret", str(new.PrefixSizes(**{"prefix": b"a/", "from": {"revision": 1, "last_revision": own}})))
            for start, expected in ((deleted, (own, 0)), (own, (0, 1))):
                with contextlib.closing(new.stream("Watch")) as watch:
                    watch.send(create_request={**prefix("a"), "start_revision": start, "prev_kv": True}).read()
                    response = watch.read()
                    self.assertEqual((response.compact_revision, len(response.events)), expected)
            self.assertEqual(new.Range(**prefix("a"), revision=own).count, 1)
            self.assertEqual(login(node, "b").Range(key=b"b/k", revision=other).count, 1)
            self.assertEqual(login(node, "root").Range(**read).count, 1)
            node.signal(signal.SIGTERM)
            node.wait()
            node.start()
            node.cluster.wait_ready()

    def test_denied_writes_reserve_no_space(self):
        (node,) = self.shared(1, f"--quota-backend-bytes={1 << 20}").nodes
        a, root = login(node, "a"), login(node, "root")
        for _ in range(3):
            self.assertIn("permission denied", outcome(a.Put, key=b"typo", value=bytes((1 << 20) - 50_000)))
            root.Txn(failure=[{"request_put": {"key": b"k", "value": LARGE}}])

    def test_doctor_blames_no_prefix_for_leases(self):
        (node,) = self.enterContext(Cluster(cairnd_from_environment(), 1)).nodes
        rpc = Rpc(node.client)
        rpc.Put(key=b"b/k")
        for call in [rpc.start("LeaseGrant", TTL=600) for _ in range(500)]:
            call.result()
        self.stop(node)
        node.extra = ["--quota-backend-bytes=1000"]
        node.start()
        wait_for(lambda: Rpc(node.client).Alarm().alarms, "the alarm")
        wait_for(lambda: "The rest is leases" in self.at(node, "doctor", code=7), "the evidence")

    def test_the_store_shrinks_when_a_tenant_gets_its_space_back(self):
        (node,) = self.shared(1, f"--quota-backend-bytes={4 << 20}").nodes
        a, b, root = (login(node, name) for name in ("a", "b", "root"))
        generator = random.Random(1)
        for turn in range(6):
            for step in range(8):
                a.Put(key=b"a/k", value=generator.randbytes(len(LARGE)))
                revision = b.Put(key=b"b/%d/%d" % (turn, step)).header.revision
            root.Compact(revision=revision)
            quotas(node, as_user("root"))
            wait_for(lambda: root.Status().dbSize < 2 << 20, "the store to shrink")

    def test_a_tenants_undo_that_cannot_finish_deletes_nothing(self):
        (node,) = self.shared(1, "--max-txn-ops=2").nodes
        a = login(node, "a")
        good = [a.Put(key=b"a/old%d" % n, value=LARGE) for n in range(4)][-1].header.revision
        a.DeleteRange(key=b"a/", range_end=b"a0")
        last = [a.Put(key=b"a/new%d" % (n % 4), value=LARGE) for n in range(16)][-1].header.revision
        run(node, "undo", "a/", "--prefix", f"--to={good}", "--yes", as_user("a"), code=1)
        self.assertEqual(a.Range(key=b"a/").header.revision, last)
        run(node, "undo", "a/new", "--prefix", f"--to={good}", "--yes", as_user("a"))

    def test_the_commands_and_the_metrics(self):
        (node,) = self.enterContext(Cluster(cairnd_from_environment(), 1, ["--quota-metrics"])).nodes
        for size in ("", "0", "-1", "many", "1e19"):
            self.assertIn("--bytes needs", run(node, "quota", "set", "a/", f"--bytes={size}", code=128))
        self.assertIn("1 to 128 bytes", run(node, "quota", "set", "", "--bytes=1", code=1))
        self.assertIn("has no quota", run(node, "quota", "remove", "a/", code=1))
        run(node, "put", "a/k", "v")
        self.assertIn("already above", self.at(node, "quota set a/ --bytes 10 --keys 7"))
        for text, size in (("1.5 GiB", 3 << 29), ("2gi", 2 << 30), ("500MB", 500 * 10 ** 6)):
            (quota,) = json.loads(run(node, "quota", "set", "a/", f"--bytes={text}", "-w", "json"))["quotas"]
            self.assertEqual((quota["limit_bytes"], quota["limit_keys"]), (size, 7))
        self.assertIn(" 14% ", run(node, "quota", "list"))  # One of seven keys.
        self.assertIn("overlaps with 'a/'", run(node, "quota", "set", "a", "--bytes=1", code=1))
        for odd in (b'"}\n\x1b', b"\xff", rb"\xff"):
            run(node, "quota", "set", odd, "--bytes=1")
        for form in ("simple", "table", "fields", "json"):
            self.assertRegex(run(node, "quota", "list", "-w", form), r"^[ -~\n]*a/[ -~\n]*$")
        series = [line for line in http_get(node.client, "/metrics")[1].splitlines() if line.startswith("cairn_quota_used_bytes")]
        self.assertEqual(len(set(series)), 4)
        for line in series:
            self.assertRegex(line, r'^\w+\{prefix="([^"\\]|\\.)+"\} \d+$')
        run(node, "quota", "remove", b"\xff")
        run(node, "put", b"\xff", "v")

    def test_a_full_tenant_undoes_what_filled_it(self):
        (node,) = self.shared(1).nodes
        a = login(node, "a")
        good = a.Put(key=b"a/old", value=LARGE).header.revision
        a.DeleteRange(key=b"a/old")
        self.assertEqual([outcome(a.Put, key=b"a/%d" % n, value=LARGE) for n in range(10)], ["OK"] * 9 + [NO_SPACE])
        self.assertNotIn("quota", self.at(node, f"undo a/ --prefix --to={good} --yes {as_user('a')}"))
        a.Put(key=b"a/new", value=LARGE)

    def test_a_restart_does_not_delay_the_compaction(self):
        """The restarted member's clock is ahead by more than the retention, as if it had been down for that long."""
        cluster = self.enterContext(Cluster(cairnd_from_environment(), 1, ["--auto-compaction-retention=60s"]))
        (node,) = cluster.nodes
        old = [Rpc(node.client).Put(key=b"k") for _ in range(3)][-1].header.revision
        self.stop(node)
        with shifted_clock(cluster.directory, 70):
            self.start(cluster)
        Rpc(node.client).Put(key=b"k")
        wait_for(lambda: node.metric("etcd_debugging_mvcc_compact_revision") == old, "the compaction", 50)

    def snapshot_with_old_history(self):
        source = Cluster(cairnd_from_environment(), 1)
        with shifted_clock(source.directory, -1000):
            (node,) = self.enterContext(source).nodes
        for _ in range(3):
            Rpc(node.client).Put(key=b"k")
        self.at(node, f"snapshot save {source.directory}/old.db")
        return source.directory / "old.db"

    def test_a_restored_cluster_keeps_its_history_for_a_period_despite_a_restart(self):
        snapshot = self.snapshot_with_old_history()
        began = time.monotonic()
        restored = migration.restore(
            snapshot, Cluster(cairnd_from_environment(), 1, ["--auto-compaction-retention=10s"]), "--bump-revision=0")
        (node,) = restored.nodes
        os.utime(node.data / "identity", (0, time.time() - 1000))  # The first start comes long after the restore.
        self.enterContext(restored)
        Rpc(node.client).Put(key=b"k")
        self.stop(node)
        self.start(restored)
        wait_for(lambda: node.metric("etcd_debugging_mvcc_compact_revision") > 1, "the compaction", 50)
        self.assertGreater(time.monotonic() - began, 8)

    def test_a_joiner_that_leads_a_restored_cluster_keeps_its_history_for_a_period(self):
        restored = self.enterContext(
            migration.restore(self.snapshot_with_old_history(), Cluster(cairnd_from_environment(), 1), "--bump-revision=0"))
        (founder,) = restored.nodes
        Rpc(founder.client).Put(key=b"k")
        restored.extra = ["--auto-compaction-retention=6s"]  # The founder keeps its hour, so only the joiner compacts.
        began = time.monotonic()
        joiner = add_member(founder, "n2")

        def compacted_by_joiner():
            if joiner.metric("etcd_server_is_leader") != 1:
                run(founder, "move-leader", "n2", code=None)  # It fails until the joiner is a voter.
            return (joiner.metric("etcd_debugging_mvcc_compact_revision") or 0) > 1
        wait_for(compacted_by_joiner, "the compaction", 50)
        self.assertGreater(time.monotonic() - began, 4.5)  # A member knows the time of its joining only to a second.

    def test_mistakes_in_the_setup_are_reported(self):
        monitoring = f"127.0.0.1:{free_ports(1)[0]}"
        (node,) = self.shared(1, "--auto-compaction-retention=0", f"--quota-backend-bytes={20 << 20}", "--quota-metrics",
                              f"--listen-metrics-urls=http://{monitoring}").nodes
        root = login(node, "root")
        add_user(root, "role")
        root.Put(key=b"/keys/k")

        def findings(rpc):
            return {each.check: each.evidence for each in rpc.Diagnose().findings if each.check.startswith("prefix")}

        said = self.at(node, f"quota set new/ --bytes=1MB {as_user('root')}")
        self.assertEqual(re.findall("Warning: ([^,.]*)", said), ["There is no automatic compaction"])
        self.assertEqual(list(findings(root)), ["prefix-quota-no-compaction"])
        for typed, meant in (("/role/", "role/"), ("role/\r", "role/"), ("role/*", "role/"), ("Keys// ", "/keys/")):
            run(node, "quota", "set", typed, "--bytes=1", as_user("root"))
            self.assertEqual(findings(root)["prefix-quota-unused"], f"'{meant}' does, and has no quota.")
            self.assertNotIn("prefix-quota-unused", findings(login(node, "role")))
            run(node, "quota", "remove", typed, as_user("root"))
        self.assertRegex(self.at(node, f"quota set keys/ --bytes=5MB {as_user('root')}"), "(?s)matches no key.* can take 40 MB")
        self.assertIn('prefix="a/"', http_get(monitoring, "/metrics")[1])
        self.assertNotIn("prefix=", http_get(node.client, "/metrics")[1])

    def stop_etcd_and_convert(self, cluster):
        (node,) = cluster.nodes
        node.kill()
        cluster.binary = cairnd_from_environment()
        node.start()
        cluster.wait_ready()
        self.assertIn(DROPPED, node.log_text())
        self.assertIn("no automatic compaction", self.at(node, "quota set a/ --bytes 200"))

    def test_quotas_survive_each_kind_of_restore(self):
        cluster = self.start(self.members(1))
        (node,) = cluster.nodes
        self.at(node, "quota set gone/ --bytes 1")
        self.archived()
        for command in ("quota remove gone/", "quota set a/ --bytes 200 --keys 5", "put a/k 1", "put a/k 2"):
            self.at(node, command)
        self.archived()
        own, etcds = cluster.directory / "own.db", cluster.directory / "etcd.db"
        self.at(node, f"snapshot save {own}")
        migration.ctl(cluster, "snapshot", "save", etcds)
        self.stop(node)
        with migration.restore(etcds, Cluster(migration.ETCD, 1)) as etcd:
            migration.ctl(etcd, "put", "a/k", "3")
            self.stop_etcd_and_convert(etcd)
        exported = cluster.directory / "exported.db"
        self.assertIn(DROPPED, self.at(node, f"snapshot export {own} --output {exported}"))
        self.assertIn(DROPPED, self.at(node, f"snapshot restore {exported} --data-dir {cluster.directory}/1"))
        self.assertNotIn("quota", self.at(node, f"snapshot restore {etcds} --data-dir {cluster.directory}/2"))

        def check(member):
            self.assertEqual([(each["prefix"], each["bytes"], each["limit_keys"]) for each in quotas(member).values()],
                             [("a/", 68, 5)])
            self.assertEqual([outcome(Rpc(member.client).Put, key=key, value=bytes(50)) for key in (b"a/l", b"a/m")],
                             ["OK", NO_SPACE])

        for source in (own, etcds, self.flag):
            with self.subTest(source), migration.restore(source, Cluster(cairnd_from_environment(), 1)) as restored:
                check(restored.nodes[0])
        node.extra = ["--force-new-cluster", "--force-new-cluster-bump-amount=1000"]
        check(self.start(cluster).nodes[0])

    def test_the_audit_log_names_the_key_of_each_denial(self):
        log = self.archive.with_name("audit.log")
        (node,) = self.shared(1, f"--audit-log={log}").nodes
        b = login(node, "b")
        for call, fields in ((b.Range, {"key": b"a/range"}), (b.Put, {"key": b"a/put\n\xff", "value": b"hidden"}),
                             (b.DeleteRange, {"key": b"a/delete"}), (b.RangeStream, {"key": b"a/stream"}),
                             (b.Txn, {"success": [{"request_put": {"key": b"a/txn"}}]}),
                             (b.Txn, {"failure": [{"request_txn": {"success": [{"request_put": {"key": b"a/nested"}}]}}]}),
                             (b.Changes, {"key": b"a/changes"})):
            self.assertRaises(grpc.RpcError, call, **fields)
        self.assertTrue(b.Watch(create_request={"key": b"a/watch"}).canceled)
        wait_for(lambda: "a/watch" in log.read_text(), "the last record")
        self.assertEqual([each.get("key") for each in map(json.loads, log.read_text().splitlines()) if each["user"] == "b"],
                         ["a/range", "a/put\n\\xff", "a/delete", "a/stream", "a/txn", "a/nested", "a/changes", "a/watch"])
        self.assertNotIn("hidden", log.read_text())
        self.assertEqual(quotas(node, as_user("a"))["a/"]["requests"], 0)

    def test_a_ca_that_clients_and_peers_share_is_reported(self):
        for flags, reported in (([], True), (["--peer-cert-allowed-cn=member"], False)):
            with TlsCluster(1, flags, client_name="root") as cluster:
                (node,) = cluster.nodes
                run(node, "user", "add", "root", "--no-password")
                run(node, "auth", "enable")
                self.assertEqual("[shared-ca]" in run(node, "doctor"), reported)
                if reported:
                    wait_for(lambda: "share a CA" in node.log_text(), "the warning")

    def test_the_mirror_of_a_quiet_tenant_outlives_a_compaction_and_a_restart(self):
        source, destination = (self.enterContext(Cluster(cairnd_from_environment(), 1)).nodes[0] for _ in range(2))
        with Background(source.client, "make-mirror", "--prefix=a/", "--dest-prefix=a/", destination.client):
            run(source, "put", "a/1", "v")
            wait_for(lambda: ctl(destination.client, "get", "a/1"), "the copy")
            revision = [Rpc(source.client).Put(key=b"b/k") for _ in range(5)][-1].header.revision

            def sent():
                return source.metric('grpc_server_msg_sent_total{grpc_type="bidi_stream",grpc_service="etcdserverpb.Watch",'
                                     'grpc_method="Watch"}') or 0

            goal = sent() + 3
            wait_for(lambda: sent() >= goal, "progress notifications")
            Rpc(source.client).Compact(revision=revision)
            self.stop(source)
            self.start(source.cluster)
            run(source, "put", "a/2", "v")
            wait_for(lambda: ctl(destination.client, "get", "a/2"), "the mirror to go on")


if __name__ == "__main__":
    suite.main()
