"""`lock` and `elect`: the wait, and the command with its input, terminal, signals and descendants."""
# ctest: TIER ci SECONDS 20

import contextlib
import json
import os
import pty
import select
import shlex
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL, Background, ctl
from harness.programs import environment, run_program, running, succeeds

# Scripts print the ID of a process that the test then follows.
DAEMON = "echo pid $$; exec sleep 120"
STUBBORN = "trap '' TERM; " + DAEMON
# One child in the command's group, one in a group of its own, and an orphan in another session.
FAMILY = (f"sh -c {shlex.quote(DAEMON)} & timeout 120 sh -c {shlex.quote(STUBBORN)} & "
          f"setsid -f sh -c {shlex.quote(DAEMON)}; wait")


def runs(pid):
    try:
        return "\nState:\tZ" not in Path(f"/proc/{pid}/status").read_text(encoding="utf-8")
    except (FileNotFoundError, ProcessLookupError):
        return False


def end_if_running(pid):
    with contextlib.suppress(ProcessLookupError):
        if runs(pid):
            os.kill(pid, signal.SIGKILL)


class HoldTestCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(cairnd_from_environment(), nodes=1))

    def setUp(self):
        self.name = self.id().rpartition(".")[2]

    def ctl(self, *arguments, **options):
        return ctl(self.cluster.endpoints, *arguments, **options)

    def start(self, *arguments):
        return self.enterContext(Background(self.cluster.endpoints, *arguments))

    def keys(self):
        return self.ctl("get", self.name + "/", "--prefix", "--keys-only").split()

    def pids(self, holder, count=1):
        holder.expect(b"pid ", count)
        pids = [int(line.split()[1]) for line in holder.output().splitlines() if line.startswith(b"pid ")]
        for pid in pids:
            self.addCleanup(end_if_running, pid)
        return pids

    def assert_exit(self, holder, code):
        self.assertEqual(holder.process.wait(timeout=20), code, holder.output())

    def assert_ended(self, pids):
        self.assertEqual([pid for pid in pids if runs(pid)], [])


class WaitTest(HoldTestCase):
    def test_a_timeout_bounds_the_wait_and_names_the_holder(self):
        holder = self.start("elect", self.name, "first")
        holder.expect(b"first")
        [key] = self.keys()
        for command in (["lock", self.name], ["elect", self.name, "second"]):
            self.assertIn(key, self.ctl(*command, "--timeout=0", "--", "false", code=8))
            began = time.monotonic()
            self.assertIn(b"waiting for " + key + b' ("first")\n', self.ctl(*command, "--timeout=1s", code=8))
            self.assertGreaterEqual(time.monotonic() - began, 1)
            self.assertEqual(self.keys(), [key])
        holder.process.terminate()
        self.assert_exit(holder, 0)
        self.assertEqual(self.ctl("lock", self.name, "--timeout=0", "echo", "free"), b"free\n")

    def test_a_wait_for_data_says_so(self):
        self.ctl("put", self.name + "/config", "x")
        self.start("lock", self.name, "true").expect(f"waiting for {self.name}/config, which has no lease".encode())

    def test_a_signal_during_the_wait_keeps_the_command_from_starting(self):
        self.start("lock", self.name).expect(self.name.encode())
        waiter = self.start("lock", self.name, "echo", "STARTED")
        waiter.expect(b"waiting for")
        waiter.process.send_signal(signal.SIGHUP)
        self.assert_exit(waiter, 1)
        self.assertNotIn(b"STARTED", waiter.output())
        self.assertEqual(len(self.keys()), 1)

    def test_the_ttl_takes_a_unit(self):
        script = f'{CAIRNCTL} --endpoints {self.cluster.endpoints} lease timetolive "${{ETCD_LOCK_KEY##*/}}"'
        for command in (["lock", self.name], ["elect", self.name, "me"]):
            self.assertIn(b"TTL(120s)", self.ctl(*command, "--ttl=2m", "--", "sh", "-c", script))

    def test_contradictory_arguments_are_rejected(self):
        for line in ("elect e -l --ttl=5", "elect e -l --timeout=1s",
                     "elect e me true", "elect e -- echo hello", "elect e me -l -- true"):
            self.ctl(*line.split(), code=128)
        for flag in ("--timeout", "--kill-after"):
            self.assertIn(flag.encode(), self.ctl("lock", "l", flag + "=-1s", "true", code=1))

    def test_an_observer_is_told_of_a_vacancy(self):
        plain, lines = self.start("elect", self.name, "-l"), self.start("elect", self.name, "-l", "-w", "jsonl")
        plain.expect(b"has no leader")
        lines.expect(b"NO_LEADER")
        leader = self.start("elect", self.name, "me")
        plain.expect(b"\nme\n")
        lines.expect(b'"me"')
        leader.process.terminate()
        plain.expect(b"has no leader", 2)
        lines.expect(b"NO_LEADER", 2)
        self.assertEqual([json.loads(line).get("value") for line in lines.output().splitlines()], [None, "me", None])


