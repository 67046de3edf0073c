"""`cairnctl history`, `diff` and `undo`, and the times and users behind them."""
# ctest: TIER ci SECONDS 50

import base64
import datetime
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL, Background, ctl
from harness.programs import environment, run, run_program
from harness.rpc import Rpc, outcome
from harness.users import DENIED, FAST, add_user, enable, login, password, prefix
from harness.wrong_clock import shifted_clock

APP = ("app/", "--prefix")


def history(node, *arguments):
    return json.loads(ctl(node.client, "history", *arguments, "-w", "json"))["changes"]


def keys_of(items):
    return [base64.b64decode(item["key"]).decode() for item in items]


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")


def suggested(output):
    return re.findall(rb"--from \d+ --to \d+", output)[-1].split()


class HistoryCase(unittest.TestCase):
    def start(self, *flags, nodes=1):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes, [*FAST, *flags]))
        self.node = self.cluster.nodes[0]
        self.rpc = Rpc(self.node.client)

    def ctl(self, *arguments, **options):
        return ctl(self.node.client, *arguments, **options)

    def put(self, lease=0, **values):
        """Writes below app/, and returns the last revision as an argument."""
        for key, value in values.items():
            response = self.rpc.Put(key=b"app/" + key.encode(), value=value.encode(), lease=lease)
        return str(response.header.revision)

    def wipe(self):
        return self.rpc.DeleteRange(**prefix("app")).header.revision

    def state(self, revision=0):
        return {kv.key[4:].decode(): kv.value.decode() for kv in self.rpc.Range(**prefix("app"), revision=int(revision)).kvs}

    def undo_after(self, interference, *arguments):
        """Calls `interference` between the plan and the confirmation. Returns the exit code and all output."""
        with Background(self.node.client, "undo", *APP, *arguments) as undo:
            undo.expect(b"[y/N]")
            interference()
            undo.process.communicate(b"y\n", timeout=60)
            return undo.process.returncode, undo.output()


