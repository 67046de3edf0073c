"""Responses that are empty, cut off or doubled neither crash a caller nor pass for a success."""
# ctest: TIER ci SECONDS 60

import concurrent.futures
import contextlib
import json
import pathlib
import unittest

from harness import suite
from harness.client import Client
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL, Background, ctl
from harness.http2_mock import DATA, END_STREAM, Http2Mock, headers, message
from harness.programs import run_program

FIELDS = {b":status": b"200", b"content-type": b"application/grpc"}
START = headers(FIELDS)
OK = headers({b"grpc-status": b"0"}, end=True)
BODY = b"\x0a\x02\x18\x01"  # Any response: a header with revision 1.
BROKEN = {
    "only headers": [headers(FIELDS, end=True)],
    "trailers without a status": [START, message(BODY), headers({b"a": b"b"}, end=True)],
    "no trailers": [START, message(BODY), (DATA, END_STREAM, b"")],
    "no message": [START, OK],
    "empty": [START, message(b""), OK],
    "cut off": [START, message(BODY, missing_bytes=1), OK],
    "malformed": [START, message(b"\xff"), OK],
    "doubled": [START, message(BODY), message(BODY), OK],
}
COMMANDS = ("get k", "get k --stream", "put k v", "lease grant 9", "lease keep-alive --once 1", "member list",
            "endpoint health", "endpoint status", "user list", "du", "doctor", "migrate status", "--user=a:b get k")


def run(mock, command, timeout="300ms"):
    return run_program(CAIRNCTL, f"--endpoints={mock.address}", f"--command-timeout={timeout}", *command.split(),
                       code=None)


class BrokenResponsesTest(unittest.TestCase):
    def test_commands_fail(self):
        mocks = {name: self.enterContext(Http2Mock(frames)) for name, frames in BROKEN.items()}
        with concurrent.futures.ThreadPoolExecutor(len(mocks)) as pool:
            runs = {(name, command): pool.submit(run, mock, command) for command in COMMANDS for name, mock in mocks.items()}
        for case, done in runs.items():
            with self.subTest(case):
                self.assertIn(done.result().returncode, range(1, 128), done.result())

    def test_the_outcome_of_a_write_is_unknown(self):
        for name, frames in BROKEN.items():
            with self.subTest(name), Http2Mock(frames) as mock:
                self.assertIn("may or may not have been applied", run(mock, "role add r", "3s").stderr)
                self.assertEqual(mock.calls, 1)

    def test_a_read_fails_over(self):
        with Http2Mock([START, message(BODY), OK]) as good:
            for name, frames in BROKEN.items():
                with self.subTest(name), Http2Mock(frames) as mock:
                    output = ctl(f"{mock.address},{good.address}", "--command-timeout=30s", "get", "k", "-w", "json")
                    self.assertEqual(json.loads(output)["header"]["revision"], 1)

    def test_a_streamed_range_has_each_piece_once(self):
        key = message(b"\x0a\x05\x12\x03\x0a\x01k")
        last = message(b"\x0a\x06" + BODY + b"\x20\x01")  # The count is 1.
        for pieces in ([key, last], [key], [key, key, last], [key, last, last]):
            with self.subTest(pieces), Http2Mock([START, *pieces, OK]) as mock:
                self.assertEqual(run(mock, "get k --stream", "30s").returncode == 0, pieces == [key, last])

    def test_a_pipeline_rejects_a_response_out_of_sequence(self):
        opened = [START, message(BODY + b"\x10\x01\x18\x3c"), OK]
        second = message(BODY + b"\x12\x00\x18\x02")  # One response, to command 2.
        with Http2Mock([START, second], first_calls=[opened]) as mock:
            self.assertIn(b"repeated or skipped", ctl(mock.address, "put", "--from-file=-", stdin=b"k\tv\n", code=1))

    def test_a_lease_whose_keys_are_partly_deleted_is_a_failure_without_a_limit(self):
        two_keys = [START, message(BODY + b"\x18\x09\x2a\x01a\x2a\x01b"), OK]
        opened = [START, message(BODY + b"\x10\x01\x18\x3c"), OK]
        one_deleted = [START, message(BODY + b"\x10\x01\x1a\x04\x22\x02\x10\x01"), OK]
        no_space = [headers(FIELDS | {b"grpc-status": b"8", b"grpc-message": b"etcdserver: mvcc: database space exceeded"},
                            end=True)]
        for flags, code, text in (("", 1, "deleted 1 key, but not the other 1"), ("--limit 2", 0, "1\n")):
            with self.subTest(flags), Http2Mock(no_space, first_calls=[two_keys, opened, no_space, one_deleted]) as mock:
                result = run(mock, f"del --lease 1 {flags}", "30s")
                self.assertEqual((result.returncode, text in result.stdout + result.stderr), (code, True), result)

    def test_a_watch_resumes(self):
        created = message(BODY + b"\x18\x01")
        for end in (message(b"\xff"), headers({b"a": b"b"}, end=True), OK):
            with self.subTest(end), Http2Mock([START, created, end]) as mock, Background(mock.address, "watch", "k"):
                wait_for(lambda: mock.calls > 2, "further streams")

    def test_the_benchmark_counts_no_success(self):
        for name in ("only headers", "no message", "empty", "cut off"):
            with self.subTest(name), Http2Mock(BROKEN[name]) as mock:
                command = [pathlib.Path(CAIRNCTL).with_name("cairn-bench"), "put", "--endpoints", mock.address, "--total", "3"]
                run_program(*command, code=1, timeout=120)

    def test_the_lean_benchmark_counts_no_success(self):
        for name, frames in BROKEN.items():
            with self.subTest(name), Http2Mock(frames) as mock:
                command = [pathlib.Path(CAIRNCTL).with_name("cairn-bench"), "put", "--lean", "--endpoints", mock.address,
                           "--total=3", "--warm-up=0", "--clients=3", "--json"]
                done = run_program(*command, code=1, timeout=120)
                self.assertEqual(json.loads(done.stdout or "{}").get("operations", 0), 0)

    def check_member_keeps_calling(self, start, prompt=lambda node: None):
        for name in ("only headers", "no message", "malformed"):
            with (self.subTest(name), Http2Mock(BROKEN[name]) as mock,
                  contextlib.closing(Cluster(cairnd_from_environment(), nodes=1)) as cluster):
                node = cluster.nodes[0]
                start(node, mock.address)
                wait_for(lambda: node.process.poll() is not None or prompt(node) or mock.calls > 1, "a second call")
                self.assertIsNone(node.process.poll(), node.log_text())

    def test_following_etcd(self):
        def start(node, address):
            node.extra = [f"--follow-etcd=http://{address}"]
            node.start()

        self.check_member_keeps_calling(start)

    def test_joining(self):
        self.check_member_keeps_calling(lambda node, address: node.join(f"{node.name}={node.peer_url},other=http://{address}"))

    def test_exporting_traces(self):
        def start(node, address):
            node.extra = ["--enable-distributed-tracing", f"--distributed-tracing-address={address}",
                          "--distributed-tracing-sampling-rate=1000000"]
            node.start()
            node.cluster.wait_ready()

        def put(node):
            with Client(node) as client:
                client.put(b"k", b"v")

        self.check_member_keeps_calling(start, put)


if __name__ == "__main__":
    suite.main()
