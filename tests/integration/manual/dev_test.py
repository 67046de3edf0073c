"""`./dev up` and its companions, as a newcomer types them, on ports and state of their own."""
# ctest: TIER default SECONDS 180 OPTIMIZED ALONE

import contextlib
import os
import pathlib
import random
import re
import shutil
import socket
import subprocess
import tempfile
import unittest

from harness import suite
from harness.checkout import ROOT
from harness.programs import run, run_program, succeeds


def free_base_port():
    """A CAIRN_DEV_PORT whose three nodes find their ports free: node i above the first uses i * 10000 + port, and the next two.

    All of them are below the ports that the kernel gives to whoever asks for none (32768 and up), and away from the defaults.
    """
    for _ in range(100):
        port = random.SystemRandom().randrange(1024, 2300, 2)
        with contextlib.ExitStack() as stack:
            try:
                for each in (port, 20000 + port, 30000 + port):
                    for peer in (0, 1, 2):
                        stack.enter_context(socket.socket()).bind(("127.0.0.1", each + peer))
            except OSError:
                continue
            return port
    raise AssertionError("of a hundred, no CAIRN_DEV_PORT has all its ports free")


class DevFixture(unittest.TestCase):
    def setUp(self):
        self.state = tempfile.mkdtemp(prefix="cairn-dev-")
        self.port = free_base_port()

    def tearDown(self):
        self.dev("down", check=False)
        shutil.rmtree(self.state, ignore_errors=True)

    def dev(self, *arguments, check=True):
        result = subprocess.run(
            [str(ROOT / "dev"), *arguments], cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, timeout=600, check=False,
            env={**os.environ, "CAIRN_DEV_STATE": self.state, "CAIRN_DEV_PORT": str(self.port), "PAGER": "cat"})
        if check:
            self.assertEqual(result.returncode, 0, result.stdout)
        return result.stdout


class DevTest(DevFixture):
    def test_up_shows_put_get_and_watch_and_the_other_verbs_follow(self):
        shown = self.dev("up", "--data", f"{self.state}/data")
        self.assertRegex(shown, r"\d+ packages loaded")
        counts = re.findall(r"node \d: (\d+) keys under /packages/", shown)
        self.assertEqual(len(counts), 3)
        self.assertEqual(len(set(counts)), 1)
        self.assertGreater(int(counts[0]), 50)
        for line in ("PUT", "hello again", "DELETE", "./dev down"):
            self.assertIn(line, shown)

        # Twice is harmless.
        self.assertEqual(self.dev("up", "--data", f"{self.state}/data").count("already running"), 3)

        self.dev("kill", "1")
        self.assertIn("node 1: stopped", self.dev("status"))
        self.dev("restart", "1")
        self.assertEqual(self.dev("status").count("running, pid"), 3)
        self.assertIn("is paused", self.dev("pause", "follower"))
        self.assertIn("'./dev down && ./dev up --faults'", self.dev("slow", "1", "--link", "5ms", check=False))
        self.dev("heal")
        self.assertTrue(self.dev("logs", "1"))
        self.assertIn("stopped", self.dev("down"))

    def test_up_secure_serves_only_clients_with_a_certificate(self):
        shown = self.dev("up", "--secure")
        self.assertIn("hello again", shown)
        certs = f"{self.state}/certs"
        export = "\n".join(re.findall(r"^  (export .*)$", shown, re.MULTILINE))
        for key, code in (("greeting", 0), ("other", 1)):  # The examples' certificate is not root's.
            run("bash", "-c", f"{export}\n{ROOT}/build/release/bin/cairnctl put {key} v", code=code, timeout=30)
        curl = ["curl", "-fs", "--noproxy", "*", "--cacert", f"{certs}/ca.crt", f"https://127.0.0.1:{self.port}/version"]
        self.assertFalse(succeeds(*curl, timeout=30))
        run(*curl, "--cert", f"{certs}/demo.crt", "--key", f"{certs}/demo.key", timeout=30)
        self.assertIn("stops it first", self.dev("up", "--secure=false", check=False))

        self.dev("down")
        self.assertIn("https://", self.dev("up"))
        # A member's certificate passes the handshake, but names no user.
        denied = run_program(
            ROOT / "build/release/bin/cairnctl", f"--endpoints=127.0.0.1:{self.port}", f"--cacert={certs}/ca.crt",
            f"--cert={certs}/127.0.0.1.crt", f"--key={certs}/127.0.0.1.key", "get", "k", code=None, timeout=30)
        self.assertIn("permission denied", denied.stderr)

    def test_a_port_in_use_gets_a_sentence(self):
        self.dev("up", "--nodes", "1", "--data", f"{self.state}/data")
        other = tempfile.mkdtemp(prefix="cairn-dev-")
        try:
            result = run_program(ROOT / "dev", "up", "--nodes", "1", "--data", f"{other}/data", code=None, cwd=ROOT, timeout=600,
                                 CAIRN_DEV_STATE=other, CAIRN_DEV_PORT=str(self.port))
            self.assertNotEqual(result.returncode, 0)
            self.assertIn(f"port {self.port} is in use by another local cluster", result.stderr)
        finally:
            shutil.rmtree(other, ignore_errors=True)

    def test_down_needs_neither_sources_nor_a_build(self):
        self.dev("up", "--nodes", "1")
        alone = shutil.copy(ROOT / "dev", self.state)
        run(alone, "down", timeout=60, CAIRN_DEV_STATE=self.state)
        self.assertIn("node 1: stopped", self.dev("status"))

    def test_a_wrong_word_gets_help(self):
        self.assertIn("there is no verb", self.dev("pu", check=False))
        self.assertIn("--nodes takes a number", self.dev("up", "--nodes", "many", check=False))
        self.assertIn("three nodes without TLS", self.dev("up", "--regions", "--secure", check=False))


