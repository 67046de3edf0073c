"""Members come and go while the cluster is used: under load, as learners, for good, and in the place of one that lost its disk."""
# ctest: TIER ci SECONDS 50

import contextlib
import json
import re
import shlex
import shutil
import signal
import subprocess
import threading
import time
import unittest

import grpc
from etcd3 import etcdrpc

from harness import suite
from harness.client import Client, Traveller, Writers, wait_for_equal_hashes
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import environment, run_program

NOT_FOR_LEARNERS = "etcdserver: rpc not supported for learner"


class Ctl:
    """`cairnctl`, and what the tests do with it."""

    def __init__(self, cluster):
        self.cluster = cluster

    def arguments(self, *arguments, nodes=None):
        """`nodes`: else all that run."""
        nodes = nodes or [node for node in self.cluster.nodes if node.process is not None]
        return [CAIRNCTL, "--endpoints", ",".join(node.client for node in nodes), *arguments]

    def run(self, *arguments, nodes=None):
        return run_program(*self.arguments(*arguments, nodes=nodes), code=None, timeout=60)

    def out(self, *arguments):
        answer = self.run(*arguments)
        assert answer.returncode == 0, f"{arguments}: {answer}"
        return answer.stdout

    def members(self, nodes=None):
        """{peer URL: member}; none if nobody answers."""
        answer = self.run("member", "list", "-w", "json", nodes=nodes)
        members = json.loads(answer.stdout)["members"] if answer.returncode == 0 else []
        return {url: member for member in members for url in member["peerURLs"]}

    def member(self, node):
        """Its id in hexadecimal, as the cluster has it."""
        return f"{self.members()[node.peer_url]['ID']:x}"

    def change(self, *arguments):
        """A change of members. Right after another one the cluster may not count as healthy yet, and says so."""
        answers = []

        def ask():
            answers.append(self.run("member", *arguments))
            return answers[-1].returncode == 0 or "unhealthy cluster" not in answers[-1].stderr
        wait_for(ask, lambda: f"an answer to member {arguments} other than {answers[-1]}", 30)
        assert answers[-1].returncode == 0, f"{arguments}: {answers[-1]}"
        return answers[-1].stdout

    def add(self, name, *flags):
        """A node that is a member from now on, and has started."""
        node = self.cluster.new_node(name)
        settings = self.change("add", name, f"--peer-urls={node.peer_url}", *flags)
        node.join(re.search(r'^ETCD_INITIAL_CLUSTER="(.*)"$', settings, re.MULTILINE).group(1))
        return node

    def add_voter(self, name):
        """As one should: over a learner, so that nobody waits for a member that has nothing yet."""
        node = self.add(name, "--learner")
        member = self.member(node)
        wait_for(lambda: self.run("member", "promote", member).returncode == 0, f"{name} to be promoted", 60)
        self.wait_until_it_serves(node)
        return node

    def votes(self, node):
        """By its own word."""
        member = self.members([node]).get(node.peer_url)
        return member is not None and not member.get("isLearner")

    def wait_until_it_serves(self, node):
        """It hears of its vote a little later than who gave it, and answers /health before."""
        def serves():
            try:
                return client.get(b"x") is None
            except grpc.RpcError:
                return False
        with Client(node) as client:
            wait_for(lambda: self.votes(node) and serves(), f"{node.name} to serve everybody", 60)

    def remove(self, node):
        """It is no member any more; the process is still there."""
        self.change("remove", self.member(node))
        self.cluster.nodes.remove(node)


class Readers:
    """One thread per node, which reads without a pause what was acknowledged last: it has to be there, wherever it is asked."""

    def __init__(self, nodes, writers):
        self.writers = writers
        self.count, self.errors = 0, []
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._read, args=(node,), name=f"reader-{node.name}") for node in nodes]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        for thread in self._threads:
            thread.join(timeout=60)
            assert not thread.is_alive(), f"{thread.name} hangs"

    def _read(self, node):
        with Client(node) as client:
            while not self._stop.is_set():
                key = next(reversed(self.writers.acknowledged.values()))
                try:
                    if client.get(key) != self.writers.value(key):
                        self.errors.append(f"{node.name} does not have {key}")
                    self.count += 1
                except grpc.RpcError as error:
                    self.errors.append(f"{node.name} {error.code().name}: {error.details()}")


