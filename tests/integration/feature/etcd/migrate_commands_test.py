"""`cairnctl migrate status`, `cutover` and `abort` against a server that gives scripted responses."""
# ctest: TIER ci SECONDS 10

import concurrent.futures
import json
import subprocess
import unittest

import grpc
from google.protobuf import descriptor_pb2, message_factory

from harness import suite
from harness.checkout import ROOT
from harness.ctl import ctl

DESCRIPTORS = subprocess.check_output(["protoc", "--include_imports", "-o/dev/stdout", "cairn/follow.proto"],
                                      cwd=ROOT / "proto")
Status = message_factory.GetMessages(descriptor_pb2.FileDescriptorSet.FromString(DESCRIPTORS).file)["cairn.v1.MigrationStatus"]


def phase(name, attempt=2, **fields):
    return Status(phase=name, attempt=attempt, **fields)


class MigrateCommandsTest(unittest.TestCase):
    def migrate(self, arguments, code=0, **scripts):
        """Each method gives the responses of its script in turn, and then repeats the last."""
        def handler(script):
            def respond(_, context):
                response = script.pop(0) if len(script) > 1 else script[0]
                if isinstance(response, grpc.StatusCode):
                    context.abort(response, "scripted error")
                return response.SerializeToString()
            return grpc.unary_unary_rpc_method_handler(respond)
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [grpc.method_handlers_generic_handler(
            "cairn.v1.Migration", {name: handler(script) for name, script in scripts.items()})])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        self.addCleanup(server.stop, 0)
        return ctl(f"127.0.0.1:{port}", "--dial-timeout=20s", "migrate", *arguments.split(), code=code).decode()

    def test_status(self):
        script = [phase("FOLLOWING", header={"revision": 7}, source_cluster_id=2**64 - 1, source_revision=9, lag_revisions=2,
                        lag_ms=-1, blockers=["an\x1balarm"])]
        self.assertEqual(json.loads(self.migrate("status -w json", Status=script)), {
            "phase": "following", "revision": 7, "source_cluster_id": 2**64 - 1, "source_revision": 9, "lag_revisions": 2,
            "lag_ms": -1, "blockers": ["an\x1balarm"], "attempt": 2, "failure": "", "warnings": []})
        self.assertRegex(self.migrate("status", Status=script), r"2 revisions, over 1 s\nBlocked by: +an\\x1balarm\n$")
        self.assertIn("the server is etcd", self.migrate("status", code=1))

    def test_cutover_outlasts_failed_and_lagging_members(self):
        output = self.migrate("cutover", Cutover=[phase("VERIFYING")], Status=[
            grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.INTERNAL, phase("FOLLOWING", attempt=1, failure="earlier"),
            phase("FENCING"), phase("COMPLETE")])
        self.assertRegex(output, "(?s)^cairn is the authority.*Stop etcd.*Never disarm")

    def test_cancelled_cutover(self):
        errors = self.migrate("cutover", code=1, Cutover=[phase("FENCING", blockers=["etcd is down"])],
                              Status=[phase("UNFENCING"), phase("FOLLOWING", failure="keys differ")])
        self.assertRegex(errors, "(?s)fencing.*etcd is down.*unfencing.*cancelled: keys differ\netcd is the authority")

    def test_waiting_ends_without_claiming_an_outcome(self):
        for arguments, response in (("cutover", grpc.StatusCode.PERMISSION_DENIED),
                                    ("cutover --command-timeout=2s", phase("FENCING"))):
            errors = self.migrate(arguments, code=1, Cutover=[phase("FENCING")], Status=[response])
            self.assertRegex(errors, r"`cairnctl --endpoints=127.0.0.1:\d+ migrate status`")
            self.assertNotRegex(errors, "(etcd|cairn) is the authority")

    def test_abort(self):
        self.assertIn("move the clients back", self.migrate("abort", Abort=[phase("UNFENCING")], Status=[phase("FOLLOWING")]))
        for response in (phase("FENCING"), grpc.StatusCode.FAILED_PRECONDITION):
            self.assertIn("cairn is the authority", self.migrate("abort", code=1, Abort=[response], Status=[phase("COMPLETE")]))


if __name__ == "__main__":
    suite.main()
