"""Spans by OTLP."""
# ctest: TIER ci SECONDS 20

import collections
import signal
import unittest
import urllib.request

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, free_ports, wait_for
from harness.pki import TlsCluster, client_files
from harness.rpc import MESSAGES, POOL, Rpc
from harness.users import FAST, enable
from telemetry.otlp_receiver import receiver

CLIENT_SPAN = "00000000000000f1"
ENTRY = ["replicate", "replicate/append", "replicate/apply", "replicate/commit", "replicate/fsync"]
Export = MESSAGES.GetPrototype(POOL.FindMessageTypeByName("cairn.otlp.ExportRequest"))
Span = collections.namedtuple("Span", "member trace id parent name start end")


def traceparent(number, flags="01"):
    return [("traceparent", f"00-{number:032x}-{CLIENT_SPAN}-{flags}")]


class TracingCase(unittest.TestCase):
    def setUp(self):
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        self.flags = ["--enable-distributed-tracing", f"--distributed-tracing-address={self.address}"]
        self.exports = []

    def start(self, *flags, nodes=1):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes=nodes, extra=flags))
        return self.cluster.nodes[0]

    def start_receiver(self):
        self.enterContext(receiver(self.address, self.exports.append))

    def spans(self):
        return [Span(batch.resource.attributes[1].value.string_value, span.trace_id.hex(), span.span_id.hex(),
                     span.parent_span_id.hex(), span.name, span.start_time_unix_nano, span.end_time_unix_nano)
                for batch in Export.FromString(b"".join(self.exports)).resource_spans for span in batch.scope_spans[0].spans]

    def expect(self, number, method, wanted):
        """`wanted` has each member's spans, as paths below the span of the RPC."""
        def below(spans, parent, prefix):
            for span in spans:
                if span.parent == parent.id:
                    self.assertTrue(0 < span.start <= span.end, span)
                    yield span.member, prefix + span.name
                    yield from below(spans, span, f"{prefix}{span.name}/")

        def tree():
            spans = [span for span in self.spans() if int(span.trace, 16) == number]
            return [(span.name, sorted(below(spans, span, ""))) for span in spans if span.parent == CLIENT_SPAN]
        paths = sorted((member, path) for member in wanted for path in wanted[member])
        wait_for(lambda: (method, paths) in tree(), lambda: f"{paths}, but got {tree()}")

    def follower(self):
        return self.cluster.nodes[self.cluster.nodes.index(self.cluster.leader()) - 1]

    def expect_forwarded_put(self, number, origin):
        self.expect(number, "etcdserverpb.KV/Put", {node.name: ENTRY + ["forward"] * (node is origin)
                                                    for node in self.cluster.nodes if node.process})


class TracingTest(TracingCase):
    def test_write_on_all_members_with_tls_and_auth(self):
        self.start_receiver()
        self.cluster = self.enterContext(TlsCluster(extra=[*self.flags, *FAST]))
        origin = self.follower()
        root = enable(origin, client_files(self.cluster))
        root.Put(traceparent(1), key=b"secret", value=b"secret")
        self.expect_forwarded_put(1, origin)
        root.Range(traceparent(2), key=b"secret")
        self.expect(2, "etcdserverpb.KV/Range", {origin.name: ["read_index", "queue", "read"]})
        self.cluster.nodes[self.cluster.nodes.index(origin) - 1].kill()
        root.Put(traceparent(3), key=b"secret")
        self.expect_forwarded_put(3, origin)
        self.assertEqual({int(span.trace, 16) for span in self.spans()}, {1, 2, 3})
        self.assertNotIn(b"secret", b"".join(self.exports))

    def test_gateway_and_streams(self):
        self.start_receiver()
        node = self.start(*self.flags)
        request = urllib.request.Request(f"http://{node.client}/v3/kv/put", b'{"key": "aw=="}', dict(traceparent(1)))
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30).close()
        rpc = Rpc(node.client)
        rpc.Watch(traceparent(2), create_request={"key": b"k"})
        rpc.Pipeline(traceparent(3), session=rpc.Open().id, first=1, commands=[{"request_put": {"key": b"k"}}] * 3)
        self.expect(1, "etcdserverpb.KV/Put", {"n1": ["queue", *ENTRY]})
        self.expect(2, "etcdserverpb.Watch/Watch", {})
        self.expect(3, "cairn.v1.Session/Pipeline", {"n1": ["queue", *ENTRY]})

    def test_sampling_by_the_older_flags_and_flush_at_exit(self):
        self.start_receiver()
        flags = [*self.flags, "--distributed-tracing-sampling-rate=500000", "--distributed-tracing-instance-id=one"]
        node = self.start(*[flag.replace("--", "--experimental-") for flag in flags])
        rpc = Rpc(node.client)
        for _ in range(100):
            rpc.Status([("traceparent", "invalid")])
            rpc.Status(traceparent(1, flags="00"))
        rpc.MemberList(traceparent(2))
        node.signal(signal.SIGTERM)
        self.assertEqual(node.wait(), 0)
        self.expect(2, "etcdserverpb.Cluster/MemberList", {})
        sampled = [span for span in self.spans() if span.name.endswith("Status")]
        self.assertEqual({(span.member, span.parent) for span in sampled}, {("one", "")})
        self.assertIn(len({span.trace for span in sampled}), range(20, 81))  # Six standard deviations.

    def test_collector_that_is_down_at_first(self):
        node = self.start(*self.flags)
        rpc = Rpc(node.client)
        rpc.Put(traceparent(1), key=b"k")
        wait_for(lambda: node.metric("cairn_trace_spans_dropped_total") == 7, "dropped spans")
        wait_for(lambda: f"{self.address}: no OTLP/gRPC collector responds" in node.log_text(), "a warning")
        self.start_receiver()
        wait_for(lambda: rpc.Put(traceparent(2), key=b"k") and node.metric("cairn_trace_spans_exported_total"), "an export")

    def test_rejected_spans_are_dropped_and_names_are_utf8(self):
        def reject_one(request):
            self.exports.append(request)
            return b"\x0a\x07\x08\x01\x12\x03old"  # partial_success {rejected_spans: 1, error_message: "old"}

        self.enterContext(receiver(self.address, reject_one))
        node = self.start(*self.flags, "--distributed-tracing-instance-id=caf\udce9")
        Rpc(node.client).Put(traceparent(1), key=b"k")

        def counts():
            return node.metric("cairn_trace_spans_dropped_total"), node.metric("cairn_trace_spans_exported_total")
        wait_for(lambda: sum(counts()) == 7, "all spans")
        self.assertEqual(counts(), (len(self.exports), 7 - len(self.exports)))
        wait_for(lambda: "spans: old" in node.log_text(), "a warning")
        self.assertEqual({span.member for span in self.spans()}, {"caf\\xe9"})


if __name__ == "__main__":
    suite.main()
