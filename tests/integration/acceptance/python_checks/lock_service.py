"""v3lockpb.Lock."""

from bench import wait_for
from checks import equal, true
from python_checks.client import Code, EVENT_SECONDS, check, refusal


@check("Lock answers with a key below the name that ends in the lease; the key has the lease", "lock service", "lease")
def _(t):
    lease = t.lease(60)
    answer = t.recipes[0].lock(t.key("l").encode(), lease.id)
    equal(answer.key, f"{t.key('l')}/{lease.id:x}".encode())
    value, meta = t.client.get(answer.key)
    equal((value, meta.lease_id, answer.header.revision), (b"", lease.id, meta.create_revision))


@check("Lock with the lease that holds it answers at once with the same key", "lock service", "lease")
def _(t):
    lease = t.lease(60)
    keys = {t.recipes[number].lock(t.key("l").encode(), lease.id).key for number in (0, 1, 0)}
    equal(len(keys), 1)


@check("Lock waits until Unlock, in the order of asking, whatever member was asked", "lock service", "lease")
def _(t):
    name = t.key("l").encode()
    first = t.recipes[0].lock(name, t.lease(60).id)
    waiting = []
    for recipes in t.recipes:
        waiting.append(recipes.lock_future(name, t.lease(60).id, seconds=40))
        wait_for(lambda: len(t.names()) == 1 + len(waiting), "the key of the one who waits")
    held = first
    for number, call in enumerate(waiting):
        equal([other.done() for other in waiting[number:]], [False] * (3 - number))
        t.recipes[0].unlock(held.key)
        held = call.result()
    t.recipes[0].unlock(held.key)
    equal(t.names(), [])


@check("Lock that is cancelled while it waits leaves no key, and does not keep the next one waiting", "lock service", "lease")
def _(t):
    name = t.key("l").encode()
    held = t.recipes[0].lock(name, t.lease(60).id)
    lease = t.lease(60)
    waiting = t.recipes[1].lock_future(name, lease.id)
    wait_for(lambda: len(t.names()) == 2, "the key of the one who waits")
    waiting.cancel()
    if t.bench.login and t.difference("a cancelled Lock keeps its key under auth"):
        lease.revoke()
    wait_for(lambda: len(t.names()) == 1, "its key to go")
    following = t.recipes[2].lock_future(name, t.lease(60).id)
    wait_for(lambda: len(t.names()) == 2, "the key of the next one")
    t.recipes[0].unlock(held.key)
    true(following.result().key, "no key")


@check("Lock goes on when the lease of the holder ends", "lock service", "lease")
def _(t):
    name = t.key("l").encode()
    t.recipes[0].lock(name, t.lease(2).id)
    second = t.lease(60)
    equal(t.recipes[1].lock_future(name, second.id, seconds=EVENT_SECONDS).result().key, f"{t.key('l')}/{second.id:x}".encode())


@check("Lock without a lease gets one of the server's", "lock service", "lease")
def _(t):
    answer = t.recipes[0].lock(t.key("l").encode(), 0)
    lease = t.client.get(answer.key)[1].lease_id
    equal(answer.key, f"{t.key('l')}/{lease:x}".encode())
    equal(t.client.get_lease_info(lease).grantedTTL, 60)


@check("Lock with an unknown lease is refused, with the code that clients know", "lock service", "lease")
def _(t):
    equal(refusal(t.recipes[0].lock, t.key("l").encode(), 4712), (Code.UNKNOWN, "etcdserver: requested lease not found"))
    equal(t.names(), [])


@check("Unlock of a key that is not there succeeds", "lock service")
def _(t):
    t.recipes[0].unlock(t.key("l/1").encode())
