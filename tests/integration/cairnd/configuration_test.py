"""What etcd starts with, cairnd starts with. ETCD names the reference server; by default it is the one on the PATH.

Runs in network and mount namespaces of its own: there is only loopback, and name lookups and /run belong to the test.
"""
# ctest: TIER release SECONDS 40 NEEDS python3-yaml

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

from harness import suite
from harness.cluster import cairnd_from_environment, http_get, wait_for
from harness.ctl import CAIRNCTL
from harness.programs import run, run_program, running, succeeds

CAIRND = os.path.abspath(cairnd_from_environment())
ETCD = shutil.which(os.environ.get("ETCD", "etcd"))
HOSTS = "127.0.0.1 localhost a.test\n"
CLIENT = "http://127.0.0.1:2379"
# Each row is one start. Independent values share a row to save time.
COMMAND_LINES = [
    "--listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls=http://0.0.0.0:2379 --listen-peer-urls=http://0.0.0.0:2380"
    " --heartbeat-interval=100 --snapshot-count=0 --max-request-bytes=104857600 --log-outputs=stdout",
    "--name=n --initial-cluster=n=http://a.test:2380, --initial-advertise-peer-urls=http://127.0.0.1:2380 --max-txn-ops=0"
    " --heartbeat-interval=25 --election-timeout=125 --quota-backend-bytes=0x80000000 --logger=zap --log-outputs=stderr,out.log",
    f"--listen-client-urls={CLIENT},{CLIENT},unix://sock:0 --advertise-client-urls={CLIENT} --name=n"
    " --initial-cluster=default=http://localhost:2380 --auto-compaction-mode=revision --auto-compaction-retention=1h",
    "--data-dir= --wal-dir= --auto-compaction-mode= --auto-compaction-retention= --config-file="
    " --trusted-ca-file= --max-request-bytes=18446744073 --heartbeat-interval=5 --election-timeout=99 --",
    "--listen-peer-urls=unix://localhost:1 --initial-advertise-peer-urls=unix://localhost:1"
    " --initial-cluster=default=unix://localhost:1 --max-request-bytes=512 --snapshot-count=18446744073709551615",
]


