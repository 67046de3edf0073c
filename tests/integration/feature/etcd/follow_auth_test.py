"""cairn follows an etcd with auth as root, and lends those rights to nobody."""
# ctest: TIER ci SECONDS 20
# ctest: VARIANT etcd35 TIER release SECONDS 20 NEEDS etcd-3.5

import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.migration import CAIRNCTL, ETCD, ctl
from harness.replace_etcd import follow_flags
from harness.rpc import Rpc, outcome
from harness.users import BAD_LOGIN, BAD_TOKEN, DENIED, FAST, NO_USER, add_user, enable, login, password, prefix


@unittest.skipUnless(ETCD, "needs etcd")
class FollowWithAuth(unittest.TestCase):
    def setUp(self):
        self.etcd = self.enterContext(Cluster(ETCD, 1, FAST))
        self.secret = self.etcd.directory / "password"
        self.secret.write_text(password("root") + "\n")
        self.cairn = Cluster(cairnd_from_environment(), 1, [
            *FAST, *follow_flags(self.etcd), "--follow-etcd-user=root", f"--follow-etcd-password-file={self.secret}"])
        self.addCleanup(self.cairn.close)
        self.node = self.cairn.nodes[0]
        self.anonymous = Rpc(self.node.client)

    def follow(self):
        self.old = enable(self.etcd.nodes[0])
        add_user(self.old, "app")
        self.enterContext(self.cairn)
        return login(self.node, "app")

    def cut_over(self):
        ctl(self.cairn, "migrate", "cutover", f"--user=root:{password('root')}", program=CAIRNCTL)
        self.etcd.nodes[0].kill()

    def test_a_forwarded_request_has_only_its_senders_rights(self):
        app = self.follow()
        app.Put(key=b"app/k")
        lease = self.old.LeaseGrant(TTL=600).ID
        revision = self.old.Put(key=b"secret", lease=lease).header.revision
        secret = {"key": b"secret"}
        for name, fields in [
                ("LeaseRevoke", {"ID": lease}), ("Put", secret), ("DeleteRange", secret), ("Range", secret),
                ("Put", {"key": b"app/k", "lease": lease}), ("LeaseTimeToLive", {"ID": lease, "keys": True}),
                ("Txn", {"compare": [secret], "success": [{"request_put": {"key": b"app/k"}}]}),
                ("Txn", {"success": [{"request_txn": {"success": [{"request_put": secret}]}}]}),
                ("UserGrantRole", {"user": "app", "role": "root"}), ("RoleAdd", {"name": "mine"}), ("AuthDisable", {}),
                ("UserChangePassword", {"name": "root", "password": "mine"})]:
            with self.subTest(name):
                self.assertEqual(outcome(getattr(app, name), **fields), DENIED)
                self.assertEqual(outcome(getattr(self.anonymous, name), **fields), NO_USER)
        self.assertIn("permission denied", outcome(app.Lock, name=b"secret", lease=app.LeaseGrant(TTL=600).ID))
        self.assertEqual(self.old.Range(**secret).header.revision, revision)

    def test_a_revocation_at_etcd_stops_the_next_write(self):
        app = self.follow()
        for _ in range(3):
            self.old.RoleRevokePermission(role="app", **prefix("app"))
            self.assertEqual(outcome(app.Put, key=b"app/k"), DENIED)
            self.old.RoleGrantPermission(name="app", perm={"permType": "READWRITE", **prefix("app")})
            wait_for(lambda: outcome(app.Put, key=b"app/k") == "OK", "the grant")

    def test_a_revocation_at_etcd_stops_reads(self):
        app = self.follow()
        self.old.RoleRevokePermission(role="app", **prefix("app"))
        polled = self.old.Status().version.startswith("3.4")
        wait_for(lambda: outcome(app.Range, key=b"app/k") == DENIED, "the denial", 30 if polled else 0)

    def test_auth_enabled_at_etcd_closes_a_member_without_a_login(self):
        self.cairn.extra = follow_flags(self.etcd)
        self.enterContext(self.cairn)
        root = enable(self.etcd.nodes[0])
        wait_for(lambda: outcome(self.anonymous.Range, key=b"k", serializable=True) == NO_USER, "the denial")
        root.AuthDisable()
        wait_for(lambda: outcome(self.anonymous.Put, key=b"k") == "OK", "access")

    def test_its_own_login_cannot_lock_out_root(self):
        self.follow()
        change = {"name": "root", "password": "second"}
        self.assertIn("cairn follows etcd as this user", outcome(login(self.node, "root").UserChangePassword, **change))
        self.old.UserChangePassword(**change)
        shown = ctl(self.cairn, "migrate", "status", f"--user=root:{password('root')}", program=CAIRNCTL).stdout
        self.assertIn("must log in with the root role", shown)

    def test_auth_enabled_at_etcd_stops_the_next_anonymous_write(self):
        self.enterContext(self.cairn)
        self.anonymous.Put(key=b"k")
        enable(self.etcd.nodes[0])
        self.assertEqual(outcome(self.anonymous.Put, key=b"k"), NO_USER)
        login(self.node, "root").Put(key=b"k")

    def test_users_passwords_and_tokens_survive_the_cutover(self):
        app = self.follow()
        root = login(self.node, "root")
        add_user(self.old, "direct")
        add_user(root, "forwarded")
        login(self.etcd.nodes[0], "forwarded").Put(key=b"forwarded/k")
        direct, forwarded = login(self.node, "direct"), login(self.node, "forwarded")
        root.UserChangePassword(name="forwarded", password="second")
        self.assertEqual(outcome(forwarded.Put, key=b"forwarded/k"), BAD_TOKEN)
        self.cut_over()
        app.Put(key=b"app/k")
        direct.Put(key=b"direct/k")
        self.assertEqual(outcome(login(self.node, "direct").Put, key=b"app/k"), DENIED)
        self.assertEqual(outcome(self.anonymous.Authenticate, name="forwarded", password=password("forwarded")), BAD_LOGIN)
        self.anonymous.Authenticate(name="forwarded", password="second")

    def test_a_password_changed_at_etcd_applies_at_once(self):
        app = self.follow()
        self.old.UserChangePassword(name="app", password="second")
        self.assertEqual(outcome(self.anonymous.Authenticate, name="app", password=password("app")), BAD_LOGIN)
        self.anonymous.Authenticate(name="app", password="second")
        self.cut_over()
        self.anonymous.Authenticate(name="app", password="second")
        self.assertEqual(outcome(app.Put, key=b"app/k"), BAD_TOKEN)

    def test_a_wrong_password_is_named_but_not_logged(self):
        enable(self.etcd.nodes[0])
        self.secret.write_text("mistyped")
        self.node.start()
        wait_for(lambda: "must log in with the root role" in self.node.log_text(), "the warning")
        self.assertNotIn("mistyped", self.node.log_text())


if __name__ == "__main__":
    suite.main()
