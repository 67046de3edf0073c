"""cairnd and Debian's etcd answer the same random requests with the same answers: from one seed always, and from a new one each time."""

import pathlib
import random
import shlex
import shutil
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

# pylint: disable=wrong-import-position
import suite
from cluster import cairnd_from_environment
from differential.arena import Arena
from differential.session import Session

HERE = pathlib.Path(__file__).resolve().parent
OPERATIONS = 3000
SEARCH_SECONDS = 60


class DifferentialTest(unittest.TestCase):
    tls = False

    def check(self, seed):
        etcd = shutil.which("etcd")
        if etcd is None:
            self.skipTest("Debian's package etcd-server is missing")
        server = cairnd_from_environment()
        command = shlex.join([sys.executable, str(HERE / "run.py"), "--cairnd", server, *(["--tls"] if self.tls else [])])
        with Arena(etcd, server, tls=self.tls) as arena:
            same = Session(arena, command, seed, OPERATIONS).run(SEARCH_SECONDS)
        self.assertTrue(same, f"the two differ: see above; the seed is {seed}")

    def test_a_fixed_seed(self):
        self.check(20211)

    def test_a_new_seed(self):
        self.check(random.SystemRandom().randrange(2 ** 32))


if __name__ == "__main__":
    suite.main()
