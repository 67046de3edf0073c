"""The real cairnctl against cairnd: watches, leases and locks that survive the death of a node, and every command once with its exit code."""
# ctest: TIER ci SECONDS 70

import base64
import json
import os
import re
import signal
import subprocess
import threading
import time
import unittest

from etcd3 import etcdrpc

from harness import suite
from harness.client import Client, Writers
from harness.cluster import Cluster, cairnd_from_environment, free_ports, wait_for
from harness.ctl import CAIRNCTL, Background
from harness.programs import environment, run, run_program


def connected_ports(pid):
    """Ports of 127.0.0.1 that the process has established connections to, as the kernel knows it."""
    inodes = set()
    for descriptor in os.listdir(f"/proc/{pid}/fd"):
        try:
            match = re.fullmatch(r"socket:\[(\d+)\]", os.readlink(f"/proc/{pid}/fd/{descriptor}"))
        except FileNotFoundError:
            continue  # Closed meanwhile.
        if match:
            inodes.add(match.group(1))
    ports = set()
    for table, loopback in (("tcp", "0100007F"), ("tcp6", "0000000000000000FFFF00000100007F")):
        with open(f"/proc/net/{table}", encoding="ascii") as lines:
            for fields in map(str.split, lines):
                if fields[3] == "01" and fields[9] in inodes:
                    host, port = fields[2].split(":")
                    if host == loopback:
                        ports.add(int(port, 16))
    return ports


