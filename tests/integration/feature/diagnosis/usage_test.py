"""`cairnctl top` and `cairnctl du`, and the causes that `doctor` names."""
# ctest: TIER ci SECONDS 20

import http.client
import json
import os
import pty
import select

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.doctor import DoctorCase
from harness.pki import TlsCluster, client_files
from harness.programs import run_program, running
from harness.rpc import Rpc, outcome
from harness.users import DENIED, FAST, add_user, enable, login, password, prefix

UNPRINTABLE = b"\x1b[2J\n\xff\xe2\x80\xae/"
ESCAPED = r"\u001b[2J\n\xff\u202e/"


def as_user(name):
    return f"--user={name}:{password(name)}"


def by_name(rows):
    return {row["name"]: row for row in rows}


class UsageCase(DoctorCase):
    def command(self, *arguments):
        tls = [f"--{flag}={file}" for flag, file in zip(("cacert", "cert", "key"), client_files(self.cluster) or ())]
        return [os.environ["CAIRNCTL"], *arguments, f"--endpoints={self.cluster.nodes[0].client}", "--command-timeout=30s", *tls]

    def ctl(self, *arguments, ok=True):
        done = run_program(*self.command(*arguments), code=None, stdin=b"", timeout=60)
        self.assertEqual(done.returncode == 0, ok, done.stderr)
        return (done.stdout if ok else done.stderr).decode()

    def report(self, *arguments):
        return json.loads(self.ctl(*arguments, "-w", "json"))

    def top_with(self, load, *flags, **wanted):
        """Repeats `load`, which expires, until each list has its wanted names."""
        top = {}

        def listed():
            load()
            top.update(self.report("top", *flags))
            return all(set(names) <= by_name(top[kind]).keys() for kind, names in wanted.items())
        wait_for(listed, lambda: f"{wanted} in {top}")
        return top

    def evidence(self, check, *flags):
        findings = json.loads(self.doctor(self.cluster.nodes[0], "-w", "json", *flags).stdout or "{}").get("findings", [])
        return " ".join(each["evidence"] for each in findings if each["check"] == check)


