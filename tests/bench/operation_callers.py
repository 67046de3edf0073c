"""One caller at a follower of cairn or etcd, through each interface. A call is encoded before it is timed."""

import functools
import http.client
import json
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from typing import Any

from google.protobuf import json_format

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "integration"))

from harness.cluster import Cluster, Node, free_ports  # noqa: E402, F401
from harness.pki import client_files  # noqa: E402
from harness.rpc import MESSAGES, METHODS, Rpc  # noqa: E402
from harness.users import enable, login, password  # noqa: E402

Call = Callable[[], object]
Fields = dict[str, Any]
SECONDS = 120
# Those of client_caller.cc.
CLIENT_METHODS = {"Range", "Put", "DeleteRange", "Txn", "Compact", "LeaseGrant", "LeaseRevoke", "LeaseKeepAlive",
                  "LeaseTimeToLive", "LeaseLeases", "MemberList", "Status", "HashKV", "Alarm", "UserGet", "RoleAdd"}


class Server:
    """A running cluster. `rpc` serves the steps that are not timed. `programs` is the folder of cairnctl and client_caller."""

    def __init__(self, cluster: Cluster, programs: pathlib.Path, secure: bool) -> None:
        self.cluster, self.programs, self.secure = cluster, programs, secure
        self.is_etcd = pathlib.Path(cluster.binary).name == "etcd"
        self.cli = pathlib.Path(cluster.binary).with_name("etcdctl") if self.is_etcd else programs / "cairnctl"
        self.files = client_files(cluster)
        self.node = next(node for node in cluster.nodes if node is not cluster.leader())
        if secure:
            enable(self.node, self.files)
        self.connect()

    def rpc_to(self, node: Node) -> Rpc:
        rpc = Rpc(node.client, files=self.files, seconds=SECONDS)
        if self.secure:
            rpc.metadata = login(node, "root", self.files).metadata
        rpc.Status()
        return rpc

    def connect(self) -> None:
        self.rpc, self.connected_at = self.rpc_to(self.node), time.monotonic()
        self.http = (http.client.HTTPSConnection(self.node.client, timeout=SECONDS, context=self.node.context) if self.secure else
                     http.client.HTTPConnection(self.node.client, timeout=SECONDS))

    def cpu_seconds(self) -> float:
        """Of all members, by the clocks that clock_getcpuclockid() names. They include threads that have ended."""
        return sum(time.clock_gettime(~node.process.pid << 3 | 2) for node in self.cluster.nodes if node.process)

    def put_all(self, pairs: Iterable[tuple[bytes, bytes]], lease: int = 0) -> int:
        """Returns the first revision."""
        puts = [{"request_put": {"key": key, "value": value, "lease": lease}} for key, value in pairs]
        revisions = [self.rpc.Txn(success=puts[first:first + 100]).header.revision for first in range(0, len(puts), 100)]
        return int(revisions[0])

    def grpc(self, name: str, _path: str, fields: Fields, responses: int) -> Call:
        """Reads so many responses of a stream, or all for 0. They are not parsed."""
        method, request, channel = METHODS[name], Rpc.encode(name, **fields), self.rpc.channel
        path = f"/{method.containing_service.full_name}/{name}"
        if responses < 0:
            unary = channel.unary_unary(path)
            return lambda: unary(request, SECONDS, self.rpc.metadata)

        def stream() -> None:
            call = channel.unary_stream(path)(request, SECONDS, self.rpc.metadata)
            for number, _ in enumerate(call, 1):
                if number == responses:
                    call.cancel()
                    return
        return stream

    def json(self, name: str, path: str, fields: Fields, responses: int) -> Call:
        message = MESSAGES.GetPrototype(METHODS[name].input_type)(**fields)
        body = json.dumps(json_format.MessageToDict(message, preserving_proto_field_name=True)).encode()
        return lambda: self.request("POST", f"/v3/{path}", body, responses)

    @functools.cached_property
    def client_caller(self) -> subprocess.Popen[bytes]:
        """It ends with its input."""
        secure = [*self.files, "root", password("root")] if self.secure else []
        return subprocess.Popen([self.programs / "client_caller", self.node.client, *secure], stdin=subprocess.PIPE,
                                stdout=subprocess.PIPE)

    def client(self, name: str, _path: str, fields: Fields, _responses: int) -> Call:
        """Through the C++ client. The time includes a round trip through pipes."""
        request, caller = Rpc.encode(name, **fields), self.client_caller
        message = b"%s %d\n%s" % (name.encode(), len(request), request)

        def call() -> None:
            assert caller.stdin and caller.stdout
            caller.stdin.write(message)
            caller.stdin.flush()
            status = caller.stdout.readline()
            assert status == b"OK\n", (name, status)
        return call

    def request(self, verb: str, path: str, body: bytes | None = None, lines: int = 0) -> None:
        self.http.request(verb, path, body, {"Authorization": token for _, token in self.rpc.metadata})
        response = self.http.getresponse()
        assert response.status == 200, (path, response.read())
        if lines <= 0:
            response.read()
            return
        for _ in range(lines):
            response.readline()
        self.http.close()

    def command(self, *arguments: object, stdin: bytes = b"", by_cairnctl: bool = False) -> Call:
        flags = [f"--endpoints={self.node.scheme}://{self.node.client}", f"--command-timeout={SECONDS}s"]
        if self.secure:
            flags += [f"--{flag}={file}" for flag, file in zip(("cacert", "cert", "key"), self.files, strict=True)]
            flags.append(f"--user=root:{password('root')}")
        words = [str(word) for word in (self.programs / "cairnctl" if by_cairnctl else self.cli, *flags, *arguments)]

        def run() -> None:
            # Without a timeout, since subprocess would then poll for the exit.
            done = subprocess.run(words, input=stdin, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=False, env={})
            assert done.returncode == 0, (words, done.stderr)
        return run
