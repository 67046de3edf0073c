"""lease: grant, revoke, timetolive, list, keep-alive, and expiry."""

import re
import time

from bench import wait_for
from checks import contains, equal, matches, true
from etcdctl_checks.client import LEASE, check


@check("lease grant says an id and the time to live", "lease")
def _(t):
    true(int(t.grant(60), 16) > 0, "no id")


@check("lease grant raises a time to live that is too short for the election timeout", "lease")
def _(t):
    matches(re.compile(rf"lease {LEASE} granted with TTL\(2s\)\n"), t.out("lease", "grant", "1"))


@check("lease grant refuses a time to live that is too large", "lease")
def _(t):
    t.refused("failed to grant lease (etcdserver: too large lease TTL)", "lease", "grant", "9000000001")


@check("lease timetolive says what was granted and what remains", "lease")
def _(t):
    lease = t.grant(60)
    granted, remaining = matches(re.compile(rf"lease {lease} granted with TTL\((\d+)s\), remaining\((\d+)s\)\n"),
                                 t.out("lease", "timetolive", lease)).groups()
    equal(granted, "60")
    true(50 <= int(remaining) <= 60, f"{remaining} s remain")


@check("lease timetolive --keys lists the attached keys", "lease")
def _(t):
    lease = t.grant()
    t.put("a", "1", f"--lease={lease}")
    t.put("b", "2", f"--lease={lease}")
    t.put("c", "3")
    text = t.out("lease", "timetolive", lease, "--keys")
    equal(sorted(text[text.index("([") + 2:text.index("])")].split()), [t.key("a"), t.key("b")])


@check("lease timetolive is answered by every member", "lease")
def _(t):
    lease = t.grant(60)
    for node in t.cluster.nodes:
        contains(t.out("lease", "timetolive", lease, endpoints=node.client), f"lease {lease} granted with TTL(60s), remaining(")


@check("lease timetolive of an unknown lease says that it expired", "lease")
def _(t):
    equal(t.out("lease", "timetolive", "7b"), "lease 000000000000007b already expired\n")


@check("lease list names the leases, at every member", "lease")
def _(t):
    leases = {t.grant(), t.grant()}
    for node in t.cluster.nodes:
        def listed(n=node):
            lines = t.out("lease", "list", endpoints=n.client).splitlines()
            matches(re.compile(r"found \d+ leases"), lines[0])
            return leases <= set(lines[1:])
        wait_for(listed, f"{node.name} to list them")


@check("a key knows its lease", "lease")
def _(t):
    lease = t.grant()
    t.put("a", "1", f"--lease={lease}")
    equal(t.kv("a")["lease"], int(lease, 16))


@check("lease revoke deletes the attached keys, all in one revision, and a watch sees it", "lease")
def _(t):
    lease = t.grant()
    t.put("b", "1", f"--lease={lease}")
    last = t.put("a", "2", f"--lease={lease}")
    equal(t.out("lease", "revoke", lease), f"lease {lease} revoked\n")
    equal((t.names(t.prefix, "--prefix"), t.revision()), ([], last + 1))
    equal(t.start("watch", t.prefix, "--prefix", f"--rev={last + 1}").wait_for_lines(6),
          ["DELETE", t.key("a"), "", "DELETE", t.key("b"), ""])


@check("lease revoke of an unknown lease is refused", "lease")
def _(t):
    t.refused("failed to revoke lease (etcdserver: requested lease not found)", "lease", "revoke", "7b")


@check("lease keep-alive --once sets the time to live back to what was granted", "lease")
def _(t):
    lease = t.grant(60)
    wait_for(lambda: t.json("lease", "timetolive", lease)["ttl"] < 59, "some of the time to pass")
    began = time.monotonic()
    equal(t.out("lease", "keep-alive", "--once", lease), f"lease {lease} keepalived with TTL(60)\n")
    true(t.json("lease", "timetolive", lease)["ttl"] >= 59 - int(time.monotonic() - began), "it was not set back")


@check("lease keep-alive --once is answered by every member", "lease")
def _(t):
    lease = t.grant(60)
    for node in t.cluster.nodes:
        equal(t.out("lease", "keep-alive", "--once", lease, endpoints=node.client), f"lease {lease} keepalived with TTL(60)\n")


@check("lease keep-alive --once of an unknown lease is refused", "lease")
def _(t):
    t.refused("etcdserver: requested lease not found", "lease", "keep-alive", "--once", "7b")


@check("lease keep-alive keeps a lease far beyond its time to live", "lease")
def _(t):
    lease = t.grant(2)
    keeper = t.start("lease", "keep-alive", lease)
    t.put("a", "1", f"--lease={lease}")
    # It renews about once a second: the fifth answer is twice the time to live after the first.
    began = time.monotonic()
    equal(set(keeper.wait_for_lines(5)), {f"lease {lease} keepalived with TTL(2)"})
    true(time.monotonic() - began > 2.5, "it was no longer than the lease would have lived anyway")
    equal(t.value("a"), "1\n")


@check("lease keep-alive ends when the lease is revoked, and says so", "lease")
def _(t):
    lease = t.grant(2)
    keeper = t.start("lease", "keep-alive", lease)
    keeper.wait_for_lines(1)
    t.out("lease", "revoke", lease)
    equal((keeper.wait(), keeper.lines[-1]), (0, f"lease {lease} expired or revoked."))


@check("an expired lease takes its keys with it, not before its time; every member's watches see that", "lease")
def _(t):
    began = time.monotonic()
    lease = t.grant(2)
    revision = t.put("a", "1", f"--lease={lease}")
    watches = [t.start("watch", t.key("a"), f"--rev={revision + 1}", endpoints=node.client) for node in t.cluster.nodes]
    for watch in watches:
        equal(watch.wait_for_lines(3), ["DELETE", t.key("a"), ""])
    true(time.monotonic() - began >= 2, "it expired early")
    equal(t.out("get", t.key("a")), "")
    equal(t.out("lease", "timetolive", lease), f"lease {lease} already expired\n")


@check("a put without a lease detaches the key, so it outlives the lease", "lease")
def _(t):
    lease = t.grant()
    t.put("a", "1", f"--lease={lease}")
    t.put("a", "2")
    equal(t.keys_of(lease), [])
    t.out("lease", "revoke", lease)
    equal(t.value("a"), "2\n")


@check("a put with another lease moves the key to it", "lease")
def _(t):
    one, other = t.grant(), t.grant()
    t.put("a", "1", f"--lease={one}")
    t.put("a", "2", f"--lease={other}")
    equal((t.keys_of(one), t.keys_of(other)), ([], ["a"]))
    t.out("lease", "revoke", one)
    equal(t.value("a"), "2\n")


@check("put --ignore-lease keeps the lease", "lease")
def _(t):
    lease = t.grant()
    t.put("a", "1", f"--lease={lease}")
    t.out("put", t.key("a"), "2", "--ignore-lease")
    equal((t.keys_of(lease), t.value("a")), (["a"], "2\n"))


@check("a deleted key leaves its lease", "lease")
def _(t):
    lease = t.grant()
    t.put("a", "1", f"--lease={lease}")
    t.out("del", t.key("a"))
    t.put("a", "2")
    t.out("lease", "revoke", lease)
    equal(t.value("a"), "2\n")
