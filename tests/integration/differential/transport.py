"""How a server is spoken to: GrpcTransport. The self-test has others with the same methods, so that it needs no server."""

import dataclasses
import functools
import queue
import threading

import grpc

from differential.messages import METHODS, request_class
from harness.client import OPTIONS
from harness.pki import grpc_channel

CALL_SECONDS = 20  # For a server that hangs, not for one that is slow.


@dataclasses.dataclass
class Answer:
    """All that a server said to one call: its messages, the code, and the text of an error."""
    messages: list
    code: str = "OK"
    text: str = ""

    @property
    def ok(self):
        return self.code == "OK"

    @property
    def message(self):
        return self.messages[0]


def _failure(error, messages=()):
    return Answer(list(messages), error.code().name, error.details())


class GrpcTransport:
    """One channel. The calls may come from any one thread; watches call back from threads of their own."""

    def __init__(self, address, tls_files=None):
        self._channel = grpc_channel(address, tls_files, OPTIONS)
        self.token = None  # Sent with each call.
        self._calls = {}
        for method, (path, request, response) in METHODS.items():
            streams = method in ("LeaseKeepAlive", "Watch")
            make = self._channel.stream_stream if streams else self._channel.unary_unary
            self._calls[method] = make(path, request_serializer=request.SerializeToString, response_deserializer=response.FromString)

    def close(self):
        self._channel.close()

    @property
    def _metadata(self):
        return (("token", self.token),) if self.token else None

    def must(self, method, **request):
        """The response of a call that has to succeed."""
        answer = self.call(method, request_class(method)(**request))
        assert answer.ok, f"{method}: {answer.code} {answer.text}"
        return answer.message

    def call(self, method, request):
        try:
            return Answer([self._calls[method](request, timeout=CALL_SECONDS, metadata=self._metadata)])
        except grpc.RpcError as error:
            return _failure(error)

    def keep_alive(self, requests):
        """One stream: all requests, a half-close, all answers, and how the server ended it."""
        answers = []
        try:
            for answer in self._calls["LeaseKeepAlive"](iter(requests), timeout=CALL_SECONDS, metadata=self._metadata):
                answers.append(answer)
        except grpc.RpcError as error:
            return _failure(error, answers)
        return Answer(answers)

    def watch(self, receive, ended):
        """A Watch stream. receive(response) for each response, and ended(code, text) if it was not we who ended it."""
        return GrpcWatchStream(functools.partial(self._calls["Watch"], metadata=self._metadata), receive, ended)


class GrpcWatchStream:
    def __init__(self, method, receive, ended):
        self._requests = queue.SimpleQueue()
        self._closing = False
        self._call = method(iter(self._requests.get, None))
        self._thread = threading.Thread(target=self._read, args=(receive, ended), name="watch", daemon=True)
        self._thread.start()

    def send(self, request):
        self._requests.put(request)

    def close(self):
        self._closing = True
        self._requests.put(None)
        self._call.cancel()
        self._thread.join(timeout=CALL_SECONDS)
        assert not self._thread.is_alive(), "a watch stream does not end"

    def _read(self, receive, ended):
        code, text = "OK", ""
        try:
            for response in self._call:
                receive(response)
        except grpc.RpcError as error:
            code, text = error.code().name, error.details()
        if not self._closing:
            ended(code, text)