class Command:
    """A running cairnctl, whose standard output the subclass's _read() consumes on a thread."""

    def __init__(self, endpoints, *arguments):
        self.process = subprocess.Popen([CAIRNCTL, "--endpoints", endpoints, *arguments], env=environment(),
                                        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.thread = threading.Thread(target=self._read)
        self.thread.start()

    def close(self):
        """Ends it if it has not ended; returns its exit code and what it wrote to standard error."""
        self.process.terminate()
        code = self.process.wait(timeout=10)
        self.thread.join(timeout=10)
        with self.process.stdout, self.process.stderr:
            return code, self.process.stderr.read()


class Watch(Command):
    """`cairnctl watch ... -w json` and the events that it has printed so far."""

    def __init__(self, cluster, *arguments):
        self.cluster = cluster
        self.events = []  # (mod_revision, key, value), in the order printed.
        self.odd = []  # Lines that are not puts.
        super().__init__(cluster.endpoints, "watch", *arguments, "-w", "json")

    def _read(self):
        for line in self.process.stdout:
            try:
                for event in json.loads(line)["Events"]:
                    assert "type" not in event, "not a put"
                    kv = event["kv"]
                    self.events.append((kv["mod_revision"], base64.b64decode(kv["key"]), base64.b64decode(kv["value"])))
            except (AssertionError, KeyError, ValueError) as error:
                self.odd.append(f"{error!r}: {line[:300]}")

    def node(self, seconds=20):
        """The node that serves the watch, which is to be the cluster's only one: connected to it, and it has a watch.

        After a change of leader the client may still be connected to a node that refused it.
        """
        seen = []

        def find():
            assert self.process.poll() is None, f"the watch ended by itself: {self.process.returncode} {self.process.stderr.read()}"
            ports = connected_ports(self.process.pid)
            seen[:] = [node for node in self.cluster.nodes if node.process is not None and int(node.client.split(":")[1]) in ports
                       and node.metric("etcd_debugging_mvcc_watcher_total") == 1]
            return len(seen) == 1

        wait_for(find, lambda: f"one node to serve the watch; now {[node.name for node in seen]} of those it is connected to do", seconds)
        return seen[0]

    def wait_for_revision(self, revision, seconds=30):
        wait_for(lambda: self.events and self.events[-1][0] >= revision,
                 lambda: f"revision {revision} in the watch, which is at {self.events[-1:]} after {len(self.events)} events; "
                         f"odd: {self.odd}; exit code: {self.process.poll()}", seconds)


class CairnctlWatchTest(unittest.TestCase):
    def check(self, watch, writers, first, last):
        """Events of every revision from first to last, once, in order, and what was written."""
        self.assertEqual(watch.odd, [])
        revisions = [revision for revision, _, _ in watch.events]
        self.assertEqual(len(set(revisions)), len(revisions), "a revision came twice")
        self.assertEqual(revisions, list(range(first, revisions[-1] + 1)), "revisions are not consecutive")
        self.assertGreaterEqual(revisions[-1], last)
        keys = [key for _, key, _ in watch.events]
        self.assertEqual(len(set(keys)), len(keys), "a key that was written once came twice")
        for revision, key, value in watch.events:
            self.assertEqual(value, writers.value(key))
            if revision in writers.acknowledged:
                self.assertEqual(key, writers.acknowledged[revision])
            else:
                self.assertIn(key, writers.unknown, f"revision {revision} was acknowledged to nobody")

    def its_node_is_killed_three_times(self, from_revision):
        with Cluster(cairnd_from_environment()) as cluster:
            with Client(cluster.nodes[0]) as client:
                base = client.put(b"before", b"x")
            watch = Watch(cluster, "--prefix", "w/", *(["--rev", str(base + 1)] if from_revision else []))
            try:
                with Writers(cluster.nodes, b"w/") as writers:
                    for _ in range(3):
                        victim = watch.node()
                        writers.wait_for_more(100)
                        watch.wait_for_revision(base + 1)  # It had begun before its node died.
                        victim.kill()
                        # The others go on without it, and the watch with them.
                        writers.wait_for_more(100)
                        watch.wait_for_revision(max(writers.acknowledged))
                        self.assertIsNot(watch.node(), victim)
                        victim.start()
                        cluster.wait_ready([victim])
                    writers.wait_for_more(100)
                # Nobody writes any more, so this write has the last revision but for writes whose fate was unknown.
                with Client(cluster.nodes[0]) as client:
                    last = client.put(b"w/end", writers.value(b"w/end"))
                writers.acknowledged[last] = b"w/end"
                watch.wait_for_revision(last)
                self.check(watch, writers, base + 1 if from_revision else watch.events[0][0], last)
                print(f"{len(watch.events)} events, {writers.count()} acknowledged, {len(writers.unknown)} unknown; last revision {last}")
            finally:
                _, error = watch.close()
            self.assertNotIn("Error", error)

    def test_a_watch_from_a_revision_loses_and_repeats_nothing_when_its_node_is_killed(self):
        self.its_node_is_killed_three_times(from_revision=True)

    def test_a_watch_from_now_on_loses_and_repeats_nothing_when_its_node_is_killed(self):
        self.its_node_is_killed_three_times(from_revision=False)

    def test_a_watch_from_now_on_that_saw_nothing_yet_misses_nothing_when_its_node_is_killed(self):
        with Cluster(cairnd_from_environment()) as cluster:
            watch = Watch(cluster, "--prefix", "q/")
            try:
                victim = watch.node()
                # cairnctl does not say when it has been told where "now" is; the answer to a later request is certainly later.
                with Client(victim) as client:
                    client.put(b"elsewhere", b"x")
                others = [node for node in cluster.nodes if node is not victim]
                watch.process.send_signal(signal.SIGSTOP)
                victim.kill()
                with Client(others[0]) as client:
                    client.put_after_kill(b"elsewhere", b"y")
                    first = client.put(b"q/1", b"one")
                    last = client.put(b"q/2", b"two")
                watch.process.send_signal(signal.SIGCONT)
                watch.wait_for_revision(last)
                self.assertEqual(watch.events, [(first, b"q/1", b"one"), (last, b"q/2", b"two")])
                self.assertEqual(watch.odd, [])
            finally:
                watch.process.send_signal(signal.SIGCONT)
                watch.close()


class KeepAlive(Command):
    """`cairnctl lease keep-alive` and the lines that it has printed so far."""

    def __init__(self, cluster, lease):
        self.cluster = cluster
        self.lines = []
        super().__init__(cluster.endpoints, "lease", "keep-alive", lease)

    def _read(self):
        for line in self.process.stdout:
            self.lines.append(line)

    def wait_for_lines(self, count, seconds=30):
        wait_for(lambda: len(self.lines) >= count,
                 lambda: f"{count} lines of the keep-alive; there are {len(self.lines)}, exit code {self.process.poll()}", seconds)

    def node(self):
        """The node that it is connected to, which is to be one."""
        ports = connected_ports(self.process.pid)
        nodes = [node for node in self.cluster.nodes if int(node.client.split(":")[1]) in ports]
        assert len(nodes) == 1, f"connected to {[node.name for node in nodes]}"
        return nodes[0]


class CairnctlKeepAliveTest(unittest.TestCase):
    def test_a_lease_outlives_the_node_it_is_renewed_at_and_ends_when_it_is_revoked(self):
        with Cluster(cairnd_from_environment()) as cluster:
            def ctl(*arguments):
                return run(CAIRNCTL, "--endpoints", cluster.endpoints, *arguments, timeout=30)
            lease = ctl("lease", "grant", "9").split()[1]
            ctl("put", "kept", "x", "--lease", lease)
            keep_alive = KeepAlive(cluster, lease)
            try:
                keep_alive.wait_for_lines(1)
                keep_alive.node().kill()
                # One line may have been under way; three more take longer than the lease lives without them.
                keep_alive.wait_for_lines(len(keep_alive.lines) + 4)
                self.assertEqual(set(keep_alive.lines), {f"lease {lease} keepalived with TTL(9)\n"})
                self.assertEqual(ctl("get", "kept", "--print-value-only"), "x\n")
                ctl("lease", "revoke", lease)
                wait_for(lambda: keep_alive.process.poll() is not None, "the keep-alive of a revoked lease to end")
            finally:
                code, error = keep_alive.close()
            self.assertEqual((code, error), (2, f"Error: lease {lease} is gone, and so are its keys\n"))
            self.assertEqual(keep_alive.lines[-1], f"lease {lease} expired or revoked.\n")


class Holder(Command):
    """`cairnctl lock` or `elect`, and the lines that it has printed so far."""

    def __init__(self, endpoints, *arguments):
        self.lines = []
        super().__init__(endpoints, *arguments)

    def _read(self):
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))

    def key(self, seconds=30):
        """The key that it holds; waits until it does."""
        wait_for(lambda: len(self.lines) >= 2,
                 lambda: f"a key to be held; printed {self.lines}, exit code {self.process.poll()}", seconds)
        return self.lines[0]

    def end(self, number=signal.SIGINT, seconds=20):
        """Sends the signal, unless it is None or the process has ended; its exit code and what it wrote to standard error."""
        if number is not None and self.process.poll() is None:
            self.process.send_signal(number)
        try:
            self.process.wait(timeout=seconds)
        except subprocess.TimeoutExpired:
            self.process.kill()
        return super().close()

    def close(self):
        if self.process.stdout.closed:
            return
        self.process.send_signal(signal.SIGCONT)
        self.end(signal.SIGKILL)


class CairnctlLockTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(cairnd_from_environment())
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.__enter__()

    def hold(self, *arguments, endpoints=None):
        holder = Holder(endpoints or self.cluster.endpoints, *arguments)
        self.addCleanup(holder.close)
        return holder

    def out(self, *arguments, stdin=""):
        return run(CAIRNCTL, "--endpoints", self.cluster.endpoints, *arguments, stdin=stdin, timeout=30)

    def keys(self, prefix):
        return self.out("get", prefix, "--prefix", "--keys-only").split()

    def wait_for_keys(self, prefix, count):
        wait_for(lambda: len(self.keys(prefix)) == count, lambda: f"{count} keys below {prefix}; there are {self.keys(prefix)}")

    def holds(self, key):
        """What a transaction says that is fenced as docs/applications/locks.md has it."""
        result = run_program(CAIRNCTL, "--endpoints", self.cluster.endpoints, "txn", stdin=f'version("{key}") > "0"\n\n\n\n',
                             code=None, timeout=30)
        self.assertIn((result.returncode, result.stdout), ((0, "SUCCESS\n"), (10, "FAILURE\n")))
        return result.returncode == 0

    def test_a_lock_is_given_on_in_order_and_given_back_when_interrupted(self):
        first = self.hold("lock", "turns")
        self.assertRegex(first.key(), r"\Aturns/[0-9a-f]+\Z")
        others = []
        for waiting in range(2):
            others.append(self.hold("lock", "turns"))
            self.wait_for_keys("turns/", waiting + 2)
        self.assertEqual([other.lines for other in others], [[], []])
        self.assertEqual(first.end(signal.SIGTERM), (0, ""))
        second_key = others[0].key()
        self.assertIn(second_key, self.keys("turns/"))
        self.assertEqual(others[1].lines, [])
        waited = f"waiting for {first.key()}\n"
        self.assertEqual(others[0].end(), (0, waited))
        others[1].key()
        self.assertEqual(others[1].end(), (0, waited))
        self.assertEqual(self.keys("turns/"), [])
        wait_for(lambda: second_key.split("/")[1] not in self.out("lease", "list"), "the lease to be revoked")

    def test_who_stops_waiting_leaves_the_queue(self):
        first = self.hold("lock", "left")
        first.key()
        waiter = self.hold("lock", "left")
        self.wait_for_keys("left/", 2)
        self.assertEqual(waiter.process.stderr.readline(), f"waiting for {first.key()}\n")
        self.assertEqual(waiter.end(), (1, "Error: context canceled\n"))
        self.assertEqual(self.keys("left/"), [first.key()])
        self.assertEqual(first.end(), (0, ""))

    def test_a_command_runs_under_the_lock_and_its_exit_code_is_ours(self):
        def run(*arguments):
            return run_program(CAIRNCTL, "--endpoints", self.cluster.endpoints, "lock", "command", *arguments, code=None,
                               timeout=30)
        done = run("--", "sh", "-c", 'echo "$ETCD_LOCK_KEY"; echo "$ETCD_LOCK_REV"; cat; exit 7')
        self.assertEqual((done.returncode, done.stderr), (7, "Error: exit status 7\n"))
        key, revision = done.stdout.split()
        self.assertRegex(key, r"\Acommand/[0-9a-f]+\Z")
        self.assertGreater(int(revision), 1)
        self.assertEqual(self.keys("command/"), [])
        self.assertEqual(run("true").returncode, 0)
        killed = run("--", "sh", "-c", "kill -KILL $$")
        self.assertEqual((killed.returncode, killed.stderr), (137, "Error: signal: killed\n"))
        # While it runs others wait, and later holders see higher revisions.
        first = self.hold("lock", "command", "--", "sh", "-c", "echo $ETCD_LOCK_REV; sleep 2; echo released")
        wait_for(lambda: first.lines, "the first command to run")
        second = run("--", "sh", "-c", "echo $ETCD_LOCK_REV")
        self.assertEqual(first.end(None), (0, ""))
        self.assertEqual(first.lines[1], "released")
        self.assertGreater(int(second.stdout), int(first.lines[0]))

    def test_a_holder_whose_lease_was_revoked_says_so(self):
        holder = self.hold("lock", "revoked", "--ttl", "3")
        self.out("lease", "revoke", holder.key().split("/")[1])
        code, error = holder.end(None)
        self.assertEqual((code, error.splitlines()[0]), (9, "Error: session expired"))
        under = self.hold("lock", "revoked", "--ttl", "3", "--", "sh", "-c", "echo; echo; sleep 4; echo went on")
        under.key()
        self.out("lease", "revoke", self.keys("revoked/")[0].split("/")[1])
        code, error = under.end(None)
        self.assertEqual((code, under.lines), (9, ["", ""]))
        self.assertRegex(error, r"\Awarning: revoked/[0-9a-f]+ is not held any more")

    def test_a_holder_whose_key_was_deleted_fails(self):
        script = f'{CAIRNCTL} --endpoints {self.cluster.endpoints} del "$ETCD_LOCK_KEY"'
        code, error = self.hold("lock", "deleted", "--", "sh", "-c", script).end(None)
        self.assertEqual((code, "was lost" in error), (9, True), error)
        for command in (["lock", "deleted"], ["elect", "deleted", "me"]):
            holder = self.hold(*command)
            self.out("del", holder.key())
            code, error = holder.end(None)
            self.assertEqual((code, "was lost" in error), (9, True), error)

    def test_a_holder_who_overslept_cannot_write(self):
        sleeper = self.hold("lock", "fence", "--ttl", "2")
        old = sleeper.key()
        self.assertTrue(self.holds(old))
        sleeper.process.send_signal(signal.SIGSTOP)
        successor = self.hold("lock", "fence")
        new = successor.key()
        # The sleeper believes that it holds the lock; the cluster knows better.
        self.assertFalse(self.holds(old))
        self.assertTrue(self.holds(new))
        sleeper.process.send_signal(signal.SIGCONT)
        code, error = sleeper.end(None)
        self.assertEqual((code, error.splitlines()[0]), (9, "Error: session expired"))
        self.assertEqual(successor.end()[0], 0)

    def test_an_election_is_observed_and_goes_to_the_next(self):
        observer = self.hold("elect", "primary", "-l")
        first = self.hold("elect", "primary", "one")
        first.key()
        second = self.hold("elect", "primary", "two")
        self.wait_for_keys("primary/", 2)
        self.assertEqual(first.lines[1], "one")
        self.assertEqual(second.lines, [])
        self.assertEqual(first.end(), (0, ""))
        second.key()
        wait_for(lambda: len(observer.lines) >= 4, lambda: f"two leaders to be observed: {observer.lines}")
        self.assertEqual(observer.lines[1::2], ["one", "two"])
        self.assertEqual(second.end(signal.SIGTERM), (0, f'waiting for {first.key()} ("one")\n'))
        code, error = observer.end()
        self.assertEqual((code, error.replace("primary has no leader\n", "")), (0, ""))
        self.assertEqual(self.keys("primary/"), [])


