"""For tests that need default ports or their own DNS: network and mount namespaces with loopback only."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from harness import suite
from harness.cluster import cairnd_from_environment, wait_for
from harness.programs import run, run_program, running, succeeds

CAIRND = os.path.abspath(cairnd_from_environment())
CAIRNCTL = os.path.abspath(os.environ["CAIRNCTL"])
ETCD, ETCDCTL = shutil.which("etcd"), shutil.which("etcdctl")


class IsolatedTest(unittest.TestCase):
    """Programs run in a temporary directory, with only the variables that the test gives."""

    def setUp(self):
        self.assertTrue(os.path.samefile("/run/resolv.conf", "/etc/resolv.conf"), "run this file as a script")
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-it-")))

    def log(self):
        return (self.directory / "output").read_text(errors="replace")

    def start(self, command, **environment):
        with open(self.directory / "output", "ab") as log:
            return self.enterContext(running(*command.split(), cwd=self.directory, stdin=subprocess.DEVNULL, stdout=log,
                                             stderr=log, env=environment))

    def stop(self, *processes):
        for process in processes:
            process.kill()
            process.wait()

    def attempt(self, command, **environment):
        return run_program(*command.split(), code=None, cwd=self.directory, env=environment, timeout=60)

    def call(self, command, code=0, **environment):
        """Standard output, or standard error if `code` is that of a failure."""
        result = self.attempt(command, **environment)
        self.assertEqual(result.returncode, code, result)
        return result.stderr if code else result.stdout

    def wait_healthy(self, flags="", **environment):
        wait_for(lambda: self.attempt(f"{CAIRNCTL} endpoint health {flags}", **environment).returncode == 0, self.log)


def prepare_namespaces():
    """Provides loopback, an empty /run, and /run/hosts as the only DNS. REQUIRES: private network and mount namespaces."""
    run("ip", "link", "set", "lo", "up")
    run("mount", "-t", "tmpfs", "none", "/run")  # Hides the host's resolver sockets.
    for name, text in (("hosts", "127.0.0.1 localhost\n"), ("resolv.conf", "nameserver 127.0.0.1\nsearch test\n")):
        pathlib.Path("/run", name).write_text(text)
        target = pathlib.Path("/etc", name).resolve()
        if target.is_relative_to("/run"):
            target.parent.mkdir(parents=True, exist_ok=True)
            target.touch()
        run("mount", "--bind", f"/run/{name}", target)


def main():
    if "CAIRN_IN_NAMESPACE" not in os.environ:
        unshare = ["unshare", "--map-root-user", "--net", "--mount"]
        if not ETCD or not succeeds(*unshare, "true"):
            print("skipped: needs etcd and namespaces")
            sys.exit(suite.SKIPPED)
        os.execvpe("unshare", [*unshare, sys.executable, "-B", *sys.argv], os.environ | {"CAIRN_IN_NAMESPACE": "1"})
    prepare_namespaces()
    suite.main()