class CheckoutTest(unittest.TestCase):
    """./dev in a repository of its own, where the tools are scripts that do nothing."""

    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-dev-")))
        shutil.copy(ROOT / "dev", self.root)
        (self.root / "tools").mkdir()
        self.tools({"cmake": "echo cmake version 4.10.0", "c++": "echo 16.1.0", "ninja": "true", "dpkg-query": "echo installed"})

    def tools(self, commands):
        for name, command in commands.items():
            (self.root / "tools" / name).write_text(f"#!/bin/sh\n{command}\n")
            (self.root / "tools" / name).chmod(0o755)

    def dev(self, *arguments, code):
        return run_program(self.root / "dev", *arguments, code=code, CXX="", PATH=f"{self.root}/tools:{os.environ['PATH']}")

    def test_an_old_tool_is_named_before_anything_else_happens(self):
        self.tools({"dpkg-query": "touch asked"})
        for tools, message in (({"c++": "echo 12.2.0"}, r"needs GCC 16 or later, but \S+/c\+\+ is version 12.2.0; docs/"),
                               ({"cmake": "echo cmake version 3.25.1"}, r"needs CMake 4.4 or later, but \S+ is version 3.25.1")):
            self.tools(tools)
            for verb in ("up", "test", "build", "lint"):
                done = self.dev(verb, code=1)
                self.assertRegex(done.stdout + done.stderr, rf"\Adev: cairn {message}.*\n\Z")
        self.assertFalse((self.root / "asked").exists())

    def test_only_the_few_includers_of_an_edited_header_leave_their_groups(self):
        files = {"inner.h": "", "outer.h": "inner.h", "direct.cc": "inner.h", "indirect.cc": "outer.h", "common.h": ""}
        for name, included in (files | {f"other{number}.cc": "common.h" for number in range(13)}).items():
            (self.root / name).write_text(f'#include "{included}"\n')
        run("sh", "-ec", "git init -q; git add .; git -c user.name=test -c user.email=test@example.invalid commit -qm all; "
                         "echo >> inner.h; echo >> common.h", cwd=self.root)
        self.dev("build", code=0)
        self.assertEqual((self.root / "build/release/edited.txt").read_text(), "direct.cc\nindirect.cc\n")


if __name__ == "__main__":
    suite.main()
