"""cairnd and Debian's etcd answer the same random requests with the same answers: from one seed always, and from a new one each time."""
# ctest: TIER ci SECONDS 40

import pathlib
import random
import shlex
import shutil
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

# pylint: disable=wrong-import-position
from harness import suite
from harness.cluster import cairnd_from_environment
from differential.arena import Arena, AuthArena
from differential.auth import AuthGenerator
from differential.deliberate import NEWER_AUTH_RULES, NEWER_AUTH_SETUP
from differential.generator import Generator
from differential.operations import Operation
from differential.session import Session

HERE = pathlib.Path(__file__).resolve().parent
OPERATIONS = 3000
SEARCH_SECONDS = 60


class DifferentialTest(unittest.TestCase):
    tls = False

    def servers(self):
        etcd = shutil.which("etcd")
        if etcd is None:
            self.skipTest("Debian's package etcd-server is missing")
        if "etcd Version: 3.4." not in subprocess.check_output([etcd, "--version"], text=True, timeout=30):
            self.skipTest("the known differences are those from etcd 3.4, and another version is installed")
        return etcd, cairnd_from_environment()

    def check(self, seed, auth=False):
        etcd, server = self.servers()
        command = shlex.join([sys.executable, str(HERE / "run.py"), "--cairnd", server, *(["--tls"] if self.tls else [])])
        with (AuthArena if auth else Arena)(etcd, server, tls=self.tls) as arena:
            same = Session(arena, command + (" --auth" if auth else ""), seed, OPERATIONS,
                           generator=AuthGenerator if auth else Generator).run(SEARCH_SECONDS)
        self.assertTrue(same, f"the two differ: see above; the seed is {seed}")

    def test_a_fixed_seed(self):
        self.check(20211)

    def test_a_new_seed(self):
        self.check(random.SystemRandom().randrange(2 ** 32))

    def test_users_roles_and_permissions(self):
        self.check(random.SystemRandom().randrange(2 ** 32), auth=True)

    def test_auth_rules_that_are_newer_than_the_reference(self):
        with AuthArena(*self.servers()) as arena, arena.runner() as runner:
            for method, request in NEWER_AUTH_SETUP:
                runner.perform(Operation(0, method, method, request, user="root"))
            for rule, user, method, request, *expected in NEWER_AUTH_RULES:
                with self.subTest(rule):
                    answers = runner.ask(Operation(0, method, method, request, user=user))
                    self.assertEqual([answer.code for answer in answers], expected, answers)


if __name__ == "__main__":
    suite.main()
