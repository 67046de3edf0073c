"""lock and elect: recipes of the client, on leases, transactions and watches."""

import re
import shlex
import signal

from bench import wait_for
from checks import equal, matches
from etcdctl_checks.client import check


@check("lock prints a key below its name that ends in the lease, and gives it back at SIGINT", "lease")
def _(t):
    lock = t.start("lock", t.key("l"))
    key = lock.wait_for_lines(1)[0]
    matches(re.compile(re.escape(t.key("l")) + r"/[0-9a-f]+"), key)
    equal(t.names(t.prefix, "--prefix"), [key[len(t.prefix):]])
    lock.end(signal.SIGINT)
    equal(t.names(t.prefix, "--prefix"), [])


@check("lock runs a command while it holds the lock, with the key in its environment", "lease")
def _(t):
    script = f'test -n "$ETCD_LOCK_REV" && {shlex.join(t.command())} get "$ETCD_LOCK_KEY" --keys-only'
    matches(re.compile(re.escape(t.key("l")) + r"/[0-9a-f]+"), t.out("lock", t.key("l"), "--", "sh", "-c", script).strip())
    equal(t.names(t.prefix, "--prefix"), [])


@check("lock ends with an error when its command does, and gives the lock back", "lease")
def _(t):
    t.refused("Error: exit status 3", "lock", t.key("l"), "--", "sh", "-c", "exit 3")
    equal(t.names(t.prefix, "--prefix"), [])


@check("a second lock of the same name waits for the first, and those of a third member too", "lease")
def _(t):
    locks = []
    for number, node in enumerate(t.cluster.nodes):
        locks.append(t.start("lock", t.key("l"), endpoints=node.client))
        if number == 0:
            locks[0].wait_for_lines(1)
        wait_for(lambda n=number: len(t.names(t.prefix, "--prefix")) == n + 1, "the key of the next in line")
    equal([lock.lines for lock in locks[1:]], [[], []])
    locks[0].end(signal.SIGINT)
    locks[1].wait_for_lines(1)
    equal(locks[2].lines, [])
    locks[1].end(signal.SIGINT)
    locks[2].wait_for_lines(1)


@check("a lock whose holder was killed is free when its lease ends", "lease")
def _(t):
    holder = t.start("lock", "--ttl=2", t.key("l"))
    holder.wait_for_lines(1)
    second = t.start("lock", "--ttl=2", t.key("l"))
    wait_for(lambda: len(t.names(t.prefix, "--prefix")) == 2, "the second in line")
    holder.end(signal.SIGKILL)
    second.wait_for_lines(1)


@check("elect prints the key and the proposal of the leader, and the next one when it resigns", "lease")
def _(t):
    first = t.start("elect", t.key("e"), "one")
    key, proposal = first.wait_for_lines(2)
    matches(re.compile(re.escape(t.key("e")) + r"/[0-9a-f]+"), key)
    equal(proposal, "one")
    second = t.start("elect", t.key("e"), "two")
    wait_for(lambda: len(t.names(t.prefix, "--prefix")) == 2, "the second candidate")
    equal(second.lines, [])
    first.end(signal.SIGINT)
    equal(second.wait_for_lines(2)[1], "two")


@check("elect -l observes who leads, and every change", "lease")
def _(t):
    observer = t.start("elect", "-l", t.key("e"))
    first = t.start("elect", t.key("e"), "one")
    equal(observer.wait_for_lines(2)[1], "one")
    second = t.start("elect", t.key("e"), "two")
    wait_for(lambda: len(t.names(t.prefix, "--prefix")) == 2, "the second candidate")
    first.end(signal.SIGINT)
    second.wait_for_lines(2)
    equal(observer.wait_for_lines(4)[3], "two")
