"""etcd's Go client keeps its watch and its lease through every auth change that leaves it entitled, and through no other."""
# ctest: TIER ci SECONDS 10
# ctest: VARIANT etcd35 TIER release SECONDS 10 NEEDS etcd-3.5

import subprocess
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.migration import ETCDCTL
from harness.programs import environment, running
from harness.rpc import Rpc, outcome
from harness.users import FAST, add_user, enable, login, password, prefix


@unittest.skipUnless(ETCDCTL, "etcdctl is not installed")
class AuthChange(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), 1, FAST))
        self.node = self.cluster.nodes[0]
        self.root = Rpc(self.node.client)

    def etcdctl(self, name, *arguments):
        """Returns the process, and a function that reads its output so far."""
        path = self.cluster.directory / f"{name}-{arguments[0]}"
        user = [f"--user={name}:{password(name)}"] if name else []
        with open(path, "wb") as output:
            process = self.enterContext(running(ETCDCTL, "--endpoints", self.node.client, "--dial-timeout=60s", *user, *arguments,
                                                stdout=output, stderr=subprocess.DEVNULL, env=environment()))
        return process, path.read_text

    def put_until_seen(self, output, value):
        wait_for(lambda: self.root.Put(key=b"app/k", value=value.encode()) and value in output(), f"the event {value}")

    def test_an_entitled_client_goes_on(self):
        lease = self.root.LeaseGrant(TTL=6).ID
        self.root.Put(key=b"app/leased", lease=lease)
        _, renewals = self.etcdctl("app", "lease", "keep-alive", f"{lease:x}")
        _, events = self.etcdctl("app", "watch", "app/k")
        self.put_until_seen(events, "first")
        add_user(self.root, "app")  # The client had its password before the user existed.

        def turn_on():
            self.root = enable(self.node)

        def off_and_on():
            self.root.AuthDisable()
            self.root.AuthEnable()
            self.root = login(self.node, "root")

        def same_password():
            self.root.UserChangePassword(name="app", password=password("app"))

        for change in (turn_on, off_and_on, same_password):
            # The watch's last event is compacted away.
            self.root.Put(key=b"other")
            self.root.Compact(revision=self.root.Put(key=b"other").header.revision)
            change()
            renewed = renewals().count("keepalived")
            wait_for(lambda: renewals().count("keepalived") > renewed, f"a renewal after {change.__name__}")
            self.root.Put(key=b"app/k", value=change.__name__.encode())
            wait_for(lambda: change.__name__ in events(), lambda: f"the event after {change.__name__} in {events()!r}")
        self.assertEqual(self.root.Range(key=b"app/leased").count, 1)

    def test_a_client_without_the_right_gets_nothing_written_later(self):
        add_user(self.root, "app")
        add_user(self.root, "stranger")
        watches = {name: self.etcdctl(name, "watch", "app/k") for name in ("", "stranger", "unknown", "app")}
        for _, events in watches.values():
            self.put_until_seen(events, "before")
        self.root = enable(self.node)
        self.put_until_seen(watches["app"][1], "enabled")
        self.root.UserChangePassword(name="app", password="another")
        self.root.Put(key=b"app/k", value=b"secret")
        for name, (process, events) in watches.items():
            process.wait(timeout=60)
            self.assertNotIn("secret" if name == "app" else "enabled", events(), name)

    def test_other_clients_are_told_that_auth_is_disabled_and_when_to_log_in(self):
        self.assertIn("not enabled", outcome(self.root.Authenticate, name="a", metadata=[("client-api-version", "3.4")]))
        watch = self.root.stream("Watch").send(create_request=prefix("app"))
        self.addCleanup(watch.close)
        watch.read()
        enable(self.node).Put(key=b"app/k")
        self.assertRegex(outcome(watch.read), "^UNAVAILABLE .* log in")


if __name__ == "__main__":
    suite.main()
