"""The tests that each HTTP/2 implementation passes against the client port, as a gRPC client or as a proxy."""

import base64
import collections
import concurrent.futures
import contextlib
import pathlib
import queue
import subprocess
import threading

import grpc

from harness.client import OPTIONS, filler
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.pki import TlsCluster, client_files, grpc_channel
from harness.programs import running
from harness.rpc import MESSAGES, METHODS, Rpc
from harness.slow_link import SlowLink

CLIENTS = pathlib.Path(__file__).with_name("interop_clients")
CODES = {code.value[0]: code.name for code in grpc.StatusCode}
SECONDS = 60


class Calls:
    """Concurrent calls with the same request. A status is "OK", or the code and the text of the error."""

    def __init__(self, client, name, copies=1, **fields):
        self.method, self.copies = METHODS[name], copies
        self.path = f"/{self.method.containing_service.full_name}/{name}"
        self.request = MESSAGES.GetPrototype(self.method.input_type)(**fields).SerializeToString()
        self.messages, self.ended = queue.Queue(), queue.Queue()
        client.start(self)

    def end(self, code, text):
        self.ended.put("OK" if code == "OK" else f"{code} {text}")
        self.messages.put(None)

    def read(self):
        message = self.messages.get(timeout=2 * SECONDS)
        assert message is not None, self.ended.get()
        return MESSAGES.GetPrototype(self.method.output_type).FromString(message)

    def statuses(self):
        return [self.ended.get(timeout=2 * SECONDS) for _ in range(self.copies)]


class PythonClient:
    def __init__(self, address, files=None):
        self.channel = grpc_channel(address, files, OPTIONS)

    def start(self, calls):
        for _ in range(calls.copies):
            if calls.method.name == "Watch":
                threading.Thread(target=self.watch, args=(calls,), daemon=True).start()
            else:
                call = self.channel.unary_unary(calls.path).future(calls.request, SECONDS, wait_for_ready=True)
                call.add_done_callback(lambda done: self.finish(calls, done))

    def finish(self, calls, call):
        if call.code() == grpc.StatusCode.OK:
            calls.messages.put(call.result())
        calls.end(call.code().name, call.details())

    def watch(self, calls):
        requests = queue.Queue()  # Stays open, because etcd's proxy ends a half-closed watch.
        requests.put(calls.request)
        call = self.channel.stream_stream(calls.path)(iter(requests.get, None), SECONDS, wait_for_ready=True)
        with contextlib.suppress(grpc.RpcError):
            for message in call:
                calls.messages.put(message)
        requests.put(None)
        calls.end(call.code().name, call.details())


