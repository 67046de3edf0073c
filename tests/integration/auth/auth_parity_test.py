"""Users can do on cairn what they can do on a real etcd, and no more: after a migration in either direction, and with JWTs."""
# ctest: TIER ci SECONDS 10
# ctest: VARIANT etcd35 TIER release SECONDS 10 NEEDS etcd-3.5

import base64
import json
import lzma
import tempfile
import time
import unittest

from harness import suite
from harness.checkout import RELEASED_DATA
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.migration import CAIRNCTL, ETCD, ctl, move, restore, run, save, verify
from harness.pki import Authority
from harness.programs import run_program
from harness.rpc import Rpc, outcome
from harness.users import BAD_TOKEN, DENIED, FAST, enable, login, password

ROOT = "--user=root:" + password("root")
LOGINS = (ROOT, "--dest-user=root:" + password("root"))
BOUNDS = [b"\0", b"a", b"b", b"b\0", b"c", b"d", b"\xff"]
# By user: the permissions of each of its roles, as type, key and range end. Newer etcd versions reject some.
SHAPES = {
    "empty key, open end": [[(2, b"", b"\0")]],
    "empty key, range": [[(2, b"", b"c")]],
    "empty key alone": [[(2, b"", b""), (0, b"a", b"")]],
    "everything": [[(2, b"\0", b"\0")]],
    "lowest key": [[(2, b"\0", b"")]],
    "inverted": [[(2, b"c", b"a"), (1, b"d", b"\0")]],
    "empty range": [[(2, b"b", b"b")]],
    "unknown type": [[(7, b"a", b"d")]],
    "duplicates": [[(0, b"a", b"b"), (0, b"a", b"c"), (1, b"a", b"c")]],
    "adjacent roles": [[(2, b"a", b"b")], [(2, b"b", b"")], [(0, b"b\0", b"d")]],
    "no role": [],
}


def etcd(*flags):
    return Cluster(ETCD, 1, ["--heartbeat-interval=20", "--election-timeout=200", *FAST, *flags])


def cairn(*flags):
    return Cluster(cairnd_from_environment(), 1, [*FAST, *flags])


def abilities(cluster, name):
    """The ranges that the user can read, and those that it can delete."""
    user = login(cluster.nodes[0], name)
    ranges = [{"key": key, "range_end": end} for key in BOUNDS for end in (b"", *BOUNDS) if end <= b"\0" or end > key]
    calls = {(method, *keys.values()): user.start(method, **keys) for method in ("Range", "DeleteRange") for keys in ranges}
    return {request for request, call in calls.items() if call.exception() is None}


def can_log_in(cluster, name, given):
    return outcome(Rpc(cluster.nodes[0].client).Authenticate, name=name, password=given) == "OK"


