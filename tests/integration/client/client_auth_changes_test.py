"""Long-running cairnctl commands with a password go on across auth changes, at cairnd and at etcd.

ETCD_BIN names the directory of another etcd than the one on PATH.
"""
# ctest: TIER release SECONDS 90

import json
import pathlib
import tempfile
import time
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import Background, ctl
from harness.migration import ETCD
from harness.programs import run
from harness.users import FAST

ROOT, APP = "--user=root:r", "--user=app:p"
TOKEN_SECONDS = 2
CHANGES = ["auth enable", "user passwd other --interactive=false", "role add extra", "user grant-role app extra",
           "role grant-permission extra read x", "role delete extra", "expiry", "auth disable", "auth enable"]


class AuthChangesTest(unittest.TestCase):
    def jwt_flags(self):
        key = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-jwt-")), "key")
        run("openssl", "genrsa", "-traditional", "-out", key, "2048")
        return [f"--auth-token=jwt,priv-key={key},sign-method=RS256,ttl={TOKEN_SECONDS}s"]

    def check(self, server, flags):
        at = self.enterContext(Cluster(server, nodes=1, extra=[*FAST, *flags])).endpoints
        for command in ("user add root:r", "user add app:p", "user add other:o", "role add app", "user grant-role app app",
                        "role grant-permission app readwrite a n"):
            ctl(at, *command.split())
        lease = ctl(at, "lease", "grant", "6").split()[1]
        ctl(at, "put", "leased", "here", "--lease", lease)

        def start(*arguments):
            return self.enterContext(Background(at, APP, *arguments))

        renewals, watch = start("lease", "keep-alive", lease), start("watch", "k", "--rev=1")
        holder, leader = start("lock", "l", "--ttl=6"), start("elect", "e", "first")
        holder.expect(b"l/")
        leader.expect(b"first")
        waiter, candidate, observer = start("lock", "l", "--ttl=6"), start("elect", "e", "second"), start("elect", "-l", "e")
        observer.expect(b"first")
        mirror = start("make-mirror", "--prefix=k", "--dest-prefix=m", "--dest-user=app:p", at)
        cairn = server == cairnd_from_environment()
        loader = start("put", "--from-file", "-", "--raw") if cairn else None
        lines = 0

        def load():
            nonlocal lines
            loader.assert_running()
            loader.process.stdin.write(b"count\t\n" * 200)  # More than the pipeline collects before it sends.
            loader.process.stdin.flush()
            lines += 200

        if loader:  # Its session is then one without a user, and has commands behind it.
            wait_for(lambda: load() or ctl(at, "get", "count"), "the first line to be written")
        for number, change in enumerate(CHANGES):
            if change == "expiry":
                time.sleep(TOKEN_SECONDS + 1.5)
            else:
                ctl(at, ROOT, *change.split(), stdin=b"new\n")
            value = f"value{number}".encode()
            ctl(at, APP, "put", "k", value)
            watch.expect(value)
            wait_for(lambda v=value: v in ctl(at, ROOT, "get", "m"), lambda c=change: f"the mirror after {c}: {mirror.output()}")
            renewals.expect(b"keepalived", renewals.output().count(b"keepalived") + 1)
            if loader:
                load()
            for each in (renewals, watch, holder, leader, waiter, candidate, observer, mirror):
                each.assert_running()

        self.assertEqual(watch.output().count(b"PUT"), len(CHANGES))
        self.assertEqual(ctl(at, APP, "get", "leased"), b"leased\nhere\n")
        self.assertRegex(waiter.output() + candidate.output(), rb"\Awaiting for l/.*\nwaiting for e/.*\n\Z")
        holder.process.terminate()
        leader.process.terminate()
        waiter.expect(b"\nl/")
        candidate.expect(b"second")
        observer.expect(b"second")
        self.assertEqual((holder.process.wait(30), leader.process.wait(30)), (0, 0))
        if loader:
            loader.process.communicate(timeout=60)
            loader.expect(b"keys written")
            self.assertEqual(json.loads(ctl(at, APP, "get", "count", "-w", "json"))["kvs"][0]["version"], lines)

    def test_cairnd_with_simple_tokens(self):
        self.check(cairnd_from_environment(), [f"--auth-token-ttl={TOKEN_SECONDS}"])

    def test_cairnd_with_jwt(self):
        self.check(cairnd_from_environment(), self.jwt_flags())

    def test_etcd_with_simple_tokens(self):
        self.check(ETCD, [f"--auth-token-ttl={TOKEN_SECONDS}"])

    def test_etcd_with_jwt(self):
        self.check(ETCD, self.jwt_flags())


if __name__ == "__main__":
    suite.main()
