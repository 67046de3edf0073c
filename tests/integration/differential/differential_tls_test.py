"""differential_test.py with mutual TLS and auth enabled on both servers."""
# ctest: TIER release SECONDS 90

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

# pylint: disable=wrong-import-position
from harness import suite  # noqa: E402
from differential import differential_test  # noqa: E402


class DifferentialTlsTest(differential_test.DifferentialTest):
    tls = True


if __name__ == "__main__":
    suite.main()