class CommandTest(HoldTestCase):
    def test_it_reads_standard_input(self):
        for command in (["lock", self.name], ["elect", self.name, "me"]):
            self.assertEqual(self.ctl(*command, "--", "cat", stdin=b"data\n"), b"data\n")

    def test_etcdctl_keeps_its_empty_input_and_exit_code(self):
        etcdctl = Path(self.enterContext(tempfile.TemporaryDirectory())) / "etcdctl"
        etcdctl.symlink_to(CAIRNCTL)
        command = [str(etcdctl), "--endpoints", self.cluster.endpoints]
        self.assertEqual(run_program(*command, "lock", self.name, "cat", stdin="data\n").stdout, "")
        script = shlex.join(command) + ' del "$ETCD_LOCK_KEY"; exec sleep 120'
        run_program(*command, "lock", self.name, "--", "sh", "-c", script, code=1, timeout=20)

    def test_signals_are_passed_on_and_the_lock_is_held_meanwhile(self):
        names = ["HUP", "INT", "QUIT", "USR1", "USR2", "TERM"]
        script = ("import os, signal, sys\n"
                  "for name in sys.argv[1:]:\n"
                  "    signal.signal(signal.Signals['SIG' + name], lambda n, _: print(signal.Signals(n).name, flush=True))\n"
                  "print('pid', os.getpid(), flush=True)\n"
                  "sys.exit(int(input()))")
        for name in names:  # The test's own caller may ignore some.
            number = signal.Signals["SIG" + name]
            self.addCleanup(signal.signal, number, signal.signal(number, signal.SIG_DFL))
        holder = self.start("lock", self.name, "--kill-after=1ms", "--", sys.executable, "-c", script, *names)
        self.pids(holder)
        for name in names:
            holder.process.send_signal(signal.Signals["SIG" + name])
            holder.expect(b"SIG" + name.encode())
        self.ctl("lock", self.name, "--timeout=0", code=8)
        holder.process.stdin.write(b"7\n")
        holder.process.stdin.flush()
        self.assert_exit(holder, 7)
        self.assertEqual(self.keys(), [])

    def test_sigterm_to_the_process_group_arrives_once(self):
        script = ("import signal\n"
                  "signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM, signal.SIGUSR1])\n"
                  "print('ready', flush=True)\n"
                  "signal.sigwait([signal.SIGTERM])\n"
                  "print('first', flush=True)\n"
                  "signal.sigwait([signal.SIGUSR1])\n"
                  "print(signal.SIGTERM in signal.sigpending())")
        lock = [CAIRNCTL, "--endpoints", self.cluster.endpoints, "lock", self.name, "--", sys.executable, "-c", script]
        with running(*lock, env=environment(), stdout=subprocess.PIPE, process_group=0) as holder:
            self.assertEqual(holder.stdout.readline(), b"ready\n")
            holder.send_signal(signal.SIGSTOP)  # Or the two signals could merge into one.
            os.killpg(holder.pid, signal.SIGTERM)
            self.assertEqual(holder.stdout.readline(), b"first\n")
            holder.send_signal(signal.SIGCONT)
            wait_for(lambda: "ShdPnd:\t0000000000000000" in Path(f"/proc/{holder.pid}/status").read_text(), "the SIGTERM's turn")
            holder.send_signal(signal.SIGUSR1)
            self.assertEqual(holder.communicate(timeout=20)[0], b"False\n")

    def test_sigterm_to_the_process_group_reaches_a_command_that_is_about_to_start(self):
        first = self.start("lock", self.name)
        first.expect(self.name.encode())
        lock = [CAIRNCTL, "--endpoints", self.cluster.endpoints, "lock", self.name, "--", "sleep", "120"]
        with running(*lock, env=environment(), stderr=subprocess.PIPE, process_group=0) as holder:
            self.assertIn(b"waiting for", holder.stderr.readline())
            threads = Path(f"/proc/{holder.pid}/task")
            children = (threads / f"{holder.pid}/children").read_text().split()
            [guard] = [int(pid) for pid in children if Path(f"/proc/{pid}/comm").read_text() != "cat\n"]
            self.addCleanup(end_if_running, guard)
            os.kill(guard, signal.SIGSTOP)
            first.process.terminate()
            wait_for(lambda: succeeds("grep", "-q", "ctl-heartbeat", *threads.glob("*/comm")), "the order to start")
            os.killpg(holder.pid, signal.SIGTERM)
            os.kill(guard, signal.SIGCONT)
            self.assertEqual(holder.wait(timeout=20), -signal.SIGTERM)

    def test_sigterm_ends_what_the_command_leaves_behind(self):
        holder = self.start("lock", self.name, "--kill-after=500ms", "--", "sh", "-c", FAMILY)
        pids = self.pids(holder, 3)
        holder.process.terminate()
        self.assert_exit(holder, -signal.SIGTERM)
        self.assert_ended(pids)
        self.assertEqual(self.keys(), [])

    def test_a_loss_ends_all_its_processes(self):
        for command in (["lock", self.name], ["elect", self.name, "me"]):
            holder = self.start(*command, "--ttl=60", "--kill-after=500ms", "--", "sh", "-c", FAMILY)
            pids = self.pids(holder, 3)
            self.ctl("del", self.name + "/", "--prefix")
            self.assert_exit(holder, 9)
            self.assert_ended(pids)
            self.assertIn(b"was lost", holder.output())

    def test_a_loss_leaves_time_to_clean_up(self):
        script = "trap 'sleep 1; echo cleaned up; exit 0' TERM; echo pid $$; while :; do sleep 0.1; done"
        holder = self.start("lock", self.name, "--", "sh", "-c", script)
        self.pids(holder)
        self.ctl("del", self.name + "/", "--prefix")
        self.assert_exit(holder, 9)
        self.assertIn(b"cleaned up", holder.output())

    def test_an_unreachable_cluster_ends_it(self):
        holder = self.start("lock", self.name, "--ttl=2", "--command-timeout=2s", "--", "sh", "-c", DAEMON)
        pids = self.pids(holder)
        self.cluster.nodes[0].signal(signal.SIGSTOP)
        self.addCleanup(self.cluster.nodes[0].signal, signal.SIGCONT)
        self.assert_exit(holder, 9)
        self.assert_ended(pids)

    def test_it_ends_before_the_lock_of_a_killed_cairnctl_passes_on(self):
        holder = self.start("lock", self.name, "--ttl=4", "--kill-after=1m", "--", "sh", "-c", FAMILY)
        pids = self.pids(holder, 3)
        holder.process.kill()
        self.ctl("lock", self.name, "true")
        self.assert_ended(pids)

    def test_it_ends_while_cairnctl_is_paused(self):
        holder = self.start("lock", self.name, "--ttl=3", "--", "sh", "-c", DAEMON)
        [pid] = self.pids(holder)
        holder.process.send_signal(signal.SIGSTOP)
        wait_for(lambda: not runs(pid), "the command to end", 10)
        holder.process.send_signal(signal.SIGCONT)
        self.assert_exit(holder, 9)

    def test_a_daemon_that_a_script_has_started_is_let_go(self):
        holder = self.start("lock", self.name, "--", "sh", "-c", f"nohup sh -c {shlex.quote(DAEMON)} & exit 3")
        self.assert_exit(holder, 3)
        self.ctl("lock", self.name, "--timeout=0", "--", "true")
        wait_for(lambda: b"pid " in holder.output(), "the daemon to start")
        self.assertTrue(runs(self.pids(holder)[0]))

    def test_the_children_of_a_command_that_is_killed_are_ended(self):
        holder = self.start("lock", self.name, "--", "sh", "-c", f"echo pid $$; sh -c {shlex.quote(DAEMON)} & wait")
        command, child = self.pids(holder, 2)
        os.kill(command, signal.SIGKILL)
        self.assert_exit(holder, 128 + signal.SIGKILL)
        self.assert_ended([child])