class ConfigurationTest(unittest.TestCase):
    def setUp(self):
        self.assertTrue(os.path.samefile("/run/hosts", "/etc/hosts"), "run this file as a script")
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-it-")))
        pathlib.Path("/run/hosts").write_text(HOSTS)

    def log(self, name="output"):
        return (self.directory / name).read_text(errors="replace")

    def start(self, *arguments, server=CAIRND, **environment):
        with open(self.directory / "output", "ab") as log:
            return self.enterContext(running(server, *arguments, cwd=self.directory, stdin=subprocess.DEVNULL, stdout=log,
                                             stderr=log, env=os.environ | environment))

    def wait_healthy(self, process):
        def healthy():
            self.assertIsNone(process.poll(), self.log()[-600:])
            with contextlib.suppress(OSError):
                return http_get("127.0.0.1:2379", "/health")[0] == 200
        wait_for(healthy, self.log)

    @contextlib.contextmanager
    def serving(self, *arguments, **options):
        process = self.start(*arguments, **options)
        try:
            self.wait_healthy(process)
            yield process
        finally:
            process.kill()
            process.wait()

    def ctl(self, *arguments):
        return run_program(os.path.abspath(CAIRNCTL), "--dial-timeout=30s", "--command-timeout=30s", *arguments,
                           cwd=self.directory).stdout

    def datagrams(self, path):
        receiver = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        receiver.bind(path)
        self.addCleanup(os.unlink, path)
        receiver.settimeout(30)
        return receiver

    def start_one_of_two(self, name, urls, *arguments, **environment):
        return self.start(f"--name={name}", f"--listen-client-urls={CLIENT if name == 'a' else 'unix://b.sock'}",
                          f"--listen-peer-urls={urls[name]}", f"--initial-advertise-peer-urls={urls[name]}",
                          f"--initial-cluster=a={urls['a']},b={urls['b']}", *arguments, **environment)

    def every_flag_of_etcd(self):
        """With the default that its help prints."""
        usage = subprocess.run([ETCD, "--help"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout
        known = run(CAIRND, "--help")
        names = set(re.findall(r"^ +(--[\w-]+)", usage, re.MULTILINE)) - {"--discovery-token", "--discovery-endpoints"}
        self.assertEqual([name for name in names if name not in known], [])
        flags = [f"{name}={value}" for name, value in re.findall(r"^ +(--[\w-]+) '(.*?)'", usage, re.MULTILINE)]
        # Some printed defaults are not values.
        flags = [flag for flag in flags if succeeds(ETCD, flag, "--version")]
        flags.remove("--cipher-suites=")
        self.assertGreater(len(flags), 50)
        return flags

    @unittest.skipUnless(ETCD, "needs etcd")
    def test_both_servers_start(self):
        for arguments in [self.every_flag_of_etcd(), *map(str.split, COMMAND_LINES)]:
            for server in (ETCD, CAIRND):
                self.setUp()
                with self.subTest(server=server, arguments=arguments), self.serving(*arguments, server=server):
                    self.assertEqual(self.ctl("put", "k", "v"), "OK\n")

    def test_the_variables_of_a_download_script_are_no_commands(self):
        for value in ("v3.5.16", "1"):
            with self.serving(ETCD_VERSION=value, ETCD_HELP=value):
                self.assertEqual(self.ctl("put", "k", "v"), "OK\n")

    def refusal(self, *arguments, **environment):
        (self.directory / "output").write_text("")
        process = self.start(*arguments, **environment)
        try:
            self.assertEqual(process.wait(10), 2)
        finally:
            process.kill()
        return self.log()

    def test_a_protecting_setting_with_stray_text_stops_the_start(self):
        for flag, value, cause in (
                ("audit-prefix", "/secrets/ # for the auditors", "comment"), ("audit-prefix", "/a/, # later: /b/", "comment"),
                ("audit-prefix", '"/secrets/"', "quotes"), ("audit-prefix", "/secrets/\u00a0", "invisible"),
                ("audit-prefix", "/a/\n/b/", "line break"), ("audit-prefix", "/a/ /b/", "commas"),
                ("audit-prefix", "/tenants/*/secrets/", "pattern"), ("audit-prefix", ",", "no prefix"),
                ("audit-log", "stderr # for journald", "comment"), ("host-whitelist", "localhost # not a.test, *", "comment"),
                ("archive", "archive # shared", "comment"), ("backup-dir", "'backups'", "quotes"),
                ("data-dir", "data # on the volume", "comment"), ("data-dir", "data\r", "invisible"),
                ("wal-dir", "wal ", "space"), ("name", "n1 # first", "comment"), ("log-outputs", '"stderr"', "quotes"),
                ("data-dir", "~/cairn", "shell"), ("backup-dir", "$HOME/backups", "shell")):
            with self.subTest(flag, value=value):
                variable = "ETCD_" + flag.upper().replace("-", "_")
                self.assertRegex(self.refusal(**{variable: value}), f"--{flag} has the value .*{cause}")
        self.assertEqual(os.listdir(self.directory), ["output"])

    def test_such_characters_stay_usable_within_a_prefix_and_in_a_directory_with_data(self):
        with self.serving("--data-dir=data", ETCD_AUDIT_PREFIX="/my app/#1/*, /b/"):
            self.ctl("put", "/my app/#1/k", "v")
            wait_for(lambda: "/my app/#1/k" in self.log(), "the record")
        (self.directory / "data").rename(self.directory / "data # old")
        with self.serving("--data-dir=data # old"):
            self.assertEqual(self.ctl("get", "/my app/#1/k", "--print-value-only"), "v\n")

    def test_a_configuration_file_replaces_flags_and_variables(self):
        (self.directory / "etcd.yml").write_bytes(b"name: filed\r\nwal-dir: disk\r\nlisten-client-urls: http://0.0.0.0:2379\r\n")
        (self.directory / "disk/lost+found").mkdir(parents=True)
        for _ in range(2):
            with self.serving("--name=flagged", ETCD_CONFIG_FILE="etcd.yml", ETCD_SNAPSHOT_COUNT="many"):
                wait_for(lambda: ", filed, " in self.ctl("member", "list"), "the name")
                if os.path.exists("/proc/net/if_inet6"):
                    socket.create_connection(("::1", 2379), 30).close()
        self.assertIn("ignoring --name, ETCD_SNAPSHOT_COUNT", self.log())

    def test_a_configuration_file_is_used_whole_or_rejected(self):
        file, whole = self.directory / "etcd.yml", "name: filed\ndata-dir: data\n"
        file.write_text(whole)
        with self.serving("--config-file=etcd.yml") as process:
            file.write_text(" " + whole)
            process.send_signal(signal.SIGHUP)
            wait_for(lambda: "settings are read only at start" in self.log(), "the signal")
            wait_for(lambda: ", filed, " in self.ctl("member", "list"), "the name")
        self.assertEqual(self.start("--config-file=etcd.yml").wait(30), 2)
        self.assertIn("--config-file etcd.yml: line 2: ", self.log())

    def test_data_of_etcd_is_neither_hidden_nor_touched(self):
        (self.directory / "default.etcd/member/snap").mkdir(parents=True)
        for flags in ([], ["--data-dir=default.etcd", "--peer-auto-tls"]):
            (self.directory / "output").write_text("")
            before = set(self.directory.rglob("*"))
            self.assertEqual(self.start(*flags).wait(30), 1)
            self.assertIn("cairnctl snapshot restore default.etcd", self.log())
            self.assertEqual(set(self.directory.rglob("*")), before)

    def test_only_a_stale_socket_file_is_replaced(self):
        (self.directory / "file").write_text("kept")
        for _ in range(2):
            with self.serving(f"--listen-client-urls={CLIENT},unix://{self.directory}/sock"):
                for path in ("sock", "file"):
                    other = self.start("--name=b", "--listen-peer-urls=unix://peer", f"--listen-client-urls=unix://{path}")
                    self.assertEqual(other.wait(30), 1)
                self.assertEqual(self.ctl("--endpoints=unix://sock", "put", "k", "v"), "OK\n")
        self.assertEqual(self.log("file"), "kept")

    def test_members_on_unix_sockets_notify_systemd_once_they_have_a_leader(self):
        systemd = self.datagrams("/run/notify")
        for scheme in ("unix", "unixs"):
            self.setUp()
            urls = {"a": f"{scheme}://a:0", "b": f"{scheme}://{self.directory}/b"}
            first = self.start_one_of_two("a", urls, "--peer-auto-tls", NOTIFY_SOCKET="/run/notify")
            self.start_one_of_two("b", urls, "--peer-auto-tls")
            self.assertEqual(systemd.recv(100), b"READY=1")
            self.assertEqual(self.ctl("put", "k", "v"), "OK\n")
            first.terminate()
            self.assertEqual(systemd.recv(100), b"STOPPING=1")
            self.assertEqual(first.wait(30), 0)
            self.assertFalse((self.directory / "a:0").exists())

    def test_names_are_looked_up_without_backing_off(self):
        """With gRPC's own backoff, the ninth lookup would come after about 70 s."""
        resolver = self.enterContext(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        resolver.bind(("127.0.0.1", 53))
        resolver.setblocking(False)
        urls = {"a": "http://a.test:2380", "b": "http://late.test:2381"}
        first = self.start_one_of_two("a", urls)
        lookups = []

        def reported():
            with contextlib.suppress(BlockingIOError):
                while True:
                    query, sender = resolver.recvfrom(512)
                    resolver.sendto(query[:2] + b"\x81\x83" + query[4:], sender)  # NXDOMAIN.
                    if b"\x04late\x04test\x00\x00\x01" in query:
                        lookups.append(query)
            return len(lookups) >= 9 and "does not respond" in self.log()
        wait_for(reported, lambda: f"9 lookups, not {len(lookups)}, and a warning", seconds=45)
        # The name server is silent from here on.
        pathlib.Path("/run/hosts").write_text(HOSTS + "127.0.0.1 late.test\n")
        self.start_one_of_two("b", urls)
        self.wait_healthy(first)

    def test_the_journal_gets_whole_lines_with_their_priority(self):
        os.makedirs("/run/systemd/journal")
        journal = self.datagrams("/run/systemd/journal/socket")
        self.start("--log-outputs=systemd/journal", "--log-format=json")
        fields = dict(line.split("=", 1) for line in journal.recv(4096).decode().splitlines())
        self.assertEqual((json.loads(fields["MESSAGE"])["msg"], fields["PRIORITY"]), ("cairnd starts", "6"))

    def test_log_files_are_rotated_by_size_and_reopened_on_sighup(self):
        file = self.directory / "c.log"
        file.write_text("x" * 2**20)
        with self.serving("--log-outputs=c.log", "--enable-log-rotation", '--log-rotation-config-json={"maxsize":1}') as process:
            self.assertEqual(len(self.log("c.1.log")), 2**20)
            file.unlink()
            process.send_signal(signal.SIGHUP)
            wait_for(lambda: file.exists() and "SIGHUP" in file.read_text(), "a new log file")
            self.wait_healthy(process)

    def test_errors_of_grpc_are_logged(self):
        with self.serving(GRPC_TRACE="no-such-tracer"):
            self.assertRegex(self.log(), "warning gRPC error .*no-such-tracer")


def enter_namespaces():
    """Runs this script again in new namespaces. The last argument then names the one that it has left."""
    current = os.readlink("/proc/self/ns/mnt")
    if sys.argv[-1].startswith("mnt:") and sys.argv.pop() != current:
        return
    unshare = ["unshare", "-nm" if os.geteuid() == 0 else "-rnm", "sh", "-ec",
               'ip link set lo up; mount -t tmpfs none /run; touch /run/hosts; mount --bind /run/hosts /etc/hosts;'
               'echo nameserver 127.0.0.1 > /run/resolv.conf; mount --bind /run/resolv.conf /etc/resolv.conf; exec "$@"', "sh"]
    if not succeeds(*unshare, "true"):
        print("skipped: needs namespaces")
        sys.exit(suite.SKIPPED)
    os.execvp("unshare", [*unshare, sys.executable, "-B", *sys.argv, current])


if __name__ == "__main__":
    enter_namespaces()
    suite.main()
