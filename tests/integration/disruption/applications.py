"""The clients of one trial: those of clients.go, and the same application on each of the transports."""

import contextlib
import json
import os
import subprocess
import threading
import time
from collections.abc import Iterator

from disruption.deployment import Member
from disruption.transports import REQUEST_SECONDS, CCore, Gateway, NoListener, RequestFailed, RoundRobin
from harness.cluster import wait_for

WRITE_INTERVAL = 0.5
LEASE_SECONDS = 10
GO_WATCHERS = 20
PINNED_HOLDERS = 6
BULK_SECONDS = 30
SETTLE_SECONDS = 40


def background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


class Application:
    def __init__(self, name, transport, cluster):
        self.name, self.transport, self.cluster, self.journal = name, transport, cluster, cluster.journal

    def run(self):
        key = f"busy/{self.name}".encode()
        background(self.watch, f"{self.name} busy", key)
        background(self.watch, f"{self.name} quiet", b"quiet")
        background(self.hold_lock)
        # Writes do not wait for each other, so a server that fails them at once gets no more than one that lets them time out.
        while True:
            background(lambda: self.request("write", "Put", key=key, value=b"value"))
            time.sleep(WRITE_INTERVAL)

    def request(self, kind, method, **fields):
        """Records the request. Returns None if it fails."""
        began = time.monotonic()
        self.journal.add("sent", self.name)
        try:
            response = self.transport.call(method, **fields)
        except RequestFailed as error:
            self.journal.add(kind, self.name, time.monotonic() - began, str(error))
            return None
        self.journal.add(kind, self.name, time.monotonic() - began)
        return response

    def first_call(self, method, **fields):
        """Waits for a member to listen, as the gRPC libraries do by themselves."""
        while True:
            with contextlib.suppress(NoListener):
                return self.transport.call(method, **fields)
            time.sleep(WRITE_INTERVAL)

    def hold_lock(self):
        try:
            grant = self.first_call("LeaseGrant", TTL=LEASE_SECONDS)
            self.journal.add("ttl", self.name, grant.TTL)
            lease = grant.ID
            self.transport.call("Lock", name=f"lock/{self.name}".encode(), lease=lease)
        except RequestFailed as error:
            self.journal.add("lease", self.name, error=str(error))
            return
        while True:
            background(self.renew, lease)
            time.sleep(LEASE_SECONDS / 3)

    def renew(self, lease):
        if renewal := self.request("renewal", "LeaseKeepAlive", ID=lease):
            self.journal.add("ttl", self.name, renewal.TTL)
            self.journal.add("lease", self.name, error=None if renewal.TTL > 0 else "the lease expired")

    def watch(self, name, key):
        """These libraries cannot resume a watch, and no server can keep a stream of a member that is stopped. So the application
        opens it again in that case alone, after the last revision that it was told of."""
        revision = 0
        while True:
            opened, member_id, reason = time.monotonic(), None, "the stream was closed"
            resumed = revision > 0
            try:
                for response in self.transport.watch(key=key, start_revision=revision):
                    member_id = response.header.member_id
                    if response.canceled:
                        self.journal.add("watch", name, error=response.cancel_reason or "the revision has been compacted")
                        return
                    if response.events:
                        revision = response.events[-1].kv.mod_revision + 1
                    elif not (response.created and resumed):
                        revision = response.header.revision + 1
                    if response.events or response.created and not resumed:
                        self.journal.add("watch", name)
            except NoListener:
                reason = None
            except RequestFailed as error:
                reason = str(error)
            if reason and not self.cluster.stopped_since(opened, member_id):
                self.journal.add("watch", name, error=reason)
                return
            time.sleep(WRITE_INTERVAL)


