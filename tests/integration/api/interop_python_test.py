"""gRPC's C core, in python3-grpcio."""
# ctest: TIER release SECONDS 30

import unittest

from api.interop import GrpcTests, PythonClient
from harness import suite


class PythonTest(GrpcTests, unittest.TestCase):
    def connect(self):
        return PythonClient(self.address)


if __name__ == "__main__":
    suite.main()
