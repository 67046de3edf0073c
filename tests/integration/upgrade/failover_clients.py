"""Clients that have all members of a TLS cluster as endpoints, and record what an application would notice."""

import contextlib
import itertools
import threading
import time

import grpc

from harness.cluster import wait_for
from harness.rpc import MESSAGES, METHODS, Rpc

INVALID_TOKEN = "etcdserver: invalid auth token"


class FailoverClient:
    """Asks the members in turn, and hides only an unavailable member, a learner and an expired token from its caller."""

    CALL_SECONDS = 30

    def __init__(self, nodes, files, password=None):
        self.rpcs = [Rpc(node.client, files=files) for node in nodes]
        self.turns = itertools.cycle(self.rpcs)
        self.password, self.metadata = password, []

    def close(self):
        for rpc in self.rpcs:
            rpc.channel.close()

    def open(self, rpc, name, seconds, /, **fields):
        """The responses to one request. Unlike the calls of Rpc, it fails at once if the member is down."""
        method = METHODS[name]
        if self.password and not self.metadata and name != "Authenticate":
            self.metadata = [("token", next(self.open(rpc, "Authenticate", seconds, name="root", password=self.password)).token)]
        call = rpc.channel.unary_stream(f"/{method.containing_service.full_name}/{name}",
                                        response_deserializer=MESSAGES.GetPrototype(method.output_type).FromString)
        return call(Rpc.encode(name, **fields), timeout=seconds, metadata=self.metadata)

    def fail_over(self, rpc, error):
        """Raises the error unless the caller may go on at the next member."""
        if error.details() == INVALID_TOKEN and self.password:
            self.metadata = []
        elif error.code() != grpc.StatusCode.UNAVAILABLE and error.details() != "etcdserver: rpc not supported for learner":
            raise error
        # gRPC connects again only while somebody waits for the channel.
        with contextlib.suppress(grpc.RpcError):
            rpc.channel.unary_unary("/grpc.health.v1.Health/Check")(b"", timeout=0.1, wait_for_ready=True)

    def call(self, name, /, **fields):
        deadline = time.monotonic() + self.CALL_SECONDS
        for rpc in self.turns:
            try:
                return next(self.open(rpc, name, self.CALL_SECONDS, **fields))
            except grpc.RpcError as error:
                if time.monotonic() > deadline:
                    raise
                self.fail_over(rpc, error)


class Load:
    """For the length of a `with` block, writes leased keys, reads each at the next member, and watches them all."""

    PREFIX, END = b"load/", b"load0"

    def __init__(self, nodes, files, password=None):
        self.writer, self.watcher = (FailoverClient(nodes, files, password) for _ in range(2))
        self.written, self.watched, self.errors = [], [], []
        self.stopping = threading.Event()
        granted = self.writer.call("LeaseGrant", TTL=60)
        self.threads = [threading.Thread(target=self.record_error, args=arguments) for arguments in
                        ((self.write, granted.ID), (self.watch, granted.header.revision + 1))]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.writer.close()
        self.watcher.close()
        for thread in self.threads:
            thread.join(timeout=60)

    def record_error(self, work, argument):
        try:
            work(argument)
        except Exception as error:
            if not self.stopping.is_set():
                text = f"{error.code().name} {error.details()}" if isinstance(error, grpc.RpcError) else repr(error)
                self.errors.append(f"{work.__name__}: {text}")

    def write(self, lease):
        for number in itertools.count():
            key = b"%s%07d" % (self.PREFIX, number)
            # The next member may get the request again, and must not write a second time.
            self.writer.call("Txn", compare=[{"key": key, "target": "CREATE", "create_revision": 0}],
                             success=[{"request_put": {"key": key, "value": key, "lease": lease}}])
            self.written.append(key)
            assert [kv.value for kv in self.writer.call("Range", key=key).kvs] == [key], f"{key} is lost"
            if number % 2:  # With three calls in each round, each kind would always go to the same member.
                assert self.writer.call("LeaseKeepAlive", ID=lease).TTL > 0, "the lease has expired"
            if self.stopping.wait(0.01):  # The pause leaves the CPU to the members.
                return

    def watch(self, revision):
        for rpc in self.watcher.turns:
            request = {"key": self.PREFIX, "range_end": self.END, "start_revision": revision}
            try:
                for response in self.watcher.open(rpc, "Watch", None, create_request=request):
                    if response.canceled and INVALID_TOKEN in response.cancel_reason and self.watcher.password:
                        self.watcher.metadata = []
                        break
                    assert not response.canceled, f"canceled: {response.cancel_reason}"
                    for event in response.events:
                        self.watched.append(event.kv.key)
                        revision = event.kv.mod_revision + 1
            except grpc.RpcError as error:
                self.watcher.fail_over(rpc, error)

    def check_progress(self, count=15):
        """Waits for more writes, and requires that the watch has delivered each write so far once and in order."""
        goal = len(self.written) + count
        wait_for(lambda: self.errors or min(len(self.written), len(self.watched)) >= goal,
                 lambda: f"{goal} writes and events, but there are {len(self.written)} and {len(self.watched)}", 60)
        assert not self.errors, f"a client noticed: {self.errors}"
        assert self.watched[:goal] == self.written[:goal], "the watch has missed or repeated an event"