class TopTest(UsageCase):
    def test_covers_the_cluster_and_needs_root(self):
        first, second, third = self.start(extra=FAST)
        root = enable(first)
        add_user(root, "ann")
        add_user(root, "bob")
        ann, bob = login(second, "ann"), login(third, "bob")

        def load():
            ann.Put(key=b"ann/large/1", value=bytes(500_000))
            bob.Txn(success=[{"request_range": {"key": b"bob/k"}}])
        top = self.top_with(load, as_user("root"), users=["ann", "bob"], prefixes=["ann/large/", "bob/"])
        self.assertGreaterEqual(by_name(top["users"])["ann"]["received_bytes_per_second"], 50_000)
        self.assertLess(by_name(top["users"])["bob"]["received_bytes_per_second"], 50_000)
        self.assertGreater(by_name(top["users"])["bob"]["mean_wait_seconds"], 0)

        self.assertIn("needs the root role", self.ctl("top", as_user("bob"), ok=False))
        for local in (False, True):
            load()
            self.assertNotRegex(str(bob.Diagnose(local=local)), r"(users|clients|connections|prefixes) \{")

        third.kill()
        self.cluster.wait_ready([first, second])
        self.assertIn("n3", by_name(self.report("top", as_user("root"))["missing"]))
        self.assertIn("Without n3: ", self.ctl("top", as_user("root")))

    def check_addresses(self, node, web):
        self.addCleanup(web.close)
        web.connect()
        rpc = Rpc(node.client, [("cairn-client-bin", b"claimed:1"), ("cairn-handoff", "1")], client_files(self.cluster))

        def load():
            web.request("POST", "/v3/kv/put", '{"key": "aw=="}')
            web.getresponse().read()
            rpc.Put(key=b"grpc")
            self.ctl("put", "ctl", "v")
        top = self.top_with(load, connections=["%s:%d" % web.sock.getsockname()], prefixes=["k", "grpc", "ctl"])
        self.assertEqual(by_name(top["clients"]).keys(), {"127.0.0.1", "127.0.0.2"})
        self.assertGreaterEqual(len(top["connections"]), 3)

    def test_addresses(self):
        node, = self.start(nodes=1)
        self.check_addresses(node, http.client.HTTPConnection(node.client, timeout=30, source_address=("127.0.0.2", 0)))

    def test_addresses_behind_tls(self):
        node, = self.start(TlsCluster(nodes=1))
        web = http.client.HTTPSConnection(node.client, timeout=30, source_address=("127.0.0.2", 0), context=node.context)
        self.check_addresses(node, web)

    def test_streams(self):
        rpc = Rpc(self.start(nodes=1)[0].client)

        def load():
            puts = [{"request_put": {"key": key, "value": bytes(size)}} for key, size in ((b"a/1", 100_000), (b"b/1", 1))]
            rpc.Pipeline(session=rpc.Open(ttl=60).id, first=1, commands=puts)
            rpc.RangeStream(key=b"Z/", range_end=b"c")
            rpc.Range(key=b"\0", range_end=b"\0")
        rows = by_name(self.top_with(load, prefixes=["a/", "b/", "Z/", "(all keys)"])["prefixes"])
        self.assertGreater(rows["a/"]["received_bytes_per_second"], 100 * rows["b/"]["received_bytes_per_second"])
        self.assertGreaterEqual(rows["Z/"]["sent_bytes_per_second"], 10_000)

    def test_a_stalled_watcher(self):
        node, = self.start(nodes=1)
        rpc, watch = Rpc(node.client), Rpc(node.client, seconds=120).stream("Watch")
        self.addCleanup(watch.close)
        watch.send(create_request=prefix("idle")).read()
        watch.send(create_request=prefix("w")).read()

        def lagging():
            rpc.Put(key=b"w/deeper/k", value=bytes(1 << 20))
            return [row for row in self.report("top")["prefixes"] if row["watch_lag_revisions"] >= 3]
        self.assertEqual(list(by_name(wait_for(lagging, "watch lag"))), ["w/"])

    def test_refreshes_in_a_terminal(self):
        rpc = Rpc(self.start(nodes=1)[0].client)
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        self.enterContext(running(*self.command("top", "--interval=100ms"), stdout=theirs))
        screen = bytearray()

        def refreshed():
            rpc.Put(key=UNPRINTABLE)
            if select.select([ours], [], [], 0)[0]:
                screen.extend(os.read(ours, 1 << 16))
            return screen.count(ESCAPED.encode()) >= 2
        wait_for(refreshed, lambda: f"two screens in {screen}")
        self.assertNotIn(b"\x1b[2J", screen)

    def test_doctor_names_a_flood(self):
        cluster = Cluster(cairnd_from_environment(), nodes=1)
        node, = cluster.nodes
        run = node.run
        strace = ["strace", "-D", "-f", "--seccomp-bpf", "-o/dev/null", "-etrace=fdatasync",
                  "-einject=fdatasync:delay_enter=200ms"]
        node.run = lambda arguments, preexec: run([*strace, *arguments], preexec)
        self.start(cluster)
        rpc = Rpc(node.client)

        def overloaded(keys=b"flood/%d"):
            for call in [rpc.start("Put", key=keys % i) for i in range(1000)]:
                call.result()
            return self.evidence("overload")
        self.assertNotIn("prefix", wait_for(lambda: overloaded(b"flat%d"), "an overload", 120))
        self.assertRegex(wait_for(overloaded, "an overload", 120), r"client 127.0.0.1 \(100 %\), connection .*, prefix flood/")