class ProgramClient:
    """The program reads lines `ID PATH COPIES BASE64`. It prints `ID message BASE64` for each response and `ID CODE TEXT`
    for each status."""

    def __init__(self, test, *command):
        self.process = test.enterContext(running(*command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.calls = []
        reader = threading.Thread(target=self.read)
        reader.start()
        test.addCleanup(reader.join)
        test.addCleanup(self.process.kill)

    def start(self, calls):
        self.calls.append(calls)
        print(len(self.calls) - 1, calls.path, calls.copies, base64.b64encode(calls.request).decode(),
              file=self.process.stdin, flush=True)

    def read(self):
        for line in self.process.stdout:
            number, kind, text = line.rstrip("\n").split(" ", 2)
            calls = self.calls[int(number)]
            if kind == "message":
                calls.messages.put(base64.b64decode(text))
            else:
                calls.end(CODES[int(kind)], text)
        for calls in self.calls:
            calls.end("UNKNOWN", "the client exited")


class GrpcTests:
    """For a TestCase whose connect() returns a client of self.address, which leads to self.node."""

    tls = False
    keeps_codes = True
    interleaves_uploads = True  # A proxy may queue requests in the order of their arrival.
    waits_for_member = True  # A proxy fails the calls that arrive while the member is down.

    def start(self, *flags, link=None):
        self.cluster = self.enterContext(TlsCluster(1, flags) if self.tls else Cluster(cairnd_from_environment(), 1, flags))
        [self.node] = self.cluster.nodes
        self.direct = Rpc(self.node.client, files=client_files(self.cluster))
        self.link = link and self.enterContext(SlowLink(self.node.client, **link))
        self.address = self.link.address if link else self.node.client
        self.client = self.connect()

    def call(self, name, copies=1, **fields):
        return Calls(self.client, name, copies, **fields)

    def watch(self, key):
        watch = self.call("Watch", create_request={"key": key})
        self.assertTrue(watch.read().created)
        return watch

    def test_calls(self):
        self.start()
        watch = self.watch(b"k0")
        pairs = {b"k%d" % i: filler(b"%d" % i, 1_000_000) for i in range(10)}
        for key, value in pairs.items():
            self.assertEqual(self.call("Put", key=key, value=value).statuses(), ["OK"])
        self.assertTrue(watch.read().events[0].kv.value == pairs[b"k0"])
        self.assertTrue({kv.key: kv.value for kv in self.call("Range", key=b"k", range_end=b"l").read().kvs} == pairs)
        for fields, code, text in (({"lease": 5}, "NOT_FOUND", "requested lease not found"),
                                   ({"value": bytes(1_700_000)}, "INVALID_ARGUMENT", "request is too large")):
            self.assertEqual(self.call("Put", key=b"k", **fields).statuses(),
                             [f"{code if self.keeps_codes else 'UNKNOWN'} etcdserver: {text}"])

    def test_a_status_before_the_end_of_the_request(self):
        self.start()
        for _ in range(10):
            self.assertRegex(self.call("Put", key=b"k", value=bytes(3_000_000)).statuses()[0],
                             "RESOURCE_EXHAUSTED .*larger than max")
        self.assertEqual(self.call("Put", key=b"k").statuses(), ["OK"])

    def check_concurrent_puts(self):
        watch = self.watch(b"after")
        values = {b"%d" % size: (filler(b"", size), copies) for size, copies in ((200_000, 250), (1_000_000, 50), (100, 50))}
        puts = [self.call("Put", copies, key=key, value=value) for key, (value, copies) in values.items()]
        self.assertEqual(collections.Counter(status for each in puts for status in each.statuses()), {"OK": 350})
        for key, expected in values.items():
            [kv] = self.direct.Range(key=key).kvs
            self.assertTrue((kv.value, kv.version) == expected, (key, kv.version))
        self.call("Put", key=b"after", value=bytes(500_000)).read()
        self.assertEqual(len(watch.read().events[0].kv.value), 500_000)

    def test_concurrent_large_puts(self):
        self.start()
        self.check_concurrent_puts()

    def test_concurrent_large_puts_under_a_memory_limit(self):
        self.start("--memory-limit=256MiB")
        self.check_concurrent_puts()

    def test_a_small_request_overtakes_uploads_on_a_slow_link(self):
        self.start(link={"bytes_per_second": 10e6, "delay": 0.005})
        uploads = self.call("Put", 50, key=b"large", value=bytes(1_000_000))
        wait_for(lambda: self.link.uploaded > 2e6, "the uploads to begin")
        self.call("Put", key=b"small").read()
        if self.interleaves_uploads:
            self.assertLess(self.link.uploaded, 40e6)
        self.assertEqual(uploads.statuses(), ["OK"] * 50)

    def test_uploads_over_a_distant_link(self):
        self.start("--memory-limit=256MiB", link={"bytes_per_second": 100e6, "delay": 0.075})
        self.assertEqual(self.call("Put", 60, key=b"k", value=bytes(1_000_000)).statuses(), ["OK"] * 60)

    def test_a_planned_restart(self):
        self.start()
        self.watch(b"other")
        statuses, stop = collections.Counter(), threading.Event()

        def write():
            while not stop.wait(0.002):
                statuses.update(self.call("Put", 4, key=b"k").statuses())

        def wait_for_puts():
            goal = statuses["OK"] + 40
            wait_for(lambda: statuses["OK"] >= goal, lambda: f"more puts: {statuses}")

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(write)
            try:
                wait_for_puts()
                self.node.process.terminate()
                self.assertEqual(self.node.wait(), 0)
                self.node.start()
                self.cluster.wait_ready()
                wait_for_puts()
            finally:
                stop.set()
            writer.result()
        self.assertEqual(self.direct.Range(key=b"k").kvs[0].version, statuses.pop("OK"), statuses)
        self.assertEqual([status for status in statuses if self.waits_for_member or not status.startswith("UNAVAILABLE")], [])
