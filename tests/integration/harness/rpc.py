"""Calls any RPC of the project's .proto files by name, for those that Debian's python3-etcd3 lacks."""

import queue
import subprocess

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from harness.checkout import ROOT
from harness.client import OPTIONS
from harness.pki import grpc_channel

FILES = ["etcd/rpc.proto", "etcd/v3lock.proto", "etcd/v3election.proto", "cairn/members.proto", "cairn/session.proto",
         "cairn/member_changes.proto", "cairn/diagnosis.proto", "cairn/history.proto", "cairn/usage.proto", "otlp/trace.proto",
         "cairn/archive.proto", "cairn/tokens.proto"]
POOL = descriptor_pool.DescriptorPool()
for described in descriptor_pb2.FileDescriptorSet.FromString(subprocess.check_output(
        ["protoc", "--include_imports", "-o/dev/stdout", *FILES], cwd=ROOT / "proto")).file:
    POOL.Add(described)
MESSAGES = message_factory.MessageFactory(POOL)
METHODS = {method.name: method for name in FILES for service in POOL.FindFileByName(name).services_by_name.values()
           for method in service.methods}


class Stream:
    def __init__(self, channel, name, metadata, seconds):
        method = METHODS[name]
        self.request = MESSAGES.GetPrototype(method.input_type)
        self.requests = queue.Queue()
        self.responses = channel.stream_stream(
            f"/{method.containing_service.full_name}/{name}", self.request.SerializeToString,
            MESSAGES.GetPrototype(method.output_type).FromString)(
                iter(self.requests.get, None), timeout=seconds, metadata=metadata, wait_for_ready=True)

    def send(self, **fields):
        self.requests.put(self.request(**fields))
        return self

    def read(self):
        return next(self.responses)

    def close(self):
        self.requests.put(None)
        self.responses.cancel()


class Rpc:
    """`Rpc(address).Put(key=b"k")` returns the first response."""

    def __init__(self, address, metadata=(), files=None, seconds=30):
        self.channel = grpc_channel(address, files, OPTIONS)
        self.metadata, self.seconds = list(metadata), seconds

    def stream(self, name, metadata=()):
        return Stream(self.channel, name, [*self.metadata, *metadata], self.seconds)

    @staticmethod
    def encode(name, /, **fields):
        return MESSAGES.GetPrototype(METHODS[name].input_type)(**fields).SerializeToString()

    def start(self, name, /, **fields):
        """A unary call in flight, as a future. Unlike a stream, it needs no thread."""
        method = METHODS[name]
        request = self.encode(name, **fields)
        call = self.channel.unary_unary(f"/{method.containing_service.full_name}/{name}")
        return call.future(request, self.seconds, self.metadata, wait_for_ready=True)

    def __getattr__(self, name):
        def call(metadata=(), **fields):
            stream = self.stream(name, metadata)
            try:
                return stream.send(**fields).read()
            finally:
                stream.close()
        return call


def outcome(call, **fields):
    """"OK", or the code and the text of the error."""
    try:
        call(**fields)
    except grpc.RpcError as error:
        return f"{error.code().name} {error.details()}"
    return "OK"
