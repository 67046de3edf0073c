"""The recipes under killed and paused clients, leader changes, compaction, and 30 s without a leader.

The clients are tests/kv/client/recipes/actor.cc. Their effects are keys, whose versions count how often each was committed.
"""
# ctest: TIER release SECONDS 80

import collections
import contextlib
import os
import signal
import subprocess
import threading
import time
import unittest

from etcd3 import etcdrpc

from client.recipes_test import BIN, SERVER
from harness import suite
from harness.client import Client, prefix_end
from harness.cluster import Cluster, cairnd_from_environment, wait_for

TTL = 2
GRACE = 1 if SERVER == cairnd_from_environment() else 2 + TTL  # etcd restarts leases at an election.


@contextlib.contextmanager
def measure_stalls(directory):
    """Yields a list that gets each delay over 0.1 s of a thread that only sleeps and syncs a file in `directory`."""
    stalls, done = [], threading.Event()

    def probe(last):
        with open(directory / "stall-probe", "wb", buffering=0) as file:
            stopping = False
            while not stopping:
                stopping = done.wait(0.02)
                file.write(b".")
                os.fdatasync(file)
                before, last = last, time.monotonic()
                if last - before > 0.1:
                    stalls.append(last - before)

    thread = threading.Thread(target=probe, args=(time.monotonic(),))
    thread.start()
    try:
        yield stalls
    finally:
        done.set()
        thread.join()


class Actor:
    def __init__(self, cluster, role, name):
        self.name, self.log = name, cluster.directory / f"{role}-{name}.out"
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", BIN / "recipes_actor", cluster.endpoints, role, name], stdout=log)
        self.signal = self.process.send_signal

    def lines(self, start):
        """The words after `start` in each complete line that begins with it."""
        return [line[len(start):].split() for line in self.log.read_text().split("\n")[:-1] if line.startswith(start)]

    def wait(self, start, count=1):
        wait_for(lambda: len(self.lines(start)) >= count, lambda: f"{start} in {self.log}: {self.log.read_text()[-1000:]}", 60)

    def wait_for_more(self, start, count=10):
        self.wait(start, len(self.lines(start)) + count)

    def wait_for_view(self, *names):
        wait_for(lambda: [line[1:] for line in self.lines("view")[-1:]] == [list(names)],
                 lambda: f"a view of {names}, not {self.lines('view')[-1:]}")

    def kill(self):
        self.process.kill()
        self.process.wait()


class RecipeFaultsTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(SERVER))

    def start(self, role, *names):
        actors = [Actor(self.cluster, role, name) for name in names]
        for actor in actors:
            self.addCleanup(actor.kill)
        return actors

    def read(self, prefix):
        with Client(self.cluster.leader()) as client:
            found = client.kv.Range(etcdrpc.RangeRequest(key=prefix, range_end=prefix_end(prefix)), timeout=20)
        return {kv.key[len(prefix):].decode(): kv for kv in found.kvs}

    def compact(self):
        with Client(self.cluster.leader()) as client:
            client.kv.Compact(etcdrpc.CompactionRequest(revision=client.put_after_kill(b"k", b""), physical=True), timeout=20)

    def change_leader(self, fault):
        """Returns the seconds until there was another leader."""
        old = self.cluster.leader()
        start = time.monotonic()
        old.signal(fault)
        wait_for(lambda: any(node.metric("etcd_server_is_leader") for node in self.cluster.nodes if node != old), "a new leader")
        leaderless = time.monotonic() - start
        if fault == signal.SIGKILL:
            old.wait()
            old.start()
        else:
            old.signal(signal.SIGCONT)
        self.cluster.wait_ready()
        return leaderless

    def run_faults(self, source_role, sink_role, leased_keys):
        """Runs sources and sinks through all faults. Returns the sources, stopped; the sinks keep running."""
        sources = self.start(source_role, "steady", "hasty", "victim")
        killed, paused = self.start(sink_role, "killed", "paused")
        for actor in (killed, paused):
            actor.wait("holding")
        doomed = {kv.lease for kv in self.read(leased_keys).values()} - {0}
        sinks = self.start(sink_role, "steady", "hasty", "victim")
        for fault in 2 * (signal.SIGKILL, signal.SIGSTOP):
            for victim in (sources[2], sinks[2]):
                victim.signal(signal.SIGSTOP)
            self.change_leader(fault)
            self.compact()
            for victim in (sources[2], sinks[2]):
                victim.signal(signal.SIGCONT)
            for source in sources:
                source.wait_for_more("ok")
        sinks[2].kill()
        wait_for(lambda: doomed.isdisjoint(kv.lease for kv in self.read(leased_keys).values()), "leases to expire")
        paused.signal(signal.SIGCONT)
        paused.wait("error ABORTED")
        paused.wait_for_more("ok", 3)
        for source in sources:
            source.kill()
        return sources

    def test_no_message_is_lost_repeated_or_reordered(self):
        publishers = self.run_faults("publish", "consume", b"topics/t/state/members/")

        def caught_up():
            consumed, published = self.read(b"consumed/"), self.read(b"published/")
            return len(consumed) == sum(kv.version for kv in published.values()) and (consumed, published)

        consumed, published = wait_for(caught_up, "every message to be consumed", 60)
        self.assertEqual({kv.version for kv in consumed.values()}, {1})
        for partition in range(4):
            messages = [kv for key, kv in consumed.items() if key.startswith(f"{partition}/")]
            self.assertEqual(messages, sorted(messages, key=lambda kv: kv.mod_revision))
            numbers = collections.defaultdict(list)
            for name, number in (kv.value.decode().split() for kv in messages):
                numbers[name].append(int(number))
            self.assertEqual(numbers, {name: list(range(partition, kv.version, 4)) for name, kv in published.items()})
        for publisher in publishers:
            for number, offset in publisher.lines("ok"):
                self.assertEqual(consumed[f"{int(number) % 4}/{int(offset):019}"].value.decode(), f"{publisher.name} {number}")

    def test_every_job_is_completed_once_or_dead_lettered(self):
        enqueuers = self.run_faults("enqueue", "work", b"queues/q/claims/")
        wait_for(lambda: not any(key.startswith(("claims/", "lists/")) and not key.startswith("lists/000/")
                                 for key in self.read(b"queues/q/")), "the queue to empty", 60)
        completed = self.read(b"completed/")
        dead = [int(kv.value) for kv in self.read(b"queues/q/lists/000/").values()]
        settled = sorted([*map(int, completed), *dead])
        self.assertEqual({kv.version for kv in completed.values()}, {1})
        self.assertEqual(settled, list(range(len(settled))))
        self.assertGreaterEqual(len(settled), max(len(enqueuer.lines("ok")) for enqueuer in enqueuers))
        errors = self.read(b"queues/q/error/")
        for job in dead:
            self.assertTrue(job % 10 == 9 or b"worker" in errors[str(job)].value, job)

    def measure_overdue(self, view, paused, fault):
        """Returns how long dead instances were listed past the TTL and the leaderless time, and how long the machine stalled."""
        killed, = self.start("serve", "killed")
        view.wait_for_view("alive", "killed", "paused")
        with measure_stalls(self.cluster.directory) as stalls:
            killed.kill()
            paused.signal(signal.SIGSTOP)
            expiry = time.monotonic() + TTL + (self.change_leader(fault) if fault else 0)
            view.wait_for_view("alive")
        overdue = max(float(at) for at, *names in view.lines("view") if {"killed", "paused"} & set(names)) - expiry
        paused.signal(signal.SIGCONT)
        print(f"fault {fault}: last listed {overdue:.2f} s past the TTL and the leaderless time; stalled {sum(stalls):.2f} s")
        return overdue, sum(stalls)

    def test_no_dead_service_is_listed_past_its_ttl_and_grace(self):
        view, = self.start("view", "watching")
        _, paused = self.start("serve", "alive", "paused")
        for fault in (None, signal.SIGKILL, signal.SIGSTOP):
            # A stall can also cause an election, so subtracting it is not enough: the round is repeated.
            for _ in range(4):
                overdue, stalled = self.measure_overdue(view, paused, fault)
                if overdue < GRACE or not stalled:
                    break
            else:
                self.skipTest(f"the machine stalled in every round of fault {fault}")
            self.assertLess(overdue, GRACE)

    def test_a_view_resyncs_after_a_compaction(self):
        view, = self.start("view", "watching")
        old, = self.start("serve", "old")
        view.wait_for_view("old")
        view.signal(signal.SIGSTOP)
        for node in self.cluster.nodes:  # Breaks the stream, so that no event is buffered for the view.
            node.kill()
            node.start()
        self.cluster.wait_ready()
        old.kill()
        self.start("serve", "new")
        wait_for(lambda: list(self.read(b"s/")) == ["new"], "the new instance alone")
        self.compact()
        view.signal(signal.SIGCONT)
        view.wait_for_view("new")

    def test_a_view_answers_through_30_s_without_a_leader(self):
        view, = self.start("view", "resyncing")
        _, dying = self.start("serve", "alive", "dying")
        view.wait_for_view("alive", "dying")
        for node in self.cluster.nodes[:2]:
            node.kill()
        dying.kill()
        wait_for(lambda: self.cluster.nodes[2].metric("etcd_server_has_leader") == 0, "the loss of the leader")
        start = time.monotonic()
        wait_for(lambda: float(view.lines("view")[-1][0]) > start + 30, "30 s of responses", 60)
        self.assertEqual({tuple(names) for at, *names in view.lines("view") if float(at) > start}, {("alive", "dying")})
        self.assertTrue(view.lines("error"), "status() reports the outage")
        for node in self.cluster.nodes[:2]:
            node.start()
        self.cluster.wait_ready()
        self.start("serve", "new")
        view.wait_for_view("alive", "new")


if __name__ == "__main__":
    suite.main()