class HistoryTest(HistoryCase):
    def test_members_agree_on_times_and_users_also_after_a_crash(self):
        self.start(nodes=3)
        root = enable(self.node)
        add_user(root, "app")
        as_app = ("--user", f"app:{password('app')}")
        root.Put(key=b"app/a")
        ctl(self.cluster.nodes[1].client, "del", "app/a", *as_app)
        ctl(self.cluster.nodes[2].client, "put", "--from-file", "-", *as_app, stdin=b"app/b\tpipelined\n")
        login(self.node, "app").Lock(name=b"app/lock", lease=root.LeaseGrant(TTL=3).ID)
        wait_for(lambda: root.Range(**prefix("app")).count == 1, "the lease to expire")
        changes = history(self.node, *APP, *as_app)
        self.assertEqual([(change["user"], change["type"]) for change in changes],
                         [("root", "PUT"), ("app", "DELETE"), ("app", "PUT"), ("app", "PUT"), (None, "EXPIRE")])
        times = [change["time"] for change in changes]
        self.assertEqual(times, sorted(filter(None, times)))
        self.assertEqual(history(self.node, *APP, *as_app, "--from", times[3]), changes[4:])
        self.node.kill()
        self.node.start()
        self.cluster.wait_ready()
        for node in self.cluster.nodes:
            self.assertEqual(history(node, *APP, *as_app), changes)

    def test_a_backup_carries_the_times(self):
        self.start()
        self.put(a="1", b="2")
        changes, backup = history(self.node, *APP), self.cluster.directory / "backup"
        self.ctl("snapshot", "save", backup)
        self.node.kill()
        self.node.data = self.cluster.directory / "restored"
        self.ctl("snapshot", "restore", backup, "--bump-revision=0", "--data-dir", self.node.data, "--name", self.node.name,
                 "--initial-cluster", self.cluster.founders, "--initial-advertise-peer-urls", self.node.peer_url)
        self.node.start()
        self.cluster.wait_ready()
        self.assertEqual(history(self.node, *APP), changes)

    def test_permissions(self):
        self.start()
        good = self.put(a="1")
        self.put(a="2")
        add_user(enable(self.node), "app", "READ")
        as_app = ("--user", f"app:{password('app')}")
        self.assertEqual(outcome(login(self.node, "app").Changes, key=b"app/", range_end=b"b"), DENIED)
        for command in (("history",), ("diff", "--from", good), ("undo", "--dry-run", "--to", good)):
            self.assertIn(b"app/a", self.ctl(*command, *APP, *as_app))
            self.assertIn(b"permission denied", self.ctl(*command, "app", "--prefix", *as_app, code=1))
            self.assertIn(b"user name is empty", self.ctl(*command, *APP, code=1))
        self.assertIn(b"permission denied", self.ctl("undo", *APP, "--to", good, "--yes", *as_app, code=1))

    def test_text_is_safe_and_shows_where_values_differ(self):
        self.start()
        first = self.put(long="x" * 100 + "old", gone="1", same="1")
        self.put(long="x" * 100 + "new", same="1")
        self.rpc.DeleteRange(key=b"app/gone")
        self.rpc.Put(key=b"app/\x1b[2J\n", value=b"\xff\r" + "\u202e".encode())
        self.assertEqual(self.ctl("diff", *APP, "--from", first).decode().splitlines(), [
            r'+ "app/\x1b[2J\n" "\xff\r\u202e"', '- app/gone "1"',
            '~ app/long ..."xxxxxxxxxxxxxxxxold" (103 bytes) -> ..."xxxxxxxxxxxxxxxxnew" (103 bytes)'])
        self.assertRegex(self.ctl("history", *APP), rb"\A([ -~]+\n){7}\Z")

    def test_bad_moments_name_the_cause_and_the_span(self):
        self.start()
        self.put(a="1", b="1", c="1")
        self.rpc.Compact(revision=3)
        for moment, cause in (("2", b"compacted"), ("5", b"future"), ("1h", b"before the oldest"),
                              ("2999-01-01T00:00:00Z", b"future")):
            self.assertRegex(self.ctl("undo", *APP, "--yes", "--to", moment, code=1), cause + rb".*revisions 3 to 4, with times")
        for flags, cause in ((("--to", "2026-03-01T14:05:00"), b"no time zone"), ((), b"needs --to"),
                             (("--to", "2026-03-01T14:05:00"), b"the cluster keeps revisions"),
                             (("--to=",), b"not a moment"), (("--from=3", "--to=4"), b"before --to"),
                             (("--to=3", "--kubernetes-namespace="), b"needs one name")):
            self.assertIn(cause, self.ctl("undo", *APP, "--yes", *flags, code=128))
        self.assertEqual([(change["revision"], change["time"]) for change in history(self.node, "app/a")], [(2, None)])
        self.assertEqual([bool(change["time"]) for change in history(self.node, "app/b")], [True])

    def test_a_moment_with_spaces_works_in_quotes_and_is_never_a_range_end(self):
        self.start()
        self.put(a="1", b="1")
        for words in (("2", "min"), ("2", "months"), ("1s", "ago"), ("2026-03-01", "14:05:00Z")):
            self.assertIn(b"needs quotes", self.ctl("undo", "app/a", "--yes", "--to", *words, code=128))
        self.assertIn(b"needs quotes", self.ctl("undo", "--kubernetes-namespace=a", "--to", "2", "h", code=128))
        for arguments in (("a", "m", "--from", "1"), ("--from", "1", "a", "m"), (*APP, "--from", "1 week ago")):
            self.assertEqual(len(history(self.node, *arguments)), 2)
        self.assertEqual(history(self.node, "--from", "1", "m"), [])

    def test_pages_are_bounded_and_complete(self):
        self.start()
        names = [f"{i:02}" + "k" * 100_000 for i in range(25)]
        self.put(**dict.fromkeys(names, ""))
        deletion = self.wipe()
        page = self.rpc.Changes(**prefix("app"), first_revision=deletion)
        self.assertEqual((len(page.changes), page.next_revision, page.next_change), (11, deletion, 11))
        self.assertTrue(keys_of(history(self.node, *APP)) == [f"app/{name}" for name in names] * 2)

    def test_a_kubernetes_namespace_selects_only_its_keys(self):
        self.start()
        inside = ["namespaces/specs", "pods/specs/a", "services/specs/specs/a", "example.com/widgets/specs/a"]
        outside = ["namespaces/specs2", "pods/other/specs", "services/specs/other/a", "example.com/specs/a", "minions/specs", ""]
        for key in inside + outside:
            self.rpc.Put(key=f"/registry/{key}".encode())
        self.assertEqual(keys_of(history(self.node, "--kubernetes-namespace=specs")), [f"/registry/{key}" for key in inside])