class TerminalTest(HoldTestCase):
    """An interactive shell on a pseudo-terminal runs `lock`."""

    def setUp(self):
        super().setUp()
        self.terminal, inner = pty.openpty()
        shell = subprocess.Popen(["setsid", "--ctty", "env", "--default-signal", "bash", "--norc", "--noediting", "-i"],
                                 stdin=inner, stdout=inner, stderr=inner, env={**environment(), "PS1": "ready> ", "HISTFILE": ""})
        os.close(inner)
        self.addCleanup(shell.wait, timeout=20)
        self.addCleanup(os.close, self.terminal)
        self.unread = b""
        self.lock = f"{CAIRNCTL} --endpoints {self.cluster.endpoints} lock {self.name} --ttl=60 --"
        self.type("stty -echo\n", "ready> ")
        self.type("", "ready> ")

    def type(self, keys, expected):
        """Returns the output before `expected`."""
        def has_arrived():
            while select.select([self.terminal], [], [], 0)[0]:
                self.unread += os.read(self.terminal, 4096)
            return expected.encode() in self.unread

        os.write(self.terminal, keys.encode())
        wait_for(has_arrived, lambda: f"{expected!r} in {self.unread!r}", 20)
        before, _, self.unread = self.unread.partition(expected.encode())
        return before

    def test_the_command_reads_the_terminal_and_follows_job_control(self):
        self.type(f"{self.lock} sh -c 'echo began; read line; echo \"got $line\"'\n", "began")
        self.type("\x1a", "Stopped")
        self.type("fg\n", "read line")
        self.type("hello\n", "got hello")
        self.type("echo code $?\n", "code 0")

    def test_ctrl_c_arrives_once(self):
        script = ("import signal; signal.pthread_sigmask(signal.SIG_BLOCK, [2]); print(1000 + 1, flush=True); "
                  "signal.sigwait([2]); print(\"again\", bool(signal.sigtimedwait([2], 1)))")
        self.type(f"{self.lock} {sys.executable} -c '{script}'\n", "1001")
        self.type("\x03", "again False")

    def test_ctrl_c_ends_a_loop_and_releases_the_lock(self):
        self.type(f"bash -c \"for i in 1 2; do {self.lock} sh -c 'echo began; exec sleep 10'; done\"\n", "began")
        self.assertNotIn(b"began", self.type("\x03", "ready> "))
        self.assertEqual(self.keys(), [])


if __name__ == "__main__":
    suite.main()