class Clients:
    """With `contended`, there are also round-robin applications, lock holders at n3 alone, and a rival for each lock."""

    def __init__(self, cluster, go_program, contended):
        self.cluster, self.journal, self.go_program, self.contended = cluster, cluster.journal, go_program, contended
        self.short_watch_interval = 0
        self.spare = None  # The address of a member that is yet to be added. The clients that balance know it.
        self.transports = {"c-core": CCore, "json": Gateway} | ({"round-robin": RoundRobin} if contended else {})
        self.applications = len(cluster.first_nodes) * (len(self.transports) + 1)
        self.pinned_holders = PINNED_HOLDERS if contended else 0

    def start(self):
        background(self.run_go_clients, self.cluster.first_nodes, f"--interval={WRITE_INTERVAL}s",
                   f"--timeout={REQUEST_SECONDS}s", f"--ttl={LEASE_SECONDS}", f"--watchers={GO_WATCHERS}",
                   f"--arrivals={self.short_watch_interval}s", f"--pinned={self.pinned_holders}", f"--spare={self.spare or ''}")
        addresses = [member.client for member in self.cluster.first_nodes]
        for first in range(len(addresses)):
            for kind, transport in self.transports.items():
                spare = [self.spare] if self.spare and transport is RoundRobin else []
                connection = transport(addresses[first:] + addresses[:first] + spare, self.cluster.tls_files)
                background(Application(f"{kind} {first + 1}", connection, self.cluster).run)
                time.sleep(WRITE_INTERVAL / 6)

    def start_rivals(self) -> None:
        """They use n2, which no event with rivals stops or lets lag, so they learn at once that a holder's key is gone."""
        holders = [record.name for record in self.journal.latest("lease")]
        background(self.run_go_clients, [self.cluster.nodes[1]], "--rivals=" + ",".join(holders))
        wait_for(lambda: self.lock_keys().count("lock/") >= 2 * len(holders), "the rivals to queue", SETTLE_SECONDS)

    def lock_keys(self) -> str:
        return self.cluster.ctl("get", "lock/", "--prefix", "--keys-only")

    def run_go_clients(self, members, *flags):
        command = [self.go_program, *self.cluster.client_flags(members), *flags]
        with open(self.cluster.logs / "go-clients.log", "ab") as log:
            for line in subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log).stdout:
                self.journal.add(**json.loads(line))
        raise RuntimeError("the Go clients exited")

    def wait_established(self):
        """The watchers of a member that is down cannot have begun."""
        down = len(self.cluster.nodes) - len(self.cluster.running())
        watches = 2 * self.applications + GO_WATCHERS * (len(self.cluster.first_nodes) + 1 - down)
        leases = self.applications + self.pinned_holders
        wait_for(lambda: len(self.journal.latest("watch")) >= watches and len(self.journal.latest("lease")) == leases,
                 "the clients to have their watches and locks", SETTLE_SECONDS)

    def bulk(self, member, count, size, at_once):
        """Puts values that cannot be compressed."""
        connection = CCore([member.client], self.cluster.tls_files)
        for first in range(0, count, at_once):
            pairs = [(b"bulk/%d" % i, os.urandom(size)) for i in range(first, first + at_once)]
            for error in connection.put_all(pairs, BULK_SECONDS):
                self.journal.add("put", "bulk", error=error)

    def steady_bulk(self, member: Member, seconds: int, bytes_per_second: int) -> None:
        """Puts twenty values a second, of which none waits for the one before it."""
        connection = CCore([member.client], self.cluster.tls_files)

        def pairs() -> Iterator[tuple[bytes, bytes]]:
            began = time.monotonic()
            for i in range(20 * seconds):
                time.sleep(max(0, began + i / 20 - time.monotonic()))
                yield b"bulk/%d" % i, os.urandom(bytes_per_second // 20)

        for error in connection.put_all(pairs(), BULK_SECONDS):
            self.journal.add("put", "bulk", error=error)

    def settle(self):
        """Waits for every watch to deliver, every lease to be renewed and every request to end. Records those that do not."""
        self.wait_established()
        began = time.monotonic()
        self.cluster.ctl("put", "quiet", "changed")

        def silent():
            return [record for kind in ("watch", "lease") for record in self.journal.latest(kind)
                    if record.at < began and not record.error]

        with contextlib.suppress(AssertionError):
            wait_for(lambda: not silent() and not self.journal.in_flight(began), "the clients", SETTLE_SECONDS)
        for record in silent():
            self.journal.add(record.kind, record.name, error=f"nothing arrived within {SETTLE_SECONDS} s of the event's end")
        locks, taken = self.lock_keys(), {record.name for record in self.journal.of("rival")}
        for record in self.journal.latest("lease"):
            if f"lock/{record.name}/" not in locks or record.name in taken:
                self.journal.add("lease", record.name, error="the lock's key is gone")