class ClusterTest(unittest.TestCase):
    def start(self, nodes):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes=nodes))
        self.ctl = Ctl(self.cluster)
        return self.cluster.nodes[:]

    def refused(self, code, text, call):
        with self.assertRaises(grpc.RpcError) as caught:
            call()
        self.assertEqual((caught.exception.code().name, caught.exception.details()), (code, text))

    def check_all_is_there(self, writers):
        wait_for_equal_hashes(self.cluster.nodes)
        for node in self.cluster.nodes:
            self.assertEqual(writers.lost(node), [], node.name)

    def end(self, node):
        if node.process is not None:
            node.kill()


class MembershipTest(ClusterTest):
    def test_from_one_to_three_to_five_to_three_under_load_no_operation_fails(self):
        first, = self.start(1)
        cluster, ctl = self.cluster, self.ctl
        sizes = []
        with contextlib.ExitStack() as load:
            # Three members that stay have clients of their own, which ask nobody else: they are never refused. One client asks all five.
            parts = []
            traveller = load.enter_context(Traveller(cluster, b"all/"))

            def load_at(node):
                writers = load.enter_context(Writers([node], b"load/"))
                writers.wait_for_more(1)
                parts.append((writers, load.enter_context(Readers([node], writers))))

            load_at(first)
            for name in ("n2", "n3"):
                load_at(ctl.add_voter(name))
            sizes.append(len(ctl.members()))
            leaving = [ctl.add_voter(name) for name in ("n4", "n5")]
            sizes.append(len(ctl.members()))
            # One of them leads when it is removed.
            leader = cluster.leader()
            if leader not in leaving:
                leader_id = ctl.member(leaving[0])
                ctl.out("move-leader", leader_id)
                wait_for(lambda: cluster.leader() is leaving[0], "the new member to lead")
            for node in leaving:
                ctl.remove(node)
                self.addCleanup(self.end, node)
            sizes.append(len(ctl.members()))
            for writers, _ in parts:
                writers.wait_for_more(100)
        print(f"the traveller: {traveller.count} writes and as many reads; refused: {traveller.refusals}")
        self.assertEqual(traveller.errors, [])
        print(f"{sum(writers.count() for writers, _ in parts)} writes and {sum(readers.count for _, readers in parts)} reads")
        self.assertEqual(sizes, [3, 5, 3])
        for writers, readers in parts:
            self.assertEqual((writers.errors, readers.errors), ({}, []))
            self.check_all_is_there(writers)

    def test_learners_get_the_data_and_refuse_what_needs_a_vote(self):
        first, *_ = self.start(3)
        ctl = self.ctl
        with Client(first) as client:
            client.put(b"a", b"1")
        learners = [ctl.add(name, "--learner") for name in ("n4", "n5")]
        self.assertEqual([ctl.members()[node.peer_url].get("isLearner") for node in learners], [True, True])
        for node in learners:
            with Client(node) as client:
                wait_for(lambda c=client: c.get(b"a", serializable=True) == b"1", f"{node.name} to have the data")
                wait_for(lambda n=node: n.metric("etcd_server_is_learner") == 1, f"{node.name} to know what it is")
                self.refused("FAILED_PRECONDITION", NOT_FOR_LEARNERS, lambda c=client: c.get(b"a"))
                self.refused("FAILED_PRECONDITION", NOT_FOR_LEARNERS, lambda c=client: c.put(b"a", b"2"))
                status = client.status()
                self.assertEqual(status.header.member_id, int(ctl.member(node), 16))
                self.assertTrue(next(client.maintenance.Snapshot(etcdrpc.SnapshotRequest(), timeout=20)).blob)
        ctl.change("update", ctl.member(learners[0]), f"--peer-urls={learners[0].peer_url}")
        self.assertTrue(ctl.members()[learners[0].peer_url].get("isLearner"))
        # Who never started has nothing, and gets no vote.
        absent = self.cluster.new_node("n6")
        ctl.change("add", "n6", "--learner", f"--peer-urls={absent.peer_url}")
        answer = ctl.run("member", "promote", ctl.member(absent))
        self.assertIn("Error: etcdserver: can only promote a learner member which is in sync with leader\n", answer.stderr)
        ctl.remove(absent)
        for node in learners:
            wait_for(lambda n=node: ctl.run("member", "promote", ctl.member(n)).returncode == 0, f"{node.name} to be promoted")
            ctl.wait_until_it_serves(node)
            with Client(node) as client:
                client.put(b"a", node.name.encode())
        wait_for_equal_hashes(self.cluster.nodes)

    def test_a_new_leader_does_not_count_a_dead_member_for_a_removal(self):
        *alive, dead = self.start(3)
        ids = {node: self.ctl.member(node) for node in alive}
        dead.kill()
        for _ in range(3):
            old = self.cluster.leader()
            new = alive[alive.index(old) - 1]
            self.ctl.run("move-leader", ids[new], nodes=[old])
            answer = self.ctl.run("member", "remove", ids[old], nodes=[new])
            self.assertIn("unhealthy cluster", answer.stderr)
            with Client(new) as client:
                client.put(b"a", b"1")

    def test_an_added_voter_is_listed_as_a_learner_until_it_has_a_vote(self):
        self.start(2)
        new = self.cluster.new_node("n3")
        settings = self.ctl.change("add", "n3", f"--peer-urls={new.peer_url}")
        self.assertIn(" added to cluster ", settings)
        self.assertTrue(self.ctl.members()[new.peer_url].get("isLearner"))
        self.assertIn("in sync with leader", self.ctl.run("member", "promote", self.ctl.member(new)).stderr)
        new.join(self.cluster.founders + f",n3={new.peer_url}")
        self.ctl.wait_until_it_serves(new)
        self.cluster.nodes[0].kill()
        with Client(new) as client:
            client.put_after_kill(b"a", b"1")

    def test_who_joins_lists_no_members_before_it_knows_them(self):
        """Its state begins as that of the founders did, where it is not; and stays so as long as the leader is frozen."""
        first, = self.start(1)
        new = self.ctl.add("n2")
        while "opened the data directory" not in new.log_text():  # Without a pause: soon it would have the log.
            self.assertIsNone(new.process.poll(), new.log_text())
        first.signal(signal.SIGSTOP)
        with Client(new) as client:
            try:
                members = client.cluster.MemberList(etcdrpc.MemberListRequest(), timeout=6, wait_for_ready=True).members
                self.assertIn(new.peer_url, [url for member in members for url in member.peerURLs])  # Then it was quick.
            except grpc.RpcError as error:
                self.assertRegex(error.details(), "Deadline Exceeded|request timed out", "it holds the call, and is no learner")
            first.signal(signal.SIGCONT)
            self.ctl.wait_until_it_serves(new)
            wait_for(lambda: client.member_names() == {"n1", "n2"}, "both to be listed")

    def test_a_removed_member_stops_serving_says_why_and_does_not_come_back(self):
        first, _, removed = self.start(3)
        ctl = self.ctl
        with Client(first) as client:
            client.put(b"a", b"1")
        old_id = ctl.member(removed)
        ctl.remove(removed)
        self.addCleanup(self.end, removed)
        wait_for(lambda: "removed" in removed.log_text(), lambda: f"the removed member to say so: {removed.log_text()[-2000:]}")
        wait_for(lambda: not self.cluster.healthy(removed), "the removed member to refuse")
        # Neither with its data nor without them.
        self.end(removed)
        seen = len(removed.log_text())
        removed.start()
        wait_for(lambda: "removed" in removed.log_text()[seen:], lambda: f"it to say why: {removed.log_text()[seen:]}")
        self.assertFalse(self.cluster.healthy(removed))
        self.end(removed)
        self.assertIn("Error: etcdserver: member not found\n", ctl.run("member", "remove", old_id).stderr)
        # Its address may come back, as another member.
        shutil.rmtree(removed.data)
        self.cluster.nodes.append(removed)
        settings = ctl.change("add", removed.name, f"--peer-urls={removed.peer_url}")
        self.assertNotEqual(ctl.member(removed), old_id)
        removed.join(re.search(r'^ETCD_INITIAL_CLUSTER="(.*)"$', settings, re.MULTILINE).group(1))
        self.cluster.wait_ready([removed])
        wait_for_equal_hashes(self.cluster.nodes)


