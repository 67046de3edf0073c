"""How much of its timeout cairnctl gives a write after a slow commit has opened its session."""
# ctest: TIER ci SECONDS 10

import concurrent.futures
import time
import unittest

import grpc

from harness import suite
from harness.ctl import ctl

OPENING_SECONDS = 2.5
HEADER = b"\x0a\x02\x18\x02"  # Of any response: revision 2.


class SlowSessionTest(unittest.TestCase):
    def seconds_for_the_write(self, *flags):
        left = []

        def open_session(*_):
            time.sleep(OPENING_SECONDS)
            return HEADER + b"\x10\x07"  # The session's ID.

        def put(_, context):
            left.append(context.time_remaining())
            return HEADER

        server = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [
            grpc.method_handlers_generic_handler(service, {method: grpc.unary_unary_rpc_method_handler(handler)})
            for service, method, handler in (("cairn.v1.Session", "Open", open_session), ("etcdserverpb.KV", "Put", put))])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        self.addCleanup(server.stop, None)
        self.assertEqual(ctl(f"127.0.0.1:{port}", "put", "k", "v", *flags), b"OK\n")
        [seconds] = left
        return seconds

    def test_by_default_the_write_gets_as_long_as_etcdctl_gives_it(self):
        self.assertGreater(self.seconds_for_the_write(), 5 - OPENING_SECONDS + 0.5)

    def test_a_given_timeout_bounds_both_commits(self):
        self.assertLess(self.seconds_for_the_write("--command-timeout=20s"), 20 - OPENING_SECONDS + 0.5)


if __name__ == "__main__":
    suite.main()