@unittest.skipUnless(ETCD, "etcd is not installed")
class Migration(unittest.TestCase):
    def there_and_back(self, first, login_flag=ROOT):
        second = self.enterContext(move(save(first, login_flag), cairn()))
        return second, self.enterContext(restore(save(second, login_flag), etcd()))

    def test_every_shape_of_permission(self):
        first = self.enterContext(etcd())
        admin = Rpc(first.nodes[0].client)
        for name, roles in SHAPES.items():
            admin.UserAdd(name=name, password=password(name))
            for number, permissions in enumerate(roles):
                role = f"{name} {number}"
                admin.RoleAdd(name=role)
                admin.UserGrantRole(user=name, role=role)
                for kind, key, end in permissions:
                    outcome(admin.RoleGrantPermission, name=role, perm={"permType": kind, "key": key, "range_end": end})
        enable(first.nodes[0])
        second, third = self.there_and_back(first)
        for name in SHAPES:
            expected = abilities(first, name)
            self.assertEqual((abilities(second, name), abilities(third, name)), (expected, expected), name)
        self.assertGreater(len(abilities(second, "everything")), 50)
        self.assertIn("Equal", verify(first, second, *LOGINS))
        login(second.nodes[0], "root").AuthDisable()
        self.assertIn("authentication is enabled only in the source", verify(first, second, *LOGINS, code=6))

    def test_every_shape_of_password(self):
        first = self.enterContext(etcd())
        admin = Rpc(first.nodes[0].client)
        given = {"empty": "", "long": "x" * 72, "cleared": "old", "certificate": "", "changed certificate": ""}
        for name, text in given.items():
            admin.UserAdd(name=name, password=text, options={"no_password": "certificate" in name})
        admin.UserChangePassword(name="cleared")
        admin.UserChangePassword(name="changed certificate", password="new")
        enable(first.nodes[0])
        clusters = (first, *self.there_and_back(first))

        def logins(cluster):
            return {(name, text) for name in given for text in ("", "old", "new", "x" * 71, "x" * 72, "x" * 73)
                    if can_log_in(cluster, name, text)}
        self.assertEqual([logins(cluster) for cluster in clusters], [logins(first)] * 3)
        for cluster in clusters:
            for name in given:
                login(cluster.nodes[0], "root").UserChangePassword(name=name, password="new")
            self.assertEqual(logins(cluster), {(name, "new") for name in ("empty", "long", "cleared")})

    def test_names_and_passwords_that_are_not_utf8(self):
        first = self.enterContext(etcd())
        user, role, root = "ren\udce9", "r\udcf4le", "--user=root:caf\udce9"

        def etcdctl(cluster, *arguments):
            return run_program(ETCD + "ctl", "--endpoints", cluster.endpoints, "--command-timeout=60s", *arguments, stdin=b"",
                               timeout=90).stdout
        for command in (("user", "add", root[7:]), ("user", "add", user + ":\udcff"), ("role", "add", role),
                        ("role", "grant-permission", role, "readwrite", "k"), ("user", "grant-role", user, role),
                        ("auth", "enable")):
            etcdctl(first, *command)
        second, third = self.there_and_back(first, root)
        for cluster in (second, third):
            etcdctl(cluster, f"--user={user}:\udcff", "put", "k", "v")
            etcdctl(cluster, root, "role", "add", role + "2")
            self.assertEqual(etcdctl(cluster, root, "role", "list"), b"root\nr\xf4le\nr\xf4le2\n")
            self.assertEqual(etcdctl(cluster, root, "user", "get", user), b"User: ren\xe9\nRoles: r\xf4le\n")
        self.assertIn("Equal", verify(second, third, root, "--dest-" + root[2:]))

    def test_a_permission_with_an_empty_key_that_a_release_imported_is_revoked(self):
        target = cairn()
        backup = target.directory / "backup"
        # Made by 99aff86 from an etcd 3.4 in which the role "app" had ["", "\0") and the key "own".
        backup.write_bytes(lzma.decompress((RELEASED_DATA / "99aff86-empty-key.xz").read_bytes()))
        node = self.enterContext(restore(backup, target)).nodes[0]
        app = login(node, "app")
        wait_for(lambda: outcome(app.Range, key=b"secret") == DENIED, "the permission to be revoked")
        self.assertEqual(outcome(app.Put, key=b"own"), "OK")
        self.assertIn("permission with an empty key", node.log_text())

    def test_a_restored_member_that_never_ran_is_not_a_whole_cluster(self):
        first = self.enterContext(etcd())
        three, alone = Cluster(ETCD, 3), Cluster(ETCD, 1)
        three.nodes[0].peer = first.nodes[0].peer  # The same member ID as in the snapshot.
        for cluster in (three, alone):
            self.addCleanup(cluster.close)
            restore(save(first), cluster)
        target = ("--data-dir", first.directory / "imported")
        self.assertIn("other members", run(CAIRNCTL, "snapshot", "restore", three.nodes[0].data, *target, code=1).stderr)
        run(CAIRNCTL, "snapshot", "restore", alone.nodes[0].data, *target)


