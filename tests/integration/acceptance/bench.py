"""The servers that the checks run against: three nodes of one program, nodes that join them, and single ones beside."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))

from harness.cluster import Cluster, Node, dies_with_parent, free_ports, wait_for  # noqa: E402  pylint: disable=wrong-import-position
from harness.pki import TlsCluster, client_files  # noqa: E402  pylint: disable=wrong-import-position

# Debian's programs, whatever comes first in PATH.
ETCD = "/usr/bin/etcd"
ETCDCTL = "/usr/bin/etcdctl"
ROOT = ("root", "top")


def clean_environment(**more):
    """Without what would steer etcd, etcdctl, or an HTTP client."""
    ours = ("ETCD_", "ETCDCTL_")
    proxies = ("http_proxy", "https_proxy", "all_proxy")
    kept = {name: value for name, value in os.environ.items()
            if not name.startswith(ours) and name.lower() not in proxies}
    return {**kept, "ETCDCTL_API": "3", **more}


class JoiningNode(Node):
    """A member that joins a cluster which knows of it already; not among the nodes of the cluster."""

    def __init__(self, cluster, name):
        super().__init__(cluster, name, *free_ports(2))
        if isinstance(cluster, TlsCluster):
            cluster.secure(self)

    def stop(self):
        if self.process is not None:
            self.kill()
        shutil.rmtree(self.data, ignore_errors=True)


def leader_of(cluster):
    """The node that leads. A busy etcd closes a connection now and then without a word; that is asked again."""
    def find():
        try:
            return cluster.leader()
        except IndexError:  # No status in an answer of no bytes.
            return None
    return wait_for(find, "the leader")


class Bench:
    """`with Bench("etcd", ETCD) as bench:` gives bench.cluster, three nodes that answer."""

    def __init__(self, server, binary, tls=False):
        self.server = server
        self.binary = binary
        self.tls = tls
        self.cluster = None
        self.login = ROOT if tls else None  # For `cluster`; the others start with auth disabled.
        self.stack = contextlib.ExitStack()
        self._kept = {}

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.cluster = stack.enter_context(self.new_cluster())
            if self.login:
                self._enable_auth()
            self.stack.push(stack.pop_all())
        return self

    def _enable_auth(self):
        self.cluster.etcdctl(self.cluster.nodes[0], "user", "add", ":".join(ROOT))
        self.cluster.etcdctl(self.cluster.nodes[0], "auth", "enable")
        for node in self.cluster.nodes:
            wait_for(lambda: self._rejects_anonymous(node), f"{node.name} to enable auth")

    def _rejects_anonymous(self, node):
        try:
            self.cluster.etcdctl(node, "get", "any")
        except AssertionError as error:
            return "permission denied" in str(error) or "user name is empty" in str(error)
        return False

    def catch_up(self):
        """Returns when every member has applied all that was acknowledged: /health makes a linearizable read."""
        self.cluster.wait_ready()

    def root_files(self):
        """As client_files(), with the common name root: for clients that cannot log in."""
        return client_files(self.cluster) and (self.cluster.ca, *self.cluster.authority.issue("root"))

    def without_auth(self):
        """A node with auth disabled."""
        return (self.single() if self.login else self.cluster).nodes[0]

    def __exit__(self, *what):
        return self.stack.__exit__(*what)

    def new_cluster(self, nodes=3, flags=()):
        """Not started yet. With TLS all have the CA of the first, so one client certificate serves for all."""
        flags = ("--bcrypt-cost=4", *flags)
        if not self.tls:
            return Cluster(self.binary, nodes, flags)
        # No common name: etcd would take it for a user in the checks of authentication.
        return TlsCluster(nodes, flags, self.binary, authority=self.cluster and self.cluster.authority, client_name=None,
                          hosts=["localhost"])

    def kept(self, name, make):
        """What several checks share and one has to make: made once. What went wrong then goes wrong for each."""
        if name not in self._kept:
            try:
                self._kept[name] = (make(), None)
            except Exception as error:  # pylint: disable=broad-except
                self._kept[name] = (None, f"{type(error).__name__}: {error}")
        value, error = self._kept[name]
        assert error is None, error
        return value

    def single(self, *flags):
        """A node on its own, until the end of the run."""
        return self.stack.enter_context(self.new_cluster(1, flags))


class Running:
    """A program that goes on, and the lines that it has printed so far. Ends with the block."""

    def __init__(self, arguments, environment=None, stdin=None):
        self.process = subprocess.Popen(
            arguments, env=environment or clean_environment(), stdin=subprocess.PIPE if stdin is not None else subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, preexec_fn=dies_with_parent())
        self.lines, self.errors = [], []
        self._threads = [threading.Thread(target=self._read, args=pair, daemon=True)
                         for pair in ((self.process.stdout, self.lines), (self.process.stderr, self.errors))]
        for thread in self._threads:
            thread.start()
        if stdin is not None:
            self.write(stdin)

    @staticmethod
    def _read(stream, lines):
        for line in stream:
            lines.append(line.rstrip("\n"))

    def write(self, text):
        self.process.stdin.write(text)
        self.process.stdin.flush()

    def seen(self):
        return f"it printed {self.lines}, and to standard error {self.errors}"

    def wait_for(self, condition, what, seconds=20):
        """Until what it printed fulfils the condition; at once an error where it has ended without."""
        def look():
            ended = self.process.poll() is not None
            if ended:
                for thread in self._threads:
                    thread.join(timeout=10)
            if condition(self.lines):
                return True
            assert not ended, f"it ended with {self.process.returncode} before {what}; {self.seen()}"
            return False
        wait_for(look, lambda: f"{what}; {self.seen()}", seconds)
        return self.lines

    def wait_for_lines(self, count):
        return self.wait_for(lambda lines: len(lines) >= count, f"{count} lines")

    def end(self, number, seconds=20):
        """Sends a signal and waits for its end; returns the exit code."""
        self.process.send_signal(number)
        return self.wait(seconds)

    def wait(self, seconds=20):
        code = self.process.wait(timeout=seconds)
        for thread in self._threads:
            thread.join(timeout=10)
        return code

    def __enter__(self):
        return self

    def __exit__(self, *_):
        """Asks it to end, so that it gives back what it holds; a lock left behind would change keys at some later time."""
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGINT)
            try:
                self.process.wait(timeout=5)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait(timeout=10)
        for thread in self._threads:
            thread.join(timeout=10)
        for stream in (self.process.stdin, self.process.stdout, self.process.stderr):
            if stream is not None:
                with contextlib.suppress(BrokenPipeError):
                    stream.close()