class DuTest(UsageCase):
    def test_sizes_are_exact_across_pages(self):
        rpc = Rpc(self.start(nodes=1)[0].client)
        resources = {"/registry/events/": 900_000, "/registry/example.com/widgets/": 100_000, "/registry/pods/": 10}
        expected = []
        for name, size in resources.items():
            history = sum(rpc.Put(key=f"{name}ns{i % 2}/{i % 22}".encode(), value=bytes(size), prev_kv=True).prev_kv.ByteSize()
                          for i in range(25))
            deleted = rpc.DeleteRange(key=f"{name}ns0/2".encode(), range_end=f"{name}ns2".encode(), prev_kv=True)
            history += sum(kv.ByteSize() + type(kv)(key=kv.key, mod_revision=deleted.header.revision).ByteSize()
                           for kv in deleted.prev_kvs)
            live = rpc.Range(**prefix(name[:-1])).kvs
            expected.append({"name": name, "keys": 6, "live_bytes": sum(kv.ByteSize() for kv in live), "history_bytes": history})
        for arguments in ([], ["/registry"], ["/registry/", "--depth=1"]):
            self.assertEqual(self.report("du", *arguments)["prefixes"], expected)
        self.assertEqual(list(by_name(self.report("du", "/registry/pods/")["prefixes"]).keys() - {"/registry/pods/ns0/"}),
                         ["/registry/pods/ns1/"])
        self.assertRegex(self.ctl("du", "--limit=1"), r" 6 .* /registry/events/\n +12 .*\(others\)\n +18 .*\(total\)\n$")
        page = rpc.PrefixSizes()
        self.assertEqual([size.keys for size in page.sizes], [1])
        self.assertLess(page.ByteSize(), 200)

        rpc.Compact(revision=deleted.header.revision)
        self.assertEqual(self.report("du")["prefixes"], [{**row, "history_bytes": 0} for row in expected])
        self.assertFalse(rpc.PrefixSizes(**{"from": {"revision": 5, "last_revision": 1 << 62}}).HasField("next"))

    def test_a_large_deletion_takes_several_pages(self):
        rpc = Rpc(self.start(nodes=1)[0].client)
        for i in range(20):
            rpc.Put(key=b"a/%d" % i, value=bytes(1 << 20))
        revision = rpc.DeleteRange(**prefix("a")).header.revision
        self.assertEqual(rpc.PrefixSizes(**{"from": {"revision": revision, "last_revision": revision}}).next.change, 16)
        self.assertEqual(self.report("du")["total"]["history_bytes"] >> 20, 20)

    def test_a_page_ends_among_deleted_keys(self):
        rpc = Rpc(self.start(nodes=1, extra=["--max-txn-ops=1000"])[0].client)
        for i in range(70):
            rpc.Txn(success=[{"request_put": {"key": b"b/%d/%d" % (i, n)}} for n in range(1000)])
        self.assertEqual(self.report("du")["total"]["keys"], 70_000)
        rpc.DeleteRange(**prefix("b"))
        rpc.Put(key=b"a")
        rpc.Put(key=b"c")
        first = rpc.PrefixSizes()
        self.assertEqual([size.prefix for size in first.sizes], [b"a"])
        second = rpc.PrefixSizes(**{"from": {"key": first.next.key}})
        self.assertTrue(b"b/" < first.next.key < second.next.key < b"c" and not second.sizes, second)
        self.assertEqual(self.report("du")["total"]["keys"], 2)

    def test_permissions(self):
        node, = self.start(nodes=1, extra=FAST)
        root = enable(node)
        add_user(root, "bob", "READ")
        for key in (b"ann/k", b"bob/k", b"bobby/k") * 2:
            root.Put(key=key)
        self.assertEqual(list(by_name(self.report("du", "bob/", as_user("bob"))["prefixes"])), ["bob/k"])
        bob = login(node, "bob")
        for other in (b"", b"bob", b"ann/"):
            self.assertEqual(outcome(bob.PrefixSizes, prefix=other), DENIED)
        for start, names in ((b"a", [b"bob/k"]), (b"bobby", [])):
            self.assertEqual([size.prefix for size in bob.PrefixSizes(prefix=b"bob/", **{"from": {"key": start}}).sizes], names)

    def test_odd_keys_and_bad_arguments(self):
        rpc = Rpc(self.start(nodes=1)[0].client)
        self.assertEqual(self.report("du")["prefixes"], [])
        for key in (b"\0", b"\xff\xff", UNPRINTABLE):
            rpc.Put(key=key)
        self.assertEqual(self.report("du")["total"]["keys"], 3)
        self.assertEqual(list(by_name(self.report("du", b"\xff")["prefixes"])), [r"\xff\xff"])
        self.assertIn(ESCAPED, self.ctl("du"))
        for command, flag in (("du", "--depth=-1"), ("du", "--limit=-1"), ("top", "--limit=0"), ("top", "--interval=0s")):
            self.assertIn(flag.split("=")[0], self.ctl(command, flag, ok=False))

    def test_doctor_names_what_fills_the_quota(self):
        node, = self.start(nodes=1, extra=[*FAST, "--quota-backend-bytes=4000000"])
        root = enable(node)
        add_user(root, "bob")
        root.Put(key=b"/registry/pods/ns/a")
        wait_for(lambda: outcome(root.Put, key=b"/registry/secrets/ns/a", value=os.urandom(300_000)) != "OK", "a full store")
        for check in ("alarm", "quota"):
            wait_for(lambda: "history: /registry/secrets/ (99 %)" in self.evidence(check, as_user("root")), "the largest prefix")
        self.assertNotIn("registry", str(login(node, "bob").Diagnose()))


if __name__ == "__main__":
    suite.main()
