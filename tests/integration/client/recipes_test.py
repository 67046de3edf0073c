"""Runs tests/kv/client/recipes against a real member, and the examples of docs/applications/recipes.md against three."""
# ctest: TIER ci SECONDS 10

import concurrent.futures
import contextlib
import os
import pathlib
import re
import subprocess
import unittest

import grpc

from harness import suite
from harness.checkout import ROOT
from harness.cluster import Cluster, cairnd_from_environment
from harness.ctl import ctl
from harness.pki import TlsCluster, client_files
from harness.programs import run
from harness.users import FAST

BIN = pathlib.Path(cairnd_from_environment()).parent
SERVER = os.environ.get("RECIPES_SERVER", cairnd_from_environment())  # Set it to etcd to test against that.


def check_examples(test, directory):
    """Each prints what the page says, also when it is run again."""
    page = (ROOT / "docs/applications/recipes.md").read_text(encoding="utf-8")
    examples = re.findall(r"```text\n\$ (\w+)\n(.*?)```", page, re.DOTALL)
    test.assertEqual(len(examples), 3)
    with Cluster(SERVER) as cluster:
        for name, output in 2 * examples:
            test.assertEqual(run(directory / name, cluster.endpoints), output)


class OverloadProxy(grpc.GenericRpcHandler):
    """Forwards the etcd API, but refuses transactions that contain "refuse-as-overload" until one contains "end-overload"."""

    def __init__(self, channel):
        self.channel, self.overloaded = channel, True

    def service(self, details):
        def forward(requests, context):
            if details.method.endswith("/Txn"):
                request = next(requests)
                if b"end-overload" in request:
                    self.overloaded = False
                if self.overloaded and b"refuse-as-overload" in request:
                    context.abort(grpc.StatusCode.UNKNOWN, "etcdserver: too many requests")
                requests = iter([request])
            call = self.channel.stream_stream(details.method)(until_cancelled(requests), timeout=60)
            context.add_callback(call.cancel)
            try:
                yield from call
            except grpc.RpcError as error:
                context.abort(error.code(), error.details())

        return grpc.stream_stream_rpc_method_handler(forward) if details.method.startswith("/etcdserverpb.") else None


def until_cancelled(requests):
    with contextlib.suppress(grpc.RpcError):
        yield from requests


class RecipesTest(unittest.TestCase):
    def test_library(self):
        extra = ["--memory-limit", "256MiB"] if SERVER == cairnd_from_environment() else []  # Limits responses to 32 MiB.
        with Cluster(SERVER, nodes=1, extra=extra) as cluster, grpc.insecure_channel(cluster.nodes[0].client) as channel:
            proxy = grpc.server(concurrent.futures.ThreadPoolExecutor(16), [OverloadProxy(channel)])
            address = f"127.0.0.1:{proxy.add_insecure_port('127.0.0.1:0')}"
            proxy.start()
            self.addCleanup(proxy.stop, None)
            subprocess.run([BIN / "recipes_live_test", "--gtest_brief=1"], timeout=120, check=True,
                           env={**os.environ, "RECIPES_ENDPOINTS": cluster.endpoints, "RECIPES_OVERLOAD_PROXY": address})

    def test_examples(self):
        check_examples(self, BIN)

    def test_examples_with_tls_and_a_login(self):
        with TlsCluster(nodes=1, extra=FAST, binary=SERVER) as cluster:
            ca, certificate, key = client_files(cluster)
            tls = ["--cacert", ca, f"--cert={certificate}", "--key", key]
            for command in ("user add root:r", "auth enable"):
                ctl(cluster.endpoints, *tls, *command.split())
            self.assertIn("order 17 paid", run(BIN / "topic_example", cluster.endpoints, *tls, "--user=root:r"))
            run("env", "CAIRNCTL_PASSWORD=r", BIN / "registry_example", "--endpoints", cluster.endpoints, *tls, "--user", "root")
            for flags, error in ((["--user=root:wrong"], "authentication failed"), (["--bogus"], "--cacert FILE")):
                with self.assertRaisesRegex(AssertionError, error):
                    run(BIN / "job_queue_example", cluster.endpoints, *tls, *flags)


if __name__ == "__main__":
    suite.main()