class Replacing:
    """`cairnctl member replace`, and what it has said so far."""

    def __init__(self, ctl, *arguments):
        self.process = subprocess.Popen(ctl.arguments("member", "replace", *arguments), env=environment(), stdin=subprocess.DEVNULL,
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.lines = []
        self.thread = threading.Thread(target=self._read)
        self.thread.start()

    def _read(self):
        for line in self.process.stderr:
            self.lines.append(line.strip())

    def start_command(self):
        """The command line that it shows, as words."""
        def find():
            return [line for line in self.lines if line.startswith("cairnd ")] or self.process.poll() is not None
        wait_for(find, lambda: f"a command line to start the new member; it said {self.lines}", 60)
        commands = [line for line in self.lines if line.startswith("cairnd ")]
        assert commands, f"it ended with {self.process.returncode} and said {self.lines}"
        return shlex.split(commands[0])

    def end(self, seconds=60):
        """Its exit code and standard output."""
        code = self.process.wait(timeout=seconds)
        self.thread.join(timeout=10)
        with self.process.stdout, self.process.stderr:
            return code, self.process.stdout.read()


class ReplaceTest(ClusterTest):
    def replace(self, *arguments):
        replacing = Replacing(self.ctl, *arguments)
        self.addCleanup(replacing.process.kill)
        return replacing

    def test_a_member_without_its_data_is_refused_and_comes_back_where_it_was(self):
        self.start(3)
        ctl, leader = self.ctl, self.cluster.leader()
        wiped = next(node for node in self.cluster.nodes if node is not leader)
        with Writers([leader], b"w/") as writers:
            writers.wait_for_more(100)
            old_id = ctl.member(wiped)
            wiped.kill()
            shutil.rmtree(wiped.data)
            code, log = wiped.start_refused()
            self.assertEqual(code, 1)
            self.assertRegex(log, "lost its data.*member replace")
            shutil.rmtree(wiped.data)

            replacing = self.replace(old_id, wiped.peer_url)
            # As it stands there, but for the place of the program and of the data.
            wiped.run([self.cluster.binary, *replacing.start_command()[1:], "--data-dir", str(wiped.data)])
            code, out = replacing.end()
            self.assertEqual(code, 0, replacing.lines)
            self.assertRegex(out, rf"\AMember +{old_id} replaced by [0-9a-f]+ in cluster +[0-9a-f]+\n\Z")
            self.cluster.wait_ready()
            writers.wait_for_more(100)
        self.assertEqual(writers.errors, {})
        self.assertEqual(len(ctl.members()), 3)
        self.check_all_is_there(writers)
        self.assertIn("Nothing is left to do", ctl.out("member", "replace", old_id, wiped.peer_url))

    def test_a_member_without_a_name_keeps_its_url_until_the_new_one_has_a_name(self):
        self.cluster = Cluster(cairnd_from_environment())
        self.addCleanup(self.cluster.close)
        unstarted = self.cluster.nodes.pop()
        for node in self.cluster.nodes:
            node.start()
        self.cluster.wait_ready()
        self.ctl = Ctl(self.cluster)
        replacing = self.replace(self.ctl.member(unstarted), unstarted.peer_url)
        self.assertEqual(replacing.end()[0], 128, replacing.lines)
        self.assertIn("--name", replacing.lines[-1])
        self.assertIn(unstarted.peer_url, self.ctl.members())

    def test_the_leader_is_replaced_while_it_leads(self):
        self.start(3)
        leader = self.cluster.leader()
        with Writers([node for node in self.cluster.nodes if node is not leader], b"w/") as writers:
            new = self.cluster.new_node("n4")
            replacing = self.replace(leader.name, new.peer_url, "--name", "n4")
            command = replacing.start_command()
            new.join(command[command.index("--initial-cluster") + 1])
            self.assertEqual(replacing.end()[0], 0, replacing.lines)
            self.cluster.nodes.remove(leader)
            self.addCleanup(self.end, leader)
            self.cluster.wait_ready()
            writers.wait_for_more(100)
        self.assertEqual(writers.errors, {})
        self.assertEqual(set(self.ctl.members()), {node.peer_url for node in self.cluster.nodes})
        self.check_all_is_there(writers)

    def test_it_goes_on_wherever_it_is_killed(self):
        """Each life is a little longer than the one before, until the membership has changed: so every step is cut at many places."""
        first, _, old = self.start(3)
        with Client(first) as client:
            client.put(b"a", b"1")
        arguments = self.ctl.member(old), self.cluster.new_node("n4").peer_url, "--name", "n4"
        new = self.cluster.nodes[-1]
        old.kill()
        seen, lives, life = [], 0, 0.0
        while True:
            members = sorted((url, member.get("name"), member.get("isLearner", False)) for url, member in self.ctl.members().items())
            if seen[-1:] != [members]:
                seen.append(members)
                life = 0.0
            lives, life = lives + 1, life + 0.001
            if self.lives_until_killed(life, *arguments):
                break
            # It cannot continue before the new member has started, so that is done when it was killed often enough in that state.
            if new.process is None and len(seen) > 1 and life > 0.05:
                command = self.replace(*arguments).start_command()
                new.join(command[command.index("--initial-cluster") + 1])
                wait_for(lambda: self.ctl.members()[new.peer_url].get("name"), "the new member to announce itself")
            self.assertLess(lives, 5000, seen)
        print(f"killed {lives - 1} times; the members were {seen}")
        self.assertGreaterEqual(len(seen), 3)
        self.cluster.nodes.remove(old)
        self.assertEqual({url: member.get("isLearner", False) for url, member in self.ctl.members().items()},
                         {node.peer_url: False for node in self.cluster.nodes})
        self.cluster.wait_ready()
        wait_for_equal_hashes(self.cluster.nodes)

    def lives_until_killed(self, seconds, *arguments):
        """Whether it came to its end in that time."""
        process = subprocess.Popen(self.ctl.arguments("member", "replace", *arguments), env=environment(), stdin=subprocess.DEVNULL,
                                   stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        with process:
            try:
                self.assertEqual(process.wait(timeout=seconds), 0, process.stderr)
                return True
            except subprocess.TimeoutExpired:
                process.kill()
                return False

    def test_it_goes_on_when_the_leader_and_the_new_member_are_killed(self):
        """Both at every step: when there is a learner, when it starts, and around the swap, while a client asks whoever is there."""
        self.start(3)
        cluster, swapped = self.cluster, []
        with Traveller(cluster, b"all/") as traveller:
            # The swap is asked for within half a second of the announcement.
            for name, until_swap in (("n4", 0), ("n5", 0.15), ("n6", 0.4)):
                old, new = cluster.nodes[0], cluster.new_node(name)
                replacing = self.replace(self.ctl.member(old), new.peer_url, "--name", name)
                command = replacing.start_command()
                self.restart(cluster.leader())
                new.join(command[command.index("--initial-cluster") + 1])
                wait_for(lambda n=new: "requesting this member's ID" in n.log_text(), "the new member to ask who it is")
                self.restart(cluster.leader(), new)
                wait_for(lambda n=new: self.ctl.members()[n.peer_url].get("name"), "the new member to announce itself")
                time.sleep(until_swap)
                swapped.append(replacing.process.poll() is not None)
                self.restart(cluster.leader(), new)
                self.assertEqual(replacing.end()[0], 0, replacing.lines)
                cluster.nodes.remove(old)
                self.addCleanup(self.end, old)
                cluster.wait_ready()
                self.assertEqual(set(self.ctl.members()), {node.peer_url for node in cluster.nodes})
        print(f"swapped before the last kill: {swapped}; {traveller.count} writes; refused: {traveller.refusals}")
        self.assertEqual(traveller.errors, [])
        wait_for_equal_hashes(cluster.nodes)
        with Client(cluster.nodes[0]) as client:
            self.assertEqual(client.count(traveller.prefix), traveller.count)

    @staticmethod
    def restart(*nodes):
        for node in nodes:
            node.kill()
        for node in nodes:
            node.start()

    def test_what_cannot_work_is_refused_with_a_sentence(self):
        first, second, _ = self.start(3)
        for arguments, part in ((("nobody", "http://127.0.0.1:1"), "there is no member nobody, and none at http://127.0.0.1:1"),
                                ((first.name, second.peer_url), "which votes already"),
                                ((self.ctl.member(first), first.peer_url), "stop it first"),
                                ((first.name, "x"), "URL scheme must be")):
            answer = self.ctl.run("member", "replace", *arguments)
            self.assertEqual((answer.returncode, answer.stdout), (1, ""), answer)
            self.assertIn(part, answer.stderr)
        self.assertEqual(len(self.ctl.members()), 3)


if __name__ == "__main__":
    suite.main()
