"""The members of one trial, cairn's or etcd's, and what an operator does to them."""

import contextlib
import json
import pathlib
import shutil
import signal
import tempfile
import time

from disruption.network import inside
from disruption.transports import Gateway, RequestFailed
from harness.cluster import Cluster, Node, wait_for
from harness.pki import Authority, client_context
from harness.programs import run_program

STEP_SECONDS = 60


class Member(Node):
    def __init__(self, cluster, host):
        super().__init__(cluster, f"n{host}", 2379, 2380)
        self.host = host
        self.client = f"10.9.{host}.2:2379"
        self.peer = f"{cluster.peer_prefix}{host}:2380"
        self.log = cluster.logs / self.log.name
        self.stopped = False  # From the signal until the next start.
        self.started = 0

    def run(self, arguments, preexec=None):
        arguments[arguments.index("--listen-peer-urls") + 1] = f"{self.scheme}://{self.cluster.network.addresses[self.host]}:2380"
        self.cluster.journal.add("step", f"start {self.name}")
        self.started, self.stopped = time.monotonic(), False
        super().run([*inside(self.host), *arguments], preexec)

    def signal(self, number):
        self.cluster.journal.add("step", f"{number.name} to {self.name}")
        self.stopped = True
        super().signal(number)

    def status(self):
        """None if it does not respond."""
        with contextlib.suppress(RequestFailed):
            return Gateway([self.client], self.cluster.tls_files).call("Status", seconds=3)


class Deployment(Cluster):
    """Member N advertises `peer_prefix` followed by N as its host."""

    def __init__(self, binary, etcdctl, network, journal, logs, peer_prefix):
        super().__init__(binary, nodes=0)
        self.etcdctl, self.network, self.journal, self.logs, self.peer_prefix = etcdctl, network, journal, logs, peer_prefix
        self.authority = self.tls_files = None
        self.nodes = [Member(self, host) for host in (1, 2, 3)]
        self.first_nodes = list(self.nodes)
        self.by_id = {}
        self.transfers = 0

    def running(self):
        return [member for member in self.nodes if member.process and not member.stopped]

    def secure(self):
        self.authority = Authority(self.directory)
        self.tls_files = (str(self.authority.file), *self.authority.issue("client"))
        for member in self.nodes:
            member.scheme, member.context = "https", client_context(self.tls_files[0], self.tls_files[1:])
            self.issue_certificate(member)
            for port in ("", "peer-"):
                member.extra += [f"--{port}cert-file={member.data}.tls/crt", f"--{port}key-file={member.data}.tls/key",
                                 f"--{port}trusted-ca-file={self.authority.file}", f"--{port}client-cert-auth"]

    def issue_certificate(self, member):
        """Replaces the certificate and the key in one step, as Kubernetes updates a Secret's volume. Returns the certificate."""
        pair = self.authority.issue(member.name, addresses=("127.0.0.1", f"10.8.0.{member.host}", f"10.9.{member.host}.2"))
        version = pathlib.Path(tempfile.mkdtemp(dir=self.directory))
        for file, name in zip(pair, ("crt", "key")):
            shutil.copy(file, version / name)
        (version / "link").symlink_to(version)
        (version / "link").replace(f"{member.data}.tls")
        return (version / "crt").read_text()

    def client_flags(self, members):
        return ["--endpoints=" + ",".join(f"{member.scheme}://{member.client}" for member in members),
                *(f"--{flag}={file}" for flag, file in zip(("cacert", "cert", "key"), self.tls_files or ()))]

    def ctl(self, *arguments, at=None):
        """Repeats a command that is rejected, as a membership change is until the members have been connected for a while."""
        deadline = time.monotonic() + STEP_SECONDS
        while True:
            result = run_program(self.etcdctl, *self.client_flags([at or self.running()[0]]), *arguments, code=None,
                                 timeout=STEP_SECONDS)
            if result.returncode == 0:
                return result.stdout
            assert time.monotonic() < deadline, f"etcdctl {arguments[0]}: {result.stderr.strip().splitlines()[-1]}"
            time.sleep(1)

    def wait_serving(self, *members, seconds=STEP_SECONDS):
        """Probes by a linearizable read, because etcd logs a warning for each failure of /health."""
        def serves(member):
            assert member.process.poll() is None, f"{member.name} exited: {member.log_text().splitlines()[-1:]}"
            try:
                self.by_id[Gateway([member.client], self.tls_files).call("Range", key=b"probe").header.member_id] = member
            except RequestFailed:
                time.sleep(0.2)
                return False
            return True

        for member in members:
            wait_for(lambda: serves(member), f"{member.name} to serve", seconds)

    def id_of(self, member):
        return next(f"{number:x}" for number, each in reversed(self.by_id.items()) if each is member)

    def term(self):
        return max(wait_for(lambda: [status.raftTerm for member in self.running() if (status := member.status())], "a status"))

    def found(self):
        """Starts all members, and makes n1 the leader."""
        for member in self.nodes:
            member.start()
        self.wait_serving(*self.nodes)
        if (leader := self.leader()) is not self.nodes[0]:
            self.ctl("move-leader", self.id_of(self.nodes[0]), at=leader)

    def stop(self, member):
        """Counts a transfer if the member led, and has a successor in the next term when it exits."""
        before = member.status()
        member.signal(signal.SIGTERM)
        member.wait(STEP_SECONDS)
        if before and before.leader == before.header.member_id:
            after = self.running()[0].status()
            self.transfers += bool(after and after.leader and after.raftTerm == before.raftTerm + 1)

    def kill(self, *members):
        began = time.monotonic()
        for member in members:
            member.signal(signal.SIGKILL)
        for member in members:
            member.wait()
        self.journal.add("kill", "", time.monotonic() - began)

    def add(self, host: int, *flags: str) -> tuple[Member, str]:
        """Adds a member with an empty directory, and starts it. Returns it and its ID."""
        if host > len(self.nodes):
            self.nodes.append(Member(self, host))
        member = self.nodes[host - 1]
        shutil.rmtree(member.data, ignore_errors=True)
        added = json.loads(self.ctl("member", "add", member.name, *flags, "--peer-urls", member.peer_url, "-w", "json"))
        member.join(",".join(f"{each.name}={each.peer_url}" for each in self.nodes))
        return member, f"{added['member']['ID']:x}"

    def join(self, host):
        """Adds a member as a learner, and promotes it."""
        member, member_id = self.add(host, "--learner")
        wait_for(member.status, f"{member.name} to start", STEP_SECONDS)
        time.sleep(2)
        self.ctl("member", "promote", member_id)
        self.wait_serving(member)

    def stopped_since(self, moment, member_id):
        """Whether that member, or any if the ID is None, has been stopping or down at some time since `moment`."""
        members = [self.by_id[member_id]] if member_id in self.by_id else self.nodes
        return any(member.stopped or member.started > moment for member in members)
