"""Leases, and the client's own lock, which is made of them."""

import time

from bench import wait_for
from checks import equal, true
from python_checks.client import Code, EVENT_SECONDS, check, next_events, refusal

# --- leases ---
@check("a lease has an id of the server's choice, and the time that was asked for", "lease")
def _(t):
    lease = t.lease(60)
    true(lease.id > 0 and lease.ttl == 60, f"{lease.id} {lease.ttl}")
    equal(lease.granted_ttl, 60)
    true(50 <= lease.remaining_ttl <= 60, f"{lease.remaining_ttl} s remain")


@check("a lease may have an id of the client's choice, once", "lease")
def _(t):
    equal(t.lease(60, lease_id=4711).id, 4711)
    equal(refusal(t.client.lease, 60, lease_id=4711), (Code.FAILED_PRECONDITION, "etcdserver: lease already exists"))


@check("a lease of a second is raised to what the election timeout needs", "lease")
def _(t):
    equal(t.lease(1).ttl, 2)


@check("a lease that is too long is refused", "lease")
def _(t):
    equal(refusal(t.client.lease, 9000000001), (Code.OUT_OF_RANGE, "etcdserver: too large lease TTL"))


@check("a lease knows its keys, and a key its lease, at every member", "lease")
def _(t):
    lease = t.lease(60)
    for name in "ab":
        t.client.put(t.key(name), "1", lease=lease)
    for client in t.clients:
        equal(sorted(client.get_lease_info(lease.id).keys), [t.key("a").encode(), t.key("b").encode()])
        equal(client.get(t.key("a"))[1].lease_id, lease.id)


@check("time to live of an unknown lease is -1, and no error", "lease")
def _(t):
    info = t.client.get_lease_info(4712)
    equal((info.ID, info.TTL, info.grantedTTL, list(info.keys)), (4712, -1, 0, []))


@check("refresh sets the time back, through every member", "lease")
def _(t):
    lease = t.lease(60)
    wait_for(lambda: lease.remaining_ttl < 59, "some of the time to pass")
    began = time.monotonic()
    for client in t.clients:
        equal([(answer.ID, answer.TTL) for answer in client.refresh_lease(lease.id)], [(lease.id, 60)])
    true(lease.remaining_ttl >= 59 - int(time.monotonic() - began), f"{lease.remaining_ttl} s remain")


@check("refresh of an unknown lease answers 0, and is no error", "lease")
def _(t):
    equal([answer.TTL for answer in t.client.refresh_lease(4712)], [0])


@check("revoke deletes the keys in order, all in one revision and one response of a watch", "lease")
def _(t):
    lease = t.lease(60)
    for name in "bac":
        t.client.put(t.key(name), "1", lease=lease)
    responses, before = t.watch(), t.revision()
    lease.revoke()
    response = responses.get(timeout=EVENT_SECONDS)
    equal([(type(event).__name__, event.key[-1:]) for event in response.events],
          [("DeleteEvent", b"a"), ("DeleteEvent", b"b"), ("DeleteEvent", b"c")])
    equal((response.header.revision, t.revision(), t.names()), (before + 1, before + 1, []))


@check("revoke of an unknown lease is refused", "lease")
def _(t):
    equal(refusal(t.client.revoke_lease, 4712), (Code.NOT_FOUND, "etcdserver: requested lease not found"))


@check("an expired lease takes its keys with it, not before its time; every member's watches see that", "lease")
def _(t):
    watches = [t.watch(client=client) for client in t.clients]
    began = time.monotonic()
    lease = t.lease(2)
    t.client.put(t.key("a"), "1", lease=lease)
    a = t.key("a").encode()
    for watch in watches:
        equal(next_events(watch, 2), [("PutEvent", a, b"1"), ("DeleteEvent", a, b"")])
    true(time.monotonic() - began >= 2, "it expired early")
    equal((t.value("a"), lease.remaining_ttl), (None, -1))


@check("a lease that is refreshed lives on while another of the same age expires", "lease")
def _(t):
    responses = t.watch()
    kept = t.lease(3)
    t.client.put(t.key("kept"), "1", lease=kept)
    t.client.put(t.key("left"), "1", lease=t.lease(2))

    def gone():
        kept.refresh()
        return t.value("left") is None
    wait_for(gone, "the other lease to expire")
    equal([kind for kind, _, _ in next_events(responses, 3)], ["PutEvent", "PutEvent", "DeleteEvent"])
    equal(t.names(), ["kept"])


@check("a put without a lease detaches the key; one with another lease moves it", "lease")
def _(t):
    one, other = t.lease(60), t.lease(60)
    for name in "ab":
        t.client.put(t.key(name), "1", lease=one)
    t.client.put(t.key("a"), "2")
    t.client.put(t.key("b"), "2", lease=other)
    equal((list(one.keys), list(other.keys)), ([], [t.key("b").encode()]))
    one.revoke()
    equal(t.names(), ["a", "b"])


@check("a transaction that puts with an unknown lease is refused as a whole")
def _(t):
    tx = t.client.transactions
    equal(refusal(t.client.transaction, [], [tx.put(t.key("a"), "1"), tx.put(t.key("b"), "1", lease=4712)], []),
          (Code.NOT_FOUND, "etcdserver: requested lease not found"))
    equal(t.names(), [])


@check("a transaction attaches keys to a lease", "lease")
def _(t):
    tx, lease = t.client.transactions, t.lease(60)
    t.client.transaction([], [tx.put(t.key("a"), "1", lease=lease)], [])
    equal(list(lease.keys), [t.key("a").encode()])


# --- the client's own lock ---
def try_lock(lock):
    try:
        return lock.acquire(timeout=0)
    except TypeError as error:
        # Debian 13's tenacity calls the client's broken wait function whenever the lock is taken.
        if "delay_since_first_attempt" not in str(error):
            raise
        return False


@check("a lock is held by one; the next gets it when it is released", "lease")
def _(t):
    first, second = t.clients[0].lock(t.key("l")), t.clients[1].lock(t.key("l"))
    equal((first.acquire(), first.is_acquired(), second.is_acquired()), (True, True, False))
    equal(try_lock(second), False)
    equal((first.release(), first.is_acquired()), (True, False))
    equal((try_lock(second), second.is_acquired(), second.release()), (True, True, True))


@check("a lock that is not refreshed is free when its lease ends", "lease")
def _(t):
    first, second = t.clients[0].lock(t.key("l"), ttl=2), t.clients[1].lock(t.key("l"), ttl=60)
    first.acquire()
    # Polled: to wait in acquire() is broken in this client, with the version of tenacity that Debian has.
    wait_for(lambda: try_lock(second), "the lease to end")
    equal((first.is_acquired(), first.release(), second.release()), (False, False, True))


@check("a lock is refreshed, and is a context", "lease")
def _(t):
    with t.client.lock(t.key("l"), ttl=60) as lock:
        equal([answer.TTL for answer in lock.refresh()], [60])
        equal(lock.is_acquired(), True)
    equal(lock.is_acquired(), False)
