"""Quotas for prefixes, and what else keeps the tenants of one cluster apart."""

import json
import random

import grpc

import migration
import suite
from archive_test import ArchiveCase
from cluster import Cluster, cairnd_from_environment, http_get, wait_for
from ctl import Background, ctl
from pki import TlsCluster
from rpc import Rpc, outcome
from self_managed import run
from users import FAST, add_user, enable, login, password

NO_SPACE = "RESOURCE_EXHAUSTED etcdserver: mvcc: database space exceeded"
LARGE = bytes(100_000)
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
        return cluster

    def test_a_full_tenant_stops_nobody_else_and_recovers(self):
        first, second, third = self.shared(3, f"--quota-backend-bytes={8 << 20}").nodes
        a, root = login(second, "a"), login(first, "root")
        lease = a.LeaseGrant(TTL=600).ID
        good = a.Put(key=b"a/k", value=LARGE, lease=lease).header.revision
        calls = [a.start("Put", key=b"a/k", value=LARGE + b"x") for _ in range(200)]
        self.assertEqual(sorted(outcome(call.result) for call in calls), ["OK"] * 8 + [NO_SPACE] * 192)
        self.assertIn("database space exceeded", migration.run(
            migration.ETCDCTL, "--endpoints", third.client, "--command-timeout=60s", as_user("a"), "put", "a/k", "x" * len(LARGE),
            code=1).stderr)
        login(second, "b").Put(key=b"b/k", value=LARGE)
        self.assertEqual(list(root.Alarm().alarms), [])
        self.assertEqual(quotas(first, as_user("a")), {"a/": {
            "prefix": "a/", "bytes": 9 * (64 + 3 + len(LARGE)) + 8, "limit_bytes": 10 ** 6, "keys": 1, "limit_keys": 0,
            "requests": 202, "rejections": 193, "counting": False}})
        self.assertIn("The prefix a/ has used", self.at(first, f"doctor {as_user('root')}", code=7))
        self.assertEqual([each.prefix for each in login(first, "b").Diagnose().quotas], [b"b/"])
        self.assertNotRegex(str(login(first, "b").Diagnose()), r"\ba/")  # The name of a directory may end in "a".
        self.assertEqual(a.LeaseKeepAlive(ID=lease).TTL, 600)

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
        self.assertEqual(outcome(a.Put, key=b"a/k"), NO_SPACE)
        root.Compact(revision=revision)
        wait_for(lambda: outcome(a.Put, key=b"a/k") == "OK", "room")
        self.assertEqual(quotas(third, as_user("root"))["a/"]["bytes"], 67)
        self.assertIn("permission denied", run(first, "quota", "remove", "a/", as_user("a"), code=1))
        self.assertNotIn("prefix=", http_get(first.client, "/metrics")[1])
        run(first, "check", "--cluster", as_user("root"))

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
        last = [a.Put(key=b"a/new%d" % n, value=LARGE) for n in range(4)][-1].header.revision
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
        for prefix in (b'"}\n\x1b', b"\xff", rb"\xff"):
            run(node, "quota", "set", prefix, "--bytes=1")
        for form in ("simple", "table", "fields", "json"):
            self.assertRegex(run(node, "quota", "list", "-w", form), r"^[ -~\n]*a/[ -~\n]*$")
        series = [line for line in http_get(node.client, "/metrics")[1].splitlines() if line.startswith("cairn_quota_used_bytes")]
        self.assertEqual(len(set(series)), 4)
        for line in series:
            self.assertRegex(line, r'^\w+\{prefix="([^"\\]|\\.)+"\} \d+$')
        run(node, "quota", "remove", b"\xff")
        run(node, "put", b"\xff", "v")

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

        def check(member):
            self.assertEqual([(each["prefix"], each["bytes"], each["limit_keys"]) for each in quotas(member).values()],
                             [("a/", 68, 5)])
            self.assertEqual([outcome(Rpc(member.client).Put, key=b"a/k") for _ in range(2)], ["OK", NO_SPACE])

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