class UndoTest(HistoryCase):
    def test_one_transaction_of_the_keys_that_differ_and_its_undo(self):
        self.start()
        good = self.put(deleted="", changed="1", same="1")
        self.rpc.DeleteRange(key=b"app/deleted")
        self.rpc.Put(key=b"outside")
        bad = self.put(changed="2", same="1", created="")
        self.assertIn(b"1 to create, 1 to change, 1 to delete", self.ctl("undo", *APP, "--to", good, "--dry-run", "--yes"))
        for reply in (b"", b"\n", b"no\n"):
            self.assertIn(b"nothing was written", self.ctl("undo", *APP, "--to", good, stdin=reply, code=1))
        watch = self.rpc.stream("Watch").send(create_request={"key": b"\0", "range_end": b"\0", "start_revision": int(bad) + 1})
        self.addCleanup(watch.close)
        watch.read()
        output = self.ctl("undo", *APP, "--to", good, stdin=b"y\n")
        self.assertEqual([(event.kv.key, event.kv.mod_revision) for event in watch.read().events],
                         [(key, int(bad) + 1) for key in (b"app/created", b"app/deleted", b"app/changed")])
        self.assertEqual(self.state(), self.state(good))
        self.ctl("undo", *APP, "--yes", *suggested(output))
        self.assertEqual(self.state(), self.state(bad))

    def test_a_conflict_stops_a_single_transaction(self):
        self.start()
        good = self.put(a="1", b="1")
        self.put(a="2", b="2")
        code, output = self.undo_after(lambda: self.put(a="newer"), "--to", good)
        self.assertEqual((code, self.state()), (1, {"a": "newer", "b": "2"}))
        self.assertIn(b"! app/a is skipped", output)
        self.ctl("undo", *APP, "--yes", *suggested(output), code=1)
        self.assertEqual(self.state(), {"a": "newer", "b": "1"})

    def test_several_transactions_skip_conflicts_and_ended_leases(self):
        self.start("--max-txn-ops=2")
        ended, ending, alive = (self.rpc.LeaseGrant(TTL=600).ID for _ in range(3))
        self.put(ended, a="1")
        self.put(ending, b="1")
        self.put(alive, c="1")
        good = self.put(d="1", e="1")
        self.wipe()
        self.rpc.LeaseRevoke(ID=ended)
        code, output = self.undo_after(lambda: (self.put(d="newer"), self.rpc.LeaseRevoke(ID=ending)), "--to", good,
                                       "--include-leased")
        self.assertEqual((code, self.state()), (1, {"c": "1", "d": "newer", "e": "1"}))
        self.assertEqual(re.findall(rb"! app/(.) is skipped: (its lease|it has changed)", output),
                         [(b"a", b"its lease"), (b"b", b"its lease"), (b"d", b"it has changed")])
        self.assertEqual(self.rpc.Range(key=b"app/c").kvs[0].lease, alive)

    def test_keys_of_live_leases_stay_unless_they_are_included(self):
        self.start()
        a, b = (self.rpc.LeaseGrant(TTL=600).ID for _ in range(2))
        self.put(a, leader="a", claim="a", status="old", overwritten="a")
        good = self.put(config="good")
        self.put(config="bad", overwritten="bad")
        self.put(a, status="new")
        for key in (b"app/leader", b"app/claim"):
            self.rpc.DeleteRange(key=key)
        self.put(b, leader="b", member="b")
        self.assertIn(b"4 of 6 keys could not be taken back", self.ctl("undo", *APP, "--to", good, "--yes", code=1))
        self.assertEqual(self.state(), {"config": "good", "overwritten": "a", "status": "new", "leader": "b", "member": "b"})
        skipped = json.loads(self.ctl("undo", *APP, "--to", good, "--dry-run", "--include-locks", "-w=json"))["skipped"]
        self.assertEqual([each["reason"] for each in skipped], ["leased"] * 4)
        self.ctl("undo", *APP, "--to", good, "--yes", "--include-leased")
        self.assertEqual(self.state(), self.state(good))

    def test_a_value_that_stays_because_its_lease_has_ended_is_a_failure(self):
        self.start()
        ended = self.rpc.LeaseGrant(TTL=600).ID
        good = self.put(ended, a="1")
        self.put(a="bad")
        self.rpc.LeaseRevoke(ID=ended)
        self.assertIn(b"1 of 1 keys", self.ctl("undo", *APP, "--to", good, "--yes", code=1))

    def test_the_events_of_a_kubernetes_namespace_come_back_with_their_lease(self):
        self.start()
        key = b"/registry/events/shop/a"
        good = self.rpc.Put(key=key, lease=self.rpc.LeaseGrant(TTL=600).ID).header.revision
        self.rpc.DeleteRange(key=key)
        self.ctl("undo", "--kubernetes-namespace=shop", f"--to={good}", "--yes")
        self.assertEqual(self.rpc.Range(key=key).count, 1)

    def test_locks_are_neither_revived_nor_taken_from_their_holders(self):
        self.start()
        for lease in (10, 11, 12):
            self.rpc.LeaseGrant(ID=lease, TTL=600)
        released = self.rpc.Lock(name=b"app/lock", lease=10).key
        self.rpc.Campaign(name=b"app/leader", lease=12, value=b"me")
        good = self.put(a="1")
        self.put(**{"a": "2", "leader/c": "without its lease"})
        self.rpc.Unlock(key=released)
        self.rpc.Lock(name=b"app/lock", lease=11)
        skipped = json.loads(self.ctl("undo", *APP, "--to", good, "--dry-run", "-w=json"))["skipped"]
        self.assertIn(b"2 of 4 keys", self.ctl("undo", *APP, "--to", good, "--yes", "--include-leased", code=1))
        self.assertEqual(self.state(), {"a": "1", "leader/c": "me", "lock/b": ""})
        self.assertEqual([each["reason"] for each in skipped], ["lock"] * 2)
        self.ctl("undo", *APP, "--to", good, "--yes", "--include-locks")
        self.assertEqual(self.state(), {"a": "1", "leader/c": "me", "lock/a": ""})

    def test_writes_of_others_between_its_transactions_are_named(self):
        self.start("--max-txn-ops=1")
        good = self.put(**{str(i): "" for i in range(20)})

        def warns():
            self.wipe()
            with Background(self.node.client, "undo", *APP, "--to", good, "--yes") as undo:
                while undo.process.poll() is None:
                    self.put(other="")
                return b'to keys such as "app/other"\n' in undo.output()

        wait_for(warns, "a write between two transactions")

    def test_a_young_cluster_is_listed_but_not_emptied(self):
        self.start()
        self.assertEqual(history(self.node, *APP, "--from=1h"), [])
        self.put(a="1")
        self.assertEqual(self.ctl("diff", *APP, "--from=1h"), b'+ app/a "1"\n')
        self.assertIn(b"was empty", self.ctl("undo", *APP, "--to=1h", "--yes", code=1))

    def test_many_leases(self):
        self.start()
        for call in [self.rpc.start("LeaseGrant", ID=i, TTL=600) for i in range(1, 301)]:
            call.result()
        for first in (1, 101, 201):
            puts = [{"request_put": {"key": b"app/%03d" % i, "lease": i}} for i in range(first, first + 100)]
            good = self.rpc.Txn(success=puts).header.revision
        self.wipe()
        self.rpc.LeaseRevoke(ID=299)
        result = json.loads(self.ctl("undo", *APP, f"--to={good}", "--yes", "--include-leased", "-w", "json"))
        self.assertEqual((result["written"], result["transactions"], keys_of(result["skipped"])), (299, 3, ["app/299"]))

    def test_resuming_keeps_what_changed_in_between(self):
        self.start("--max-txn-ops=2")
        good = self.put(a="1", b="1", c="1", d="1")
        self.wipe()
        self.rpc = enable(self.node)
        add_user(self.rpc, "app", "READ")
        self.rpc.RoleGrantPermission(name="app", perm={"permType": "WRITE", "key": b"app/a", "range_end": b"app/c"})
        error = self.ctl("undo", *APP, "--to", good, "--yes", "--user", f"app:{password('app')}", code=1)
        self.assertEqual(self.state(), {"a": "1", "b": "1"})
        self.assertIn(b'"app/c"', error)
        self.put(a="newer", d="newer", e="newer")
        error = self.ctl("undo", *APP, "--yes", *suggested(error), "--user", f"root:{password('root')}", code=1)
        self.assertIn(b"back already (1)", error)
        self.assertEqual(self.state(), {"a": "newer", "b": "1", "c": "1", "d": "newer", "e": "newer"})

    def test_large_values_go_through_a_file_and_within_the_request_limit(self):
        self.start("--max-request-bytes=1000000")
        values = {f"k{i}": str(i % 10) * 400_000 for i in range(24)}
        good = self.put(**values, z="x" * (1_000_000 - 13))  # The largest put.
        self.wipe()
        code, output = self.undo_after(lambda: None, "--to", good)
        self.assertEqual(code, 1)
        self.assertRegex(output, rb"app/z is skipped: .*max-request-bytes\nWrote 24 keys in 12 transactions")
        self.assertTrue(self.state() == values)

    def test_a_member_with_lower_limits_takes_over(self):
        self.start("--max-txn-ops=8")
        good = self.put(**dict.fromkeys("abcdefghij", "1"))
        self.wipe()

        def restart():
            self.node.kill()
            self.cluster.extra = ["--max-txn-ops=3"]
            self.node.start()
            self.cluster.wait_ready()
            self.rpc = Rpc(self.node.client)

        code, output = self.undo_after(restart, "--to", good, "--dial-timeout=30s", "--command-timeout=30s")
        self.assertEqual((code, self.state()), (0, self.state(good)), output)

    def test_random_revisions(self):
        self.start("--max-txn-ops=3")
        rng = random.Random(1)
        for _ in range(12):
            self.rpc.DeleteRange(key=b"app/%d" % rng.randrange(5), range_end=b"app/%d" % rng.randrange(10))
            target = rng.randint(1, int(self.put(**{str(rng.randrange(20)): rng.choice(["", "a"]) for _ in range(8)})))
            differing = sorted({f"app/{key}" for key, _ in self.state().items() ^ self.state(target).items()})
            self.assertEqual(keys_of(json.loads(self.ctl("diff", *APP, f"--from={target}", "-w=json"))["differences"]), differing)
            self.assertEqual(json.loads(self.ctl("undo", *APP, f"--to={target}", "--yes", "-w=json"))["written"], len(differing))
            self.assertEqual(self.state(), self.state(target))


