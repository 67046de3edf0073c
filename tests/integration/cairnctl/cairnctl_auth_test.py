"""Logins, users and roles with cairnctl and cairn-bench; and cairnctl through etcd's gRPC proxy."""
# ctest: TIER ci SECONDS 10

import itertools
import json
import os
import pathlib
import re
import select
import signal
import subprocess
import termios
import unittest

from cairnctl.cairnctl_vs_etcdctl import without_leader_id
from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, free_ports, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import environment, run_program, running

BENCH = pathlib.Path(CAIRNCTL).parent / "cairn-bench"
ROOT, ALICE = "--user=root:top", "--user=alice:se:cret"


class Server(Cluster):
    def __init__(self):
        super().__init__(cairnd_from_environment(), nodes=1, extra=["--bcrypt-cost=4"])

    def run(self, *arguments, program=CAIRNCTL, stdin="", endpoints=None, **variables):
        return run_program(program, *arguments, "--endpoints", endpoints or self.endpoints, code=None, stdin=stdin, **variables)

    def out(self, *arguments, **options):
        result = self.run(*arguments, **options)
        assert result.returncode == 0, result
        return result.stdout

    def add_root(self, password="top"):
        self.out("user", "add", f"root:{password}")


class LikeEtcdctlTest(unittest.TestCase):
    CHANGES = ["user add u:p", "user add n --no-password", "user add a:b --new-user-password c", "role add r",
               "user passwd u --interactive=false", "user grant-role u r", "role grant-permission r read k",
               "role grant-permission r WRITE a c", "role grant-permission r readwrite p/ --prefix",
               "role grant-permission r read x --from-key", "role get r", "role list", "user get u --detail",
               "role revoke-permission r k", "role revoke-permission r p/ --prefix", "role revoke-permission r x --from-key",
               "user get u", "user list", "user revoke-role u r", "role delete r", "user delete u", "user delete n",
               "user delete a:b"]
    ERRORS = ["user add", "user add :p", "user add root:p", "user get", "user get nobody", "user list x", "user delete",
              "user passwd", "user grant-role u", "user revoke-role u", "role add", "role get", "role delete", "role list x",
              "role grant-permission r read", "role grant-permission r all k", "role grant-permission r read a b --prefix",
              "role grant-permission r read a --prefix --from-key", "role revoke-permission r", "auth enable x",
              "auth disable x"]

    def test_output_errors_and_exit_codes(self):
        server = self.enterContext(Server())
        server.add_root()
        commands = [f"{command} -w {form}" for form in ("simple", "json", "fields", "protobuf") for command in self.CHANGES]
        for unsupported in ("user get u -w fields", "user list -w fields"):  # etcdctl panics.
            commands.remove(unsupported)
        commands += self.ERRORS
        results = [[server.run(*command.split(), program=program, stdin="new\n") for command in commands]
                   for program in (CAIRNCTL, "etcdctl")]
        for command, *pair in zip(commands, *results):
            with self.subTest(command):
                self.assertEqual(*[(each.returncode, without_leader_id(each.stdout.encode(errors="surrogateescape")),
                                    re.findall("(?m)^Error: .*", each.stderr)) for each in pair])
        self.assertTrue(server.out("user", "list", "-w", "fields").endswith('"Users" : "root"\n'))
        self.assertRegex(server.out("user", "list", "-w", "table"), r"\| +root \|")


class LoginTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Server())
        cls.server.add_root()
        for command in ("user add alice:se:cret", "role add app", "role grant-permission app readwrite app/ --prefix",
                        "user grant-role alice app", "put app/k v", "auth enable"):
            cls.server.out(*command.split(), ROOT)

    def start(self, *command, **options):
        return self.enterContext(running(*command, "--endpoints", self.server.endpoints, env=environment(),
                                         cwd=self.server.directory, **options))

    def test_each_way_to_give_the_password(self):
        for flags, options in (([ALICE], {}), (["--user=alice", "--password=se:cret"], {}),
                               ([], {"ETCDCTL_USER": "alice:se:cret"}), (["--user=alice"], {"ETCDCTL_PASSWORD": "se:cret"}),
                               (["--user=alice"], {"stdin": "\ufeffse:cret\r\n"})):
            self.assertEqual(self.server.out("get", "app/k", *flags, **options), "app/k\nv\n")

    def test_status(self):
        self.assertRegex(self.server.out("auth", "status", ROOT), r"^Authentication Status: true\nAuthRevision: \d+\n$")
        self.assertIn("is healthy", self.server.out("endpoint", "health", "--cluster", ALICE))
        versions = json.loads(self.server.out("endpoint", "status", "--versions", "-w", "json", ALICE))[0]["Versions"]
        self.assertRegex(versions["server"], r"^\d+\.\d+")
        self.assertEqual((versions["cluster_version"], versions["supported_cluster_version"]), (6, 6))

    def test_failures_name_their_cause(self):
        for command in ("get app/k", "put app/k w", "watch app/k", "lock app/l true", "lease keep-alive 1", "endpoint status"):
            result = self.server.run(*command.split(), "--user=alice:wrong")
            self.assertNotEqual(result.returncode, 0)
            self.assertIn("authentication failed", result.stderr, command)
        self.assertIn("log in with --user", self.server.run("put", "k", "v").stderr)
        self.assertIn("permission denied", self.server.run("watch", "k", ALICE).stderr)
        closed = f"127.0.0.1:{free_ports(1)[0]}"
        self.assertIn("Connection refused", self.server.run("get", "k", "--dial-timeout=1s", endpoints=closed).stderr)

    def test_data_on_standard_input_is_never_taken_for_the_password(self):
        for command in ("txn", "watch -i", "put --raw --from-file -"):
            self.assertIn("there is no terminal", self.server.run(*command.split(), "--user=root", stdin="top\n").stderr)

    def test_new_passwords(self):
        self.assertIn("are different", self.server.run("user", "add", "bob", ROOT, stdin="a\nb\n").stderr)
        self.assertIn("empty password", self.server.run("user", "add", "bob", "--interactive=false", ROOT, stdin="\n").stderr)
        self.server.out("user", "add", "bob", "--interactive=false", ROOT, stdin="two words\r\n")
        self.assertEqual(self.server.out("user", "get", "bob", "--user=bob:two words"), "User: bob\nRoles:\n")

    def test_the_prompt_turns_the_echo_off_and_on_again(self):
        keyboard, terminal = os.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        for answer, code in ((lambda _: os.write(keyboard, b"top\n"), 0), (subprocess.Popen.terminate, -signal.SIGTERM)):
            process = self.start(CAIRNCTL, "get", "none", "--user=root", stdin=terminal, stderr=subprocess.PIPE)
            self.assertTrue(select.select([process.stderr], [], [], 30)[0])
            self.assertFalse(termios.tcgetattr(terminal)[3] & termios.ECHO)
            answer(process)
            self.assertEqual(process.wait(30), code)
            self.assertTrue(termios.tcgetattr(terminal)[3] & termios.ECHO)

    def test_streams_carry_the_token(self):
        self.server.out("lock", "app/l", "true", ALICE)
        self.server.out("snapshot", "save", self.server.directory / "backup", ROOT)
        self.assertEqual(self.server.out("get", "app/k", "--stream", ALICE), "app/k\nv\n")
        denied = self.server.run("put", "--from-file=-", ALICE, stdin="app/f\t1\n\nother\t2\n")
        self.assertIn("line 3: etcdserver: permission denied", denied.stderr)

    def test_mirror_and_pipeline_log_in_again_after_a_restart(self):
        other = self.enterContext(Server())
        other.add_root("different")
        other.out("auth", "enable")
        self.start(CAIRNCTL, "make-mirror", "--prefix=app/", ALICE, "--dest-user=root", "--dest-password=different",
                   other.endpoints)
        load = self.start(CAIRNCTL, "put", "--raw", "--from-file=-", ALICE, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        numbers = itertools.count()

        def mirrored(key):
            return other.out("get", key, "--user=root:different")

        def feed():
            os.write(load.stdin.fileno(), b"".join(b"app/m%d\tv\n" % next(numbers) for _ in range(100)))
            return mirrored("app/m0")

        wait_for(feed, "the first mirrored key")
        self.server.nodes[0].kill()
        self.server.nodes[0].start()
        self.server.wait_ready()
        self.assertEqual(load.communicate(b"app/last\tv\n", 60)[0], b"%d keys written\n" % (next(numbers) + 1))
        wait_for(lambda: mirrored("app/last"), "the last mirrored key")

    def test_behind_the_grpc_proxy(self):
        proxy = f"127.0.0.1:{free_ports(1)[0]}"
        self.start("etcd", "grpc-proxy", "start", "--listen-addr", proxy, stderr=subprocess.DEVNULL)
        wait_for(lambda: self.server.run("put", "app/p", "v", ALICE, endpoints=proxy).returncode == 0, "the proxy")
        # The proxy renews leases without its client's token.
        self.server.out("auth", "disable", ROOT, endpoints=proxy)
        self.addCleanup(self.server.out, "auth", "enable")
        for command in ("lease grant 60 --id 7", "lease keep-alive --once 7", "lock l true", "endpoint status --versions"):
            self.server.out(*command.split(), endpoints=proxy)

    def test_every_load_of_the_benchmark_logs_in(self):
        for load in ("put --target=leader", "put --session", "put --pipeline=2", "put --watchers=2", "mixed", "watch",
                     "keep-alive"):
            with self.subTest(load):
                self.server.out(*load.split(), ROOT, "--clients=2", "--total=10", "--warm-up=0", program=BENCH)
        self.assertIn("authentication failed", self.server.run("put", "--user=root", "--password=no", program=BENCH).stderr)


if __name__ == "__main__":
    suite.main()