def encode(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


@unittest.skipUnless(ETCD, "etcd is not installed")
class Jwt(unittest.TestCase):
    def setUp(self):
        self.keys = Authority(self.enterContext(tempfile.TemporaryDirectory()))

    def key(self, name, *options):
        self.keys.openssl("genpkey", "-out", name, *options)
        self.keys.openssl("pkey", "-in", name, "-pubout", "-out", name + ".pub")
        return self.keys.directory / name

    def start(self, make, options):
        node = self.enterContext(make("--auth-token=jwt,sign-method=" + options)).nodes[0]
        admin = Rpc(node.client)
        admin.UserAdd(name="root", password=password("root"))
        admin.UserGrantRole(user="root", role="root")
        admin.AuthEnable()
        return node

    def signed(self, key, claims, algorithm="RS256"):
        text = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": algorithm}, claims))
        (self.keys.directory / "text").write_text(text)
        digest = () if algorithm == "EdDSA" else ("-digest", "sha256")
        signature = run_program("openssl", "pkeyutl", "-sign", "-rawin", "-inkey", key, "-in", "text", *digest, stdin=b"",
                                cwd=self.keys.directory).stdout
        return f"{text}.{encode(signature)}"

    def accepts(self, node, token):
        return outcome(Rpc(node.client, [("token", token)]).Range, key=b"k") == "OK"

    def test_claims(self):
        key = self.key("rsa", "-algorithm", "RSA")
        ours, theirs = (self.start(make, f"RS256,pub-key={key}.pub") for make in (cairn, etcd))
        now = int(time.time())
        for valid, more in ((True, {}), (True, {"exp": now + 999.5, "nbf": now - 9, "iat": now - 9}), (False, {"exp": now - 1}),
                            (False, {"nbf": now + 999}), (False, {"nbf": now + 999.5}), (False, {"iat": now + 999}),
                            (False, {"exp": str(now + 999)}), (False, {"nbf": "0"}), (False, {"nbf": None}),
                            (True, {"aud": "other", "iss": "x", "sub": "y"}), (True, {"revision": 3.0}),
                            (False, {"revision": 10**9}), (False, {"revision": 0}), (False, {"revision": 1}),
                            (False, {"username": "root\0x"})):
            token = self.signed(key, {"username": "root", "revision": 3, **more})
            self.assertEqual((self.accepts(ours, token), self.accepts(theirs, token)), (valid, valid), more)
        self.assertFalse(self.accepts(ours, self.signed(key, {"username": "root", "revision": 3}, "RS384")))

    def test_each_accepts_the_tokens_of_the_other(self):
        rsa = self.key("rsa", "-algorithm", "RSA")
        p521 = self.keys.directory / "p521"
        self.keys.openssl("ecparam", "-genkey", "-noout", "-name", "secp521r1", "-out", p521)
        for method, key in (("PS384", rsa), ("RS512", rsa), ("ES512", p521), ("HS384", rsa)):
            nodes = [self.start(make, f"{method},priv-key={key}") for make in (cairn, etcd)]
            for issuer in nodes:
                token = login(issuer, "root").metadata[0][1]
                self.assertEqual([self.accepts(node, token) for node in nodes], [True, True], method)
                self.assertFalse(self.accepts(nodes[0], token[:-9] + "AAAAAAAAA"), method)

    def test_eddsa(self):
        key, other = (self.key(name, "-algorithm", "ED25519") for name in ("ed", "other"))
        node = self.start(cairn, f"EdDSA,priv-key={key},pub-key={key}.pub")
        self.assertEqual(outcome(login(node, "root").Range, key=b"k"), "OK")
        tokens = [self.signed(each, {"username": "root", "revision": 3}, "EdDSA") for each in (key, other)]
        self.assertEqual([outcome(Rpc(node.client, [("token", token)]).Status) for token in tokens], ["OK", BAD_TOKEN])

    def test_a_name_that_is_not_utf8_stays_its_own(self):
        node = self.start(cairn, "HS256,priv-key=" + str(self.key("rsa", "-algorithm", "RSA")))
        for command in (("user", "add", "root\udce9:pw"), ("role", "add", "r"), ("role", "grant-permission", "r", "read", "own"),
                        ("user", "grant-role", "root\udce9", "r")):
            run_program(ETCD + "ctl", "--endpoints", node.client, ROOT, *command)
        ctl(node.cluster, "--user=root\udce9:pw", "get", "own")
        self.assertIn("permission denied", ctl(node.cluster, "--user=root\udce9:pw", "get", "k", code=1).stderr)


if __name__ == "__main__":
    suite.main()