class WrongClockTest(HistoryCase):
    def start_with_slow_clock(self, nodes):
        """Only the first member's clock is slow."""
        self.cluster = Cluster(cairnd_from_environment(), nodes, FAST)
        self.addCleanup(self.cluster.close)
        self.node, *others = self.cluster.nodes
        with shifted_clock(self.cluster.directory, -5):
            self.node.start()
        for node in others:
            node.start()
        self.cluster.wait_ready()
        self.rpc = Rpc(self.node.client)

    def make_mistake(self):
        """Returns a time between a good value and a bad one. By the slow clock, both precede it."""
        self.put(a="good")
        time.sleep(0.3)  # A corrected clock is only as exact as the calls that measured it.
        moment = now()
        time.sleep(0.3)
        self.put(a="mistake")
        return moment

    def wait_for_finding(self, text):
        command = [CAIRNCTL, "--endpoints", self.node.client, "doctor", "-w", "json"]
        wait_for(lambda: re.search(f"(?s)clock-differs.*{text}", run(*command, code=None)), "doctor's finding")

    def test_a_member_gives_its_writes_the_time_of_the_majority(self):
        self.start_with_slow_clock(3)
        self.wait_for_finding("s behind the majority")
        wait_for(lambda: [node.metric("cairn_clock_differs") for node in self.cluster.nodes] == [1, 0, 0], "the metric")
        self.assertIn("the clock differs from the peers' clocks", self.node.log_text())
        self.ctl("undo", *APP, "--yes", "--to", self.make_mistake())
        self.assertEqual(self.state(), {"a": "good"})

    def test_without_a_majority_writes_get_no_time(self):
        self.start_with_slow_clock(2)
        wait_for(lambda: self.node.metric("cairn_clock_differs"), "the metric")
        self.wait_for_finding("no majority")
        self.assertIn(b"have no time", self.ctl("undo", *APP, "--yes", "--to", self.make_mistake(), code=1))
        self.assertIn(b"not a duration", self.ctl("undo", *APP, "--yes", "--to=1s", code=1))

    def test_a_time_is_rejected_if_the_clock_of_cairnctl_changes_its_meaning(self):
        self.start_with_slow_clock(1)
        moment = self.make_mistake()
        for command in (("undo", "--yes", "--to"), ("diff", "--from"), ("history", "--from"), ("history", "--to")):
            self.assertIn(b"is ambiguous", self.ctl(*command, moment, *APP, code=1))
        self.assertEqual(self.ctl("diff", *APP, "--from=1ms"), b"")
        self.assertEqual(self.ctl("diff", *APP, "--from", now()), b"")


