"""`watch`: the present keys, waiting for a key, positions to resume from, and the ways in which it ends."""
# ctest: TIER ci SECONDS 30

import json
import shutil
import signal
import subprocess
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment
from harness.ctl import CAIRNCTL, Background, ctl
from harness.programs import environment

POSITIONS = ["--", "sh", "-c", "echo at $ETCD_WATCH_REVISION $ETCD_WATCH_NEXT_REVISION"]


class WatchTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes=1))
        self.node = self.cluster.nodes[0]

    def ctl(self, *arguments, **options):
        return ctl(self.cluster.endpoints, *arguments, **options)

    def start(self, *arguments):
        return self.enterContext(Background(self.cluster.endpoints, *arguments))

    def write_history(self):
        """k/z at revision 2, k/a and k/b at 3, k/c at 4, and another key at 5."""
        self.ctl("put", "k/z", "1")
        self.ctl("txn", stdin=b"\nput k/a 2\nput k/b 2\n\n\n")
        self.ctl("put", "k/c", "3")
        self.ctl("put", "other", "4")

    def events(self, *arguments):
        lines = self.ctl("watch", "k/", "--prefix", "-w", "jsonl", *arguments).splitlines()
        return [(event["key"], event["revision"]) for event in map(json.loads, lines)]

    def positions(self, *arguments):
        lines = self.ctl("watch", "k/", "--prefix", *arguments, *POSITIONS).splitlines()
        return [tuple(map(int, line.split()[1:])) for line in lines if line.startswith(b"at ")]

    def test_the_present_keys_come_first_and_oldest_first(self):
        self.write_history()
        self.ctl("compaction", "5")
        self.assertEqual(self.events("--initial", "--count=4"), [("k/z", 2), ("k/a", 3), ("k/b", 3), ("k/c", 4)])
        last = self.ctl("watch", "k/", "--prefix", "--initial", "--count=4", "-w", "jsonl").splitlines()[-1]
        self.assertEqual(json.loads(last)["watch_from"], 6)
        watch = self.start("watch", "k/", "--prefix", "--initial", "--count=5")
        watch.expect(b"k/c")
        self.ctl("del", "k/z")
        self.assertEqual(watch.process.wait(timeout=20), 0)
        self.assertEqual(watch.output(), b"PUT\nk/z\n1\nPUT\nk/a\n2\nPUT\nk/b\n2\nPUT\nk/c\n3\nDELETE\nk/z\n\n")

    def test_an_interactive_watch_takes_initial(self):
        self.ctl("put", "k", "present")
        watch = self.start("watch", "-i")
        watch.process.stdin.write(b"watch k --initial\n")
        watch.process.stdin.flush()
        watch.expect(b"PUT\nk\npresent\n")

    def test_the_exit_code_tells_a_key_from_a_timeout(self):
        wait = ["watch", "k", "--initial", "--count=1"]
        for timeout in ("0", "1s"):
            self.assertIn(b"timed out after 0 of 1", self.ctl(*wait, "--timeout", timeout, code=8))
        self.ctl("watch", "k", "--timeout=1s", code=8)
        waiter = self.start(*wait, "--timeout=1m")
        self.ctl("put", "k", "v")
        self.assertEqual((waiter.process.wait(timeout=20), waiter.output()), (0, b"PUT\nk\nv\n"))
        self.assertEqual(self.ctl(*wait, "--timeout=0"), b"PUT\nk\nv\n")

    def test_a_cluster_that_hangs_or_is_down_is_no_timeout(self):
        self.ctl("put", "k", "v")
        for number in (signal.SIGSTOP, signal.SIGKILL):
            watch = self.start("watch", "k", "--rev=1", "--timeout=2s")
            watch.expect(b"PUT")
            self.node.signal(number)
            self.assertEqual(watch.process.wait(timeout=20), 1, watch.output())
            if number == signal.SIGSTOP:
                self.node.signal(signal.SIGCONT)
        self.node.wait()
        for start in ([], ["--initial"], ["--rev=1"]):
            self.ctl("watch", "k", "--timeout=300ms", *start, code=1)

    def test_an_outage_and_its_end_are_reported(self):
        self.ctl("put", "k", "v")
        watch = self.start("watch", "k", "--rev=1")
        watch.expect(b"PUT")
        self.node.kill()
        watch.expect(b"warning: no member serves the watch")
        self.node.start()
        watch.expect(b"the watch has resumed")

    def test_another_cluster_ends_it(self):
        self.ctl("put", "k", "v")
        watch = self.start("watch", "k", "--rev=1")
        watch.expect(b"PUT")
        self.node.kill()
        shutil.rmtree(self.node.data)
        self.node.start()
        self.assertEqual(watch.process.wait(timeout=30), 5, watch.output())
        self.assertRegex(watch.output(), rb"Error: .*another cluster(.|\n)*--initial")

    def test_an_older_copy_of_the_data_ends_it_although_that_has_passed_its_revision(self):
        self.ctl("put", "k", "kept")
        self.node.kill()
        shutil.copytree(self.node.data, f"{self.node.data}.copy", symlinks=True)
        self.node.start()
        self.cluster.wait_ready()
        watch = self.start("watch", "k", "--rev=1")
        for is_copy in (False, True):
            self.ctl("put", "k", "lost")
            watch.expect(b"lost", 1 + is_copy)
            watch.process.send_signal(signal.SIGSTOP)
            self.node.kill()
            if is_copy:
                self.node.data = self.node.data.with_suffix(".copy")
            self.node.start()
            self.cluster.wait_ready()
            for _ in range(9 if is_copy else 1):
                self.ctl("put", "other", "v")
            watch.process.send_signal(signal.SIGCONT)
        self.assertEqual(watch.process.wait(timeout=30), 5, watch.output())
        self.assertIn(b"lacks the event of revision 5", watch.output())

    def test_a_slow_command_does_not_hide_what_came_before_the_timeout(self):
        self.ctl("put", "k", "first")
        script = f'test $ETCD_WATCH_REVISION != 2 || {{ {CAIRNCTL} --endpoints {self.cluster.endpoints} put k next; sleep 3; }}'
        printed = self.ctl("watch", "k", "--initial", "--count=2", "--timeout=3s", "--", "sh", "-c", script)
        self.assertIn(b"k\nnext\n", printed)

    def test_every_position_resumes_without_a_gap(self):
        self.write_history()
        self.assertEqual(self.positions("--rev=1", "--count=4"), [(2, 3), (3, 3), (3, 4), (4, 5)])
        self.assertEqual(self.positions("--initial", "--count=4"), [(2, 3), (3, 3), (3, 4), (4, 6)])
        for start in ("--rev=1", "--initial"):
            self.assertEqual(self.events(start, "--count=2"), [("k/z", 2), ("k/a", 3), ("k/b", 3)])
            lines = self.ctl("watch", "k/", "--prefix", start, "--count=2", "-w", "json").splitlines()
            self.assertEqual(json.loads(lines[-1])["Header"]["revision"], 3)

    def test_it_ends_with_its_reader_while_nothing_happens(self):
        self.ctl("put", "e/1", "v")
        for command in ("watch e/1 --rev=1", "watch -i", "elect e -l"):
            with (self.subTest(command),
                  subprocess.Popen([CAIRNCTL, "--endpoints", self.cluster.endpoints, *command.split()],
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment()) as process):
                try:
                    process.stdin.write(b"watch e/1 --rev=1\n")
                    process.stdin.flush()
                    self.assertTrue(process.stdout.readline())
                    process.stdout.close()
                    self.assertEqual(process.wait(timeout=10), -signal.SIGPIPE)
                finally:
                    process.kill()

    def test_contradictory_flags_are_rejected(self):
        for flags in ("k --count=0", "k --timeout=0", "k --initial --rev=3", "-i --count=1"):
            self.ctl("watch", *flags.split(), code=128)


if __name__ == "__main__":
    suite.main()
