"""grpc-js, which the npm package etcd3 uses. NODE_PATH names the node_modules directory that has it."""
# ctest: TIER release SECONDS 20 NEEDS grpc-js

import shutil
import unittest

from api.interop import CLIENTS, GrpcTests, ProgramClient
from harness import suite
from harness.programs import succeeds

INSTALLED = shutil.which("node") and succeeds("node", "-e", "require.resolve('@grpc/grpc-js')")


@unittest.skipUnless(INSTALLED, "needs node, and the npm package @grpc/grpc-js in NODE_PATH")
class NodeTest(GrpcTests, unittest.TestCase):
    interleaves_uploads = False  # Node.js sends one request after the other, also to etcd.

    def connect(self):
        return ProgramClient(self, "node", CLIENTS / "client.js", self.address)


if __name__ == "__main__":
    suite.main()