class ArchivedHistoryTest(HistoryCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.directory / "key").write_text(os.urandom(32).hex())
        self.archive = (f"--archive={self.directory}/archive", f"--archive-key-file={self.directory}/key")
        self.start(*self.archive)
        self.wait_for_archive(1)

    def wait_for_archive(self, revision):
        command = [CAIRNCTL, "history", "none", f"--to={revision}", *self.archive]
        wait_for(lambda: run_program(*command, code=None).returncode == 0, "the archive")

    def test_beyond_compaction_and_without_a_cluster(self):
        good = self.put(a="1", b="1")
        self.assertEqual(len(history(self.node, *APP)), 2)
        bad = self.wipe()
        last = self.put(c="later")
        changes = history(self.node, *APP)
        self.rpc.Compact(revision=int(last), physical=True)
        self.wait_for_archive(last)
        self.assertIn(b"--archive", self.ctl("diff", *APP, "--from", good, code=1))
        self.assertEqual(history(self.node, *APP, *self.archive, "--to", last), changes)
        self.assertEqual(history(self.node, *APP, *self.archive, "--from", good, f"--to={bad}"), changes[2:4])
        self.assertEqual(self.ctl("diff", *APP, "--from", good, *self.archive), b'- app/a "1"\n- app/b "1"\n+ app/c "later"\n')
        self.ctl("undo", *APP, f"--from={bad}", "--to", changes[1]["time"], "--yes", *self.archive)
        self.assertEqual(self.state(), {"a": "1", "b": "1", "c": "later"})
        self.node.kill()
        self.assertEqual(self.ctl("diff", "app/a", "--from", good, "--to", last, *self.archive), b'- app/a "1"\n')

    def restart(self, *flags, meanwhile=lambda: None):
        self.node.process.terminate()
        self.node.wait(60)
        meanwhile()
        self.cluster.extra = [*FAST, *flags]
        self.node.start()
        self.cluster.wait_ready()
        self.rpc = Rpc(self.node.client)

    def named(self):
        status = json.loads(self.ctl("archive", "status", *self.archive, "-w=json"))
        return (*self.archive, "--archive-history", status["histories"][0]["id"])

    def assert_foreign(self, revision):
        for command in (("undo", "--yes", "--to"), ("diff", "--from")):
            self.assertIn(b"another cluster", self.ctl(*command, revision, *APP, *self.archive, code=1))

    def test_the_plan_is_the_same_with_an_archive_that_lags(self):
        self.wait_for_archive(self.put(a="1", b="1"))
        self.restart()
        self.put(a="2", c="1")
        times, named = [change["time"] for change in history(self.node, *APP)], self.named()
        for moments in (["--to=now"], ["--to=2"], ["--to=4"], ["--to", times[2]], ["--from=4", "--to", times[0]]):
            plans = {self.ctl("undo", *APP, "--dry-run", *moments, *flags) for flags in ((), self.archive, named)}
            self.assertEqual(len(plans), 1, plans)
        self.assertIn(b"before --to", self.ctl("undo", *APP, "--from=2", "--to=3", *self.archive, code=128))
        self.assertIn(b"needs --archive", self.ctl("undo", *APP, "--to=2", *named[2:], code=128))
        self.rpc.Compact(revision=5)
        self.assertIn(b"before --to", self.ctl("undo", *APP, "--from=2", "--to=5", *self.archive, code=128))
        self.assertIn(b"was empty", self.ctl("undo", *APP, "--to=1h", "--yes", *self.archive, code=1))
        self.assertEqual(len(history(self.node, *APP, "--from=1h", *self.archive)), 2)
        output = self.ctl("undo", *APP, "--to=2", "--yes", *self.archive)
        self.ctl("undo", *APP, "--yes", *suggested(output), *self.archive)
        self.assertEqual(self.state(), self.state(5))

    def test_the_archive_of_a_copy_or_of_a_cluster_with_equal_flags_must_be_named(self):
        copy = self.directory / "copy"
        self.restart(*self.archive, meanwhile=lambda: shutil.copytree(self.node.data, copy))
        self.wait_for_archive(self.put(a="theirs"))
        for self.node.data in (copy, self.directory / "new"):
            self.restart()
            self.assert_foreign("2")
            self.put(a="ours", b="ours")
            self.assert_foreign("2")
            self.rpc.Compact(revision=3)
            self.assert_foreign("2")
            self.ctl("undo", *APP, "--to=2", "--yes", *self.named())
            self.assertEqual(self.state(), {"a": "theirs"})

    def test_changes_on_both_sides_of_a_gap(self):
        self.wait_for_archive(self.put(a="before", same="1"))
        self.restart()
        self.rpc.Compact(revision=int(self.put(a="within", b="1", c="1")), physical=True)
        self.restart(*self.archive)
        self.wait_for_archive(6)
        self.wait_for_archive(self.put(a="after"))
        for arguments, revisions in ((APP, [2, 3, 7]), (["app/a"], [2, 4, 7]), (["app/same"], [3]), (["app/a", "--to=3"], [2])):
            self.assertEqual([change["revision"] for change in history(self.node, *arguments, *self.archive)], revisions)
        self.assertEqual(json.loads(self.ctl("history", *APP, *self.archive, "-w=json"))["gaps"], [{"from": 3, "to": 6}])
        self.assertIn(b"gap", self.ctl("history", *APP, "--from=2", *self.archive, code=1))
        self.ctl("undo", *APP, "--to=2", "--yes", *self.archive)
        self.assertEqual(self.state(), {"a": "before"})

    def test_an_interrupt_leaves_no_decrypted_copy(self):
        last = self.put(a="x" * 1_200_000, b="")
        self.wait_for_archive(last)
        scratch = self.directory / "scratch"
        scratch.mkdir()
        with subprocess.Popen([CAIRNCTL, "diff", *APP, "--full-values", "--from=1", "--to", last, *self.archive],
                              env={**environment(), "TMPDIR": str(scratch)}, stdout=subprocess.PIPE) as diff:
            diff.stdout.read(1)  # It now waits for the pipe.
            self.assertNotEqual(os.listdir(scratch), [])
            diff.terminate()
            diff.communicate(timeout=60)
        self.assertEqual((diff.returncode, os.listdir(scratch)), (-signal.SIGTERM, []))


if __name__ == "__main__":
    suite.main()