class CairnctlLockAndDyingNodesTest(unittest.TestCase):
    def test_holder_and_waiter_outlive_the_nodes_they_talk_to(self):
        with Cluster(cairnd_from_environment()) as cluster:
            holder = Holder(cluster.endpoints, "lock", "l", "--ttl", "9")
            waiter = None
            try:
                holder.key()
                waiter = Holder(cluster.endpoints, "lock", "l", "--ttl", "9")
                wait_for(lambda: run(CAIRNCTL, "--endpoints", cluster.endpoints, "get", "l/", "--prefix", "--keys-only",
                                     timeout=30).count("l/") == 2, "the second to wait")
                for process in (waiter.process, holder.process):
                    ports = connected_ports(process.pid)
                    victim = next(node for node in cluster.nodes if int(node.client.split(":")[1]) in ports)
                    victim.kill()
                    # Longer than the leases live without renewal.
                    time.sleep(10)
                    self.assertEqual((holder.process.poll(), waiter.process.poll(), waiter.lines), (None, None, []))
                    victim.start()
                    cluster.wait_ready([victim])
                self.assertEqual(holder.end()[0], 0)
                waiter.key()
                self.assertEqual(waiter.end()[0], 0)
            finally:
                for each in (holder, waiter):
                    if each is not None:
                        each.close()


class CairnctlCommandsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(cairnd_from_environment())
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.__enter__()

    def ctl(self, *arguments, code=0, endpoints=None, stdin=None, stdin_file=None, stdout=subprocess.PIPE):
        result = subprocess.run([CAIRNCTL, "--endpoints", endpoints or self.cluster.endpoints, *arguments], env=environment(),
                                input=stdin, stdin=stdin_file, stdout=stdout, stderr=subprocess.PIPE, text=True, timeout=30, check=False)
        self.assertEqual(result.returncode, code, f"{arguments}: {result.stdout}{result.stderr}")
        return result

    def out(self, *arguments, **options):
        return self.ctl(*arguments, **options).stdout

    def json(self, *arguments, **options):
        return json.loads(self.out(*arguments, "-w", "json", **options))

    def test_put_get_del(self):
        self.assertEqual(self.out("put", "pgd/a", "1"), "OK\n")
        self.assertEqual(self.out("put", "pgd/b", stdin="from standard input"), "OK\n")
        self.assertEqual(self.out("put", "pgd/a", "2", "--prev-kv"), "OK\npgd/a\n1\n")
        for node in self.cluster.nodes:
            self.assertEqual(self.out("get", "pgd/a", endpoints=node.client), "pgd/a\n2\n")
        self.assertEqual(self.out("get", "pgd/", "--prefix", "--print-value-only"), "2\nfrom standard input\n")
        self.assertEqual(self.out("get", "pgd/", "--prefix", "--keys-only", "--order", "DESCEND").split(), ["pgd/b", "pgd/a"])
        self.assertEqual(self.out("get", "pgd/none"), "")
        self.assertEqual(self.out("del", "pgd/", "--prefix", "--prev-kv"), "2\npgd/a\n2\npgd/b\nfrom standard input\n")
        self.assertEqual(self.out("del", "pgd/a"), "0\n")

    def test_the_lines_of_a_file(self):
        lines = "".join(f"file/{i % 100:02}\t{i}\n" for i in range(2000))  # The last of each key counts.
        self.assertEqual(self.out("put", "--from-file", "-", stdin=lines), "2000 keys written\n")
        self.assertEqual(self.out("get", "file/", "--prefix", "--print-value-only").split(), [str(i) for i in range(1900, 2000)])
        refused = self.ctl("put", "--from-file", "-", stdin="file/new\tvalue\nno tab\n", code=128)
        self.assertIn("line 2 is not a key, a tab and a value", refused.stderr)
        self.assertEqual(self.out("get", "file/new"), "")
        self.assertIn("cannot open /none", self.ctl("put", "--from-file", "/none", code=128).stderr)
        self.assertIn("are in the file", self.ctl("put", "--from-file", "-", "key", "value", code=128).stderr)

    def test_files_as_editors_save_them(self):
        path = self.cluster.directory / "saved.tsv"
        clean = 'saved/a\t"é" \nsaved/b\t\n'

        def load(data, *flags, code=0):
            self.out("del", "saved/", "--prefix")
            path.write_bytes(data)
            result = self.ctl("put", "--from-file", str(path), *flags, code=code)
            stored = json.loads(self.out("get", "saved/", "--prefix", "-w", "json")).get("kvs", [])
            return [base64.b64decode(kv.get("value", "")) for kv in stored], result.stderr

        for text in (clean, clean[:-1], "\ufeff" + clean, clean.replace("\n", "\r\n"), f"\n{clean}\t\n\n"):
            self.assertEqual(load(text.encode()), (['"é" '.encode(), b""], ""), repr(text))
        self.assertEqual(load(clean.replace("\n", "\r\n").encode("utf-16")), (['"é" '.encode(), b""], ""))
        for data, cause in ((clean.encode("latin-1"), "not UTF-8"),
                            (clean.replace("\n", "\r").encode(), "carriage return"), (b'k\t"{""a"":1}"', "spreadsheet"),
                            (b"k\tv\tnote", "columns"), (b"k\tv\t\r\n", "columns"),
                            ("k\u00a0\tv".encode(), "around its key")):
            stored, error = load(b"saved/first\tv\n" + data, code=128)
            self.assertEqual(stored, [])
            self.assertRegex(error, f"line 2 .*{cause}")
        self.assertIn("line 2 is a title row", load(b"\r\nKey\tValue\r\nsaved/a\tv\r\n", code=128)[1])
        self.assertIn("line 1 is a title row", load(b"# key\tValue \nsaved/a\tv\n", code=128)[1])
        self.assertIn("line 3 is a title row", load(b"Settings export\t\n\t\nkey\tvalue\nsaved/a\tv\n", code=128)[1])
        self.assertEqual(load(b"saved/a\t\xff\t\0\r\n", "--raw")[0], [b"\xff\t\0\r"])
        self.assertEqual(self.out("txn", stdin="\ufeff\r\nput saved/t v\r\n\r\n\r\n"), "SUCCESS\n\nOK\n")

    def test_raw_lines_are_written_while_the_input_pauses(self):
        with Background(self.cluster.endpoints, "put", "--from-file", "-", "--raw") as loader:
            for text, values in ((b"paused/1\ta\n", ["a"]), (b"paused/2\tb\npaused/3\tc\npaused/4\thal", ["a", "b", "c"]),
                                 (b"f\n", ["a", "b", "c", "half"])):
                os.write(loader.process.stdin.fileno(), text)
                wait_for(lambda v=values: self.out("get", "paused/", "--prefix", "--print-value-only").split() == v, str(values))

    def test_a_rejected_raw_line_is_reported_while_the_input_pauses(self):
        with Background(self.cluster.endpoints, "put", "--from-file", "-", "--raw", "--lease=1234") as loader:
            os.write(loader.process.stdin.fileno(), b"unleased\tv\n")
            self.assertEqual(loader.process.wait(timeout=60), 1)
            self.assertIn(b"line 1: etcdserver: requested lease not found", loader.output())

    def test_a_put_whose_standard_input_cannot_be_read_changes_nothing(self):
        self.out("put", "unread", "before")
        directory = os.open("/", os.O_RDONLY)
        try:
            refused = self.ctl("put", "unread", stdin_file=directory, code=128)
        finally:
            os.close(directory)
        self.assertIn("cannot read the value from standard input: Is a directory", refused.stderr)
        self.assertEqual(self.out("get", "unread", "--print-value-only"), "before\n")

    def test_output_that_cannot_be_written_is_an_error(self):
        revision = self.json("put", "unwritten", "x")["header"]["revision"]
        lease = self.out("lease", "grant", "60").split()[1]
        with open("/dev/full", "wb") as full:
            for arguments in (["get", "unwritten"], ["put", "unwritten", "y"], ["endpoint", "health"], ["endpoint", "status"],
                              ["watch", "unwritten", "--rev", str(revision)], ["lease", "list"], ["lease", "keep-alive", lease],
                              ["version"]):
                with self.subTest(arguments):
                    self.assertIn("cannot write to standard output: No space left on device",
                                  self.ctl(*arguments, code=1, stdout=full).stderr)

    def test_txn(self):
        self.out("put", "txn/a", "1")
        self.assertEqual(self.out("txn", stdin='value("txn/a") = "1"\n\nput txn/b yes\nget txn/a\n\nput txn/b no\n\n'),
                         "SUCCESS\n\nOK\n\ntxn/a\n1\n")
        self.assertEqual(self.ctl("txn", stdin='version("txn/a") > "7"\n\nput txn/b yes\n\nget txn/b\n\n', code=10).stdout,
                         "FAILURE\n\ntxn/b\nyes\n")
        self.assertIn("duplicate key given in txn request",
                      self.ctl("txn", stdin="\nput txn/t 1\nput txn/t 2\n\n\n", code=1).stderr)
        self.ctl("txn", stdin="no comparison\n\n\n\n", code=3)

    def test_leases(self):
        granted = re.fullmatch(r"lease ([0-9a-f]{16}) granted with TTL\(60s\)\n", self.out("lease", "grant", "60"))
        self.assertIsNotNone(granted)
        lease = granted.group(1)
        self.out("put", "lease/a", "1", "--lease", lease)
        self.assertEqual(self.json("get", "lease/a")["kvs"][0]["lease"], int(lease, 16))
        for node in self.cluster.nodes:
            left = self.json("lease", "timetolive", lease, "--keys", endpoints=node.client)
            self.assertEqual((left["granted-ttl"], [base64.b64decode(key) for key in left["keys"]]), (60, [b"lease/a"]))
            self.assertIn(left["ttl"], range(30, 61))
            wait_for(lambda n=node: lease in self.out("lease", "list", endpoints=n.client), f"the lease at {node.name}")
            self.assertEqual(self.out("lease", "keep-alive", "--once", lease, endpoints=node.client),
                             f"lease {lease} keepalived with TTL(60)\n")
        self.assertEqual(self.out("lease", "revoke", lease), f"lease {lease} revoked\n")
        self.assertEqual(self.out("get", "lease/a"), "")
        self.assertEqual(self.out("lease", "timetolive", lease), f"lease {lease} already expired\n")
        self.assertEqual(self.ctl("lease", "keep-alive", lease, code=2).stdout, f"lease {lease} expired or revoked.\n")
        self.assertIn("requested lease not found", self.ctl("lease", "keep-alive", "--once", lease, code=2).stderr)
        self.assertIn("failed to revoke lease (etcdserver: requested lease not found)", self.ctl("lease", "revoke", lease, code=1).stderr)
        self.assertIn("requested lease not found", self.ctl("put", "lease/a", "1", "--lease", lease, code=1).stderr)

    def test_a_lease_with_an_id_of_ones_own(self):
        self.assertEqual(self.out("lease", "grant", "60", "--id", "1f"), "lease 000000000000001f granted with TTL(60s)\n")
        self.assertIn("lease already exists", self.ctl("lease", "grant", "60", "--id", "1f", code=1).stderr)
        self.out("lease", "revoke", "1f")

    def test_a_lease_that_nobody_renews_takes_its_key_along(self):
        self.out("lease", "grant", "2", "--id", "2f")
        self.out("put", "lease/short", "1", "--lease", "2f")
        wait_for(lambda: self.out("get", "lease/short") == "", "the key to go away with its lease", 20)
        self.assertEqual(self.out("lease", "timetolive", "2f"), "lease 000000000000002f already expired\n")

    def test_a_lease_whose_nodes_are_not_there(self):
        nowhere = f"127.0.0.1:{free_ports(1)[0]}"
        lost = self.ctl("lease", "keep-alive", "7b", "--command-timeout", "500ms", endpoints=nowhere, code=2).stderr
        self.assertIn("lease 000000000000007b was not renewed in time", lost)
        self.assertIn(nowhere, lost)
        for arguments, code in ((["grant", "5"], 1), (["revoke", "7b"], 1), (["timetolive", "7b"], 2), (["list"], 2),
                                (["keep-alive", "--once", "7b"], 2)):
            self.assertIn(nowhere, self.ctl("lease", *arguments, "--dial-timeout", "300ms", endpoints=nowhere, code=code).stderr)

    def test_a_transaction_that_compares_a_lease(self):
        # etcdctl 3.4 ends with a panic, so cairnctl_vs_etcdctl.py has no such case.
        lease = self.out("lease", "grant", "60").split()[1]
        self.out("put", "compared", "1", "--lease", lease)
        for comparison, result in ((f'= "{lease}"', "SUCCESS"), (f'!= "{lease}"', "FAILURE"), ('= "0"', "FAILURE"), ('> "0"', "SUCCESS")):
            with self.subTest(comparison):
                answer = self.ctl("txn", stdin=f'lease("compared") {comparison}\n\nget compared\n\n\n',
                                  code=0 if result == "SUCCESS" else 10).stdout
                self.assertEqual(answer, f"{result}\n" + ("\ncompared\n1\n" if result == "SUCCESS" else ""))
        self.assertEqual(self.out("txn", stdin='lease("not there") = "0"\n\n\n\n'), "SUCCESS\n")
        self.out("lease", "revoke", lease)

    def test_alarms_and_defragmentation(self):
        self.assertEqual(self.out("alarm", "list"), "")
        self.assertEqual(self.out("alarm", "disarm", "-w", "json"), "{}\n")
        self.ctl("alarm", "list", "extra", code=128)
        self.assertEqual(self.out("defrag").splitlines(),
                         [f"Finished defragmenting etcd member[{endpoint}]" for endpoint in self.cluster.endpoints.split(",")])
        self.assertEqual(len(self.out("defrag", "--cluster", endpoints=self.cluster.nodes[0].client).splitlines()), 3)
        nowhere = f"127.0.0.1:{free_ports(1)[0]}"
        both = self.ctl("defrag", "--dial-timeout", "300ms", endpoints=f"{nowhere},{self.cluster.nodes[0].client}", code=1)
        self.assertIn(f"Failed to defragment etcd member[{nowhere}] (", both.stderr)
        self.assertEqual(both.stdout, f"Finished defragmenting etcd member[{self.cluster.nodes[0].client}]\n")
        self.ctl("defrag", "--data-dir", "/nowhere", code=4)

    def test_an_alarm_stops_puts_until_it_is_disarmed(self):
        """Only a server raises one, or a program that calls the RPC."""
        with Client(self.cluster.nodes[0]) as client:
            member = client.maintenance.Status(etcdrpc.StatusRequest(), timeout=10).header.member_id
            client.maintenance.Alarm(etcdrpc.AlarmRequest(action=etcdrpc.AlarmRequest.ACTIVATE, memberID=member, alarm=etcdrpc.NOSPACE),
                                     timeout=10)
        line = f"memberID:{member} alarm:NOSPACE \n"
        self.assertEqual(self.out("alarm", "list"), line)
        refused = self.ctl("put", "k", "v", code=1)
        self.assertIn("etcdserver: mvcc: database space exceeded", refused.stderr)
        self.assertEqual(self.out("alarm", "disarm"), line)
        self.assertEqual(self.out("alarm", "list"), "")
        self.out("put", "k", "v")

    def test_a_mirror_follows(self):
        self.out("put", "mirrored/a", "1")
        self.out("put", "mirrored/b", "2")
        mirror = subprocess.Popen([CAIRNCTL, "--endpoints", self.cluster.endpoints, "make-mirror", "--prefix", "mirrored/",
                                   "--dest-prefix", "image/", self.cluster.nodes[0].client], env=environment(),
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        try:
            def image():
                return self.out("get", "image/", "--prefix").split()
            wait_for(lambda: image() == ["image/a", "1", "image/b", "2"], lambda: f"what was there to be mirrored: {image()}")
            self.out("txn", stdin="\nput mirrored/b 3\nput mirrored/c 4\ndel mirrored/a\n\n\n")
            wait_for(lambda: image() == ["image/b", "3", "image/c", "4"], lambda: f"changes to be mirrored: {image()}")
            revisions = {kv["mod_revision"] for kv in self.json("get", "image/", "--prefix")["kvs"]}
            self.assertEqual(len(revisions), 1, "one transaction became several")
        finally:
            mirror.terminate()
            out, error = mirror.communicate(timeout=10)
        self.assertEqual((out, error), ("", ""))

    def test_check_perf(self):
        # Whether it passes is the machine's business.
        result = run_program(CAIRNCTL, "--endpoints", self.cluster.endpoints, "check", "perf", "--duration", "2s",
                             "--auto-compact", "--auto-defrag", code=None, timeout=60)
        lines = result.stdout.splitlines()
        self.assertEqual((result.returncode, lines[-1]), (0, "PASS") if result.returncode == 0 else (1, "FAIL"), result.stderr)
        self.assertRegex(result.stdout, r"Compacted with revision \d+\n")
        self.assertEqual(result.stdout.count("Defragmented"), 3)
        self.assertRegex(result.stdout, r"(PASS: Throughput is|FAIL: Throughput too low:) \d+ writes/s\n")
        self.assertEqual(self.out("get", "/etcdctl-check-perf/", "--prefix"), "")
        self.out("put", "/etcdctl-check-perf/in-the-way", "1")
        refused = self.ctl("check", "perf", code=3).stderr
        self.assertIn('prefix "/etcdctl-check-perf/" has keys', refused)
        self.out("del", "/etcdctl-check-perf/in-the-way")

    def test_compaction_and_old_revisions(self):
        first = self.json("put", "compact/a", "1")["header"]["revision"]
        last = self.json("put", "compact/a", "2")["header"]["revision"]
        self.assertEqual(self.out("get", "compact/a", "--rev", str(first), "--print-value-only"), "1\n")
        self.assertEqual(self.out("compaction", str(last)), f"compacted revision {last}\n")
        self.assertIn("has been compacted", self.ctl("get", "compact/a", "--rev", str(first), code=1).stderr)
        self.assertIn("has been compacted", self.ctl("compaction", str(last), code=1).stderr)
        self.assertIn("future revision", self.ctl("compaction", "1000000", code=1).stderr)
        self.cluster.wait_ready()
        # A watch from before it ends with the revision that helps.
        self.assertIn(f"--rev {last}", self.ctl("watch", "compact/a", "--rev", str(first), code=5).stderr)

    def test_the_cluster(self):
        members = self.json("member", "list")["members"]
        self.assertEqual(sorted(member["name"] for member in members), [node.name for node in self.cluster.nodes])
        statuses = self.json("endpoint", "status")
        self.assertEqual({status["Endpoint"] for status in statuses}, set(self.cluster.endpoints.split(",")))
        self.assertEqual(len({status["Status"]["leader"] for status in statuses}), 1)
        health = self.ctl("endpoint", "health")
        self.assertEqual((health.stdout + health.stderr).count("is healthy"), 3)
        self.out("put", "hash/a", "1")
        wait_for(lambda: len({(a["HashKV"]["hash"], a["HashKV"]["header"]["revision"])
                              for a in self.json("endpoint", "hashkv")}) == 1, "equal hashes")

    def test_a_node_that_is_not_there(self):
        nowhere = f"127.0.0.1:{free_ports(1)[0]}"
        refused = self.ctl("get", "a", endpoints=nowhere, code=1).stderr
        self.assertIn(nowhere, refused)
        self.assertIn("try:", refused)
        # Beside nodes that are there it is no trouble to a command, and an unhealthy line to health.
        both = f"{nowhere},{self.cluster.nodes[0].client}"
        self.out("put", "beside", "1", endpoints=both)
        self.assertEqual(self.out("get", "beside", "--print-value-only", endpoints=both), "1\n")
        health = self.ctl("endpoint", "health", endpoints=both, code=1)
        self.assertRegex(health.stdout + health.stderr, rf"{nowhere} is unhealthy")
        self.assertRegex(health.stdout + health.stderr, rf"{self.cluster.nodes[0].client} is healthy")

    def test_every_answer_has_every_format(self):
        """Also where etcdctl refuses."""
        lease = self.out("lease", "grant", "600").split()[1]
        self.out("put", "formats/a", "1", "--lease", lease)
        for arguments in (("get", "formats/a"), ("txn",), ("lease", "list"), ("lease", "timetolive", lease, "--keys"), ("member", "list"),
                          ("alarm", "list"), ("endpoint", "status"), ("endpoint", "health"), ("endpoint", "hashkv")):
            for form in ("simple", "fields", "json", "table"):
                with self.subTest(arguments=arguments, form=form):
                    printed = self.out(*arguments, "-w", form, stdin="\nget formats/a\n\n\n" if arguments == ("txn",) else None)
                    if form == "table":
                        self.assertRegex(printed, r"\A\+(-+\+)+\n\|")
                    elif arguments != ("alarm", "list"):
                        self.assertNotEqual(printed, "")
        self.assertRegex(self.out("get", "formats/a", "-w", "table"), r"\| +formats/a \| +1 \| .* \| " + lease + r" \|\n")

    def test_wrong_usage(self):
        self.ctl("get", code=128)
        self.ctl("put", code=128)
        self.ctl("lease", "grant", code=128)
        self.ctl("lease", "revoke", "not-hexadecimal", code=128)
        self.ctl("get", "a", "-w", "bogus", code=4)
        self.ctl("no-such-command", code=1)
        self.ctl("get", "a", "--no-such-flag", code=1)
        self.assertIn("cairnctl", self.out("version"))
        self.assertIn("watch", self.out("help"))


if __name__ == "__main__":
    suite.main()
