"""auth, user and role; at a server of its own, so that nothing else is locked out."""

import functools

from checks import contains, equal
from etcdctl_checks.client import check


class Secured:
    """A single server with authentication: root, and alice who may read /r/ and write /w."""

    def __init__(self, t):
        self.endpoint = t.bench.single().nodes[0].client
        for text, arguments in (
                ("User root created", ("user", "add", "root:top")),
                ("User alice created", ("user", "add", "alice:secret")),
                ("Role reader created", ("role", "add", "reader")),
                ("Role reader updated", ("role", "grant-permission", "reader", "read", "/r/", "--prefix")),
                ("Role reader updated", ("role", "grant-permission", "reader", "readwrite", "/w")),
                ("Role reader is granted to user alice", ("user", "grant-role", "alice", "reader")),
                ("Authentication Enabled", ("auth", "enable"))):
            equal(t.out(*arguments, endpoints=self.endpoint, user=""), text + "\n")

    def run(self, t, user, *arguments, stdin=None):
        return t.ctl(*arguments, endpoints=self.endpoint, user=user, stdin=stdin)


def secured(t):
    """run(user, arguments...) at that server, which is made for the first check that asks."""
    server = t.bench.kept("secured", lambda: Secured(t))
    return functools.partial(server.run, t)


ROOT, ALICE = "root:top", "alice:secret"


@check("auth enable shuts out whoever says no name, or a wrong password", "auth")
def _(t):
    run = secured(t)
    # With a certificate, its common name is the user.
    contains(run("", "get", "/r/a").stderr, "etcdserver: permission denied" if t.bench.tls else "etcdserver: user name is empty")
    contains(run("alice:wrong", "get", "/r/a").stderr, "etcdserver: authentication failed, invalid user ID or password")


@check("root may do everything", "auth")
def _(t):
    run = secured(t)
    equal(run(ROOT, "put", "/r/a", "1").stdout, "OK\n")
    equal(run(ROOT, "get", "/r/a", "--print-value-only").stdout, "1\n")
    equal(run(ROOT, "user", "list").stdout, "alice\nroot\n")


@check("a user may do what a role was granted, and nothing else", "auth")
def _(t):
    run = secured(t)
    run(ROOT, "put", "/r/b", "2")
    equal(run(ALICE, "get", "/r/b", "--print-value-only").stdout, "2\n")
    equal(run(ALICE, "get", "/r/", "--prefix").returncode, 0)
    equal(run(ALICE, "put", "/w", "1").stdout, "OK\n")
    for arguments in (("put", "/r/b", "3"), ("get", "/x"), ("get", "/r", "--prefix"), ("del", "/r/b"), ("user", "list")):
        contains(run(ALICE, *arguments).stderr, "etcdserver: permission denied")


@check("a transaction and a watch need the rights of what they touch", "auth")
def _(t):
    run = secured(t)
    contains(run(ALICE, "watch", "/x").stderr, "permission denied")
    contains(run(ALICE, "txn", stdin="\nput /w 2\nput /x 3\n\n\n").stderr, "etcdserver: permission denied")


@check("role get and user get print what was granted", "auth")
def _(t):
    run = secured(t)
    equal(run(ROOT, "role", "get", "reader").stdout,
          "Role reader\nKV Read:\n\t[/r/, /r0) (prefix /r/)\n\t/w\nKV Write:\n\t/w\n")
    equal(run(ROOT, "user", "get", "alice").stdout, "User: alice\nRoles: reader\n")


@check("a role that is taken away takes its rights with it", "auth")
def _(t):
    run = secured(t)
    equal(run(ROOT, "user", "add", "bob:b").stdout, "User bob created\n")
    run(ROOT, "user", "grant-role", "bob", "reader")
    equal(run("bob:b", "get", "/r/").returncode, 0)
    equal(run(ROOT, "user", "revoke-role", "bob", "reader").stdout, "Role reader is revoked from user bob\n")
    contains(run("bob:b", "get", "/r/").stderr, "etcdserver: permission denied")
    equal(run(ROOT, "user", "delete", "bob").stdout, "User bob deleted\n")


@check("users and roles that exist, or do not, are refused by name", "auth")
def _(t):
    run = secured(t)
    for text, arguments in (("etcdserver: user name already exists", ("user", "add", "alice:x")),
                            ("etcdserver: role name already exists", ("role", "add", "reader")),
                            ("etcdserver: user name not found", ("user", "get", "nobody")),
                            ("etcdserver: role name not found", ("role", "get", "nothing")),
                            ("etcdserver: invalid auth management", ("user", "delete", "root"))):
        contains(run(ROOT, *arguments).stderr, text)


@check("auth disable lets everybody in again", "auth")
def _(t):
    run = secured(t)
    contains(run(ALICE, "auth", "disable").stderr, "etcdserver: permission denied")
    equal(run(ROOT, "auth", "disable").stdout, "Authentication Disabled\n")
    equal(run("", "put", "/x", "1").stdout, "OK\n")


@check("a name and password where authentication is off are no harm")
def _(t):
    equal(t.out("put", t.key("a"), "1", user=ALICE, endpoints=t.bench.without_auth().client), "OK\n")
