"""grpc-java on Netty, which jetcd uses."""
# ctest: TIER release SECONDS 30 NEEDS java

import os
import shutil
import tempfile
import unittest

from api.interop import CLIENTS, GrpcTests, ProgramClient
from harness import suite
from harness.programs import run

JARS = [f"/usr/share/java/{name}.jar" for name in (
    "grpc-api", "grpc-context", "grpc-core", "grpc-netty", "guava", "perfmark-api", "netty-buffer", "netty-codec",
    "netty-codec-http", "netty-codec-http2", "netty-common", "netty-handler", "netty-resolver", "netty-transport")]


@unittest.skipUnless(shutil.which("javac") and all(map(os.path.exists, JARS)),
                     "needs default-jdk-headless, libgrpc-java, libguava-java, libnetty-java and libperfmark-java")
class JavaTest(GrpcTests, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        classes = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.path = ":".join([classes, *JARS])
        run("javac", "-cp", cls.path, "-d", classes, CLIENTS / "Client.java")

    def connect(self):
        return ProgramClient(self, "java", "-XX:TieredStopAtLevel=1", "-cp", self.path, "Client", self.address)


if __name__ == "__main__":
    suite.main()
