"""PPROF is a command such as `go tool pprof`; OTLP_PYTHON is a Python that has opentelemetry-proto."""
# ctest: TIER release SECONDS 10 NEEDS decoders

import json
import os
import unittest

from google.protobuf import json_format

from harness import suite
from harness.programs import run
from harness.rpc import Rpc, outcome
from telemetry.otlp_receiver import SERVICE
from telemetry.profile_test import ProfileCase, during_writes
from telemetry.tracing_test import ENTRY, Export, TracingCase, traceparent

DECODE = """
import json, sys
from google.protobuf.json_format import MessageToDict
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2 as otlp
request = otlp.ExportTraceServiceRequest.FromString(sys.stdin.buffer.read())
print(json.dumps([otlp.DESCRIPTOR.services_by_name["TraceService"].full_name, MessageToDict(request)]))
"""


class PprofTest(ProfileCase):
    @unittest.skipUnless(os.environ.get("PPROF"), "needs PPROF")
    def test_pprof_opens_them(self):
        node = self.start_with_gperftools()
        for path, kind in (("profile?seconds=2", "cpu"), ("heap", "inuse_space")):
            text, = during_writes(node, lambda: run(
                *os.environ["PPROF"].split(), "-top", f"http://{node.client}/debug/pprof/{path}", timeout=200,
                PPROF_TMPDIR=str(self.cluster.directory)))
            self.assertIn(f"Type: {kind}", text)
            self.assertIn("cairn::raft::ApplyWorker::", text)


class OtlpTest(TracingCase):
    @unittest.skipUnless(os.environ.get("OTLP_PYTHON"), "needs OTLP_PYTHON")
    def test_official_decoder_reads_the_same(self):
        self.start_receiver()
        rpc = Rpc(self.start(*self.flags).client, traceparent(1))
        outcome(rpc.Leader, name=b"nobody")
        rpc.Put(key=b"k")
        self.expect(1, "etcdserverpb.KV/Put", {"n1": ["queue", *ENTRY]})
        sent = b"".join(self.exports)  # Concatenated messages merge.
        service, decoded = json.loads(run(os.environ["OTLP_PYTHON"], "-c", DECODE, stdin=sent))
        self.assertEqual(service, SERVICE)
        text = json.dumps(decoded)
        for name in ("SPAN_KIND_SERVER", "SPAN_KIND_INTERNAL", "STATUS_CODE_ERROR"):
            self.assertIn(name, text)
            text = text.replace(name, name.split("_")[-1])
        self.assertEqual(json.loads(text), json_format.MessageToDict(Export.FromString(sent)))


if __name__ == "__main__":
    suite.main()
