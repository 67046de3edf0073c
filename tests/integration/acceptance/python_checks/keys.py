"""put, get and delete."""

import hashlib
import re

from bench import wait_for
from checks import equal, matches, true
from python_checks.client import Code, check, refusal


@check("get of a missing key is None")
def _(t):
    equal(t.client.get(t.key("none")), (None, None))


@check("get gives value, key, versions and revisions of what was put")
def _(t):
    first = t.client.put(t.key("a"), "1").header.revision
    last = t.client.put(t.key("a"), "2").header.revision
    value, meta = t.client.get(t.key("a"))
    equal((value, meta.key, meta.create_revision, meta.mod_revision, meta.version, meta.lease_id),
          (b"2", t.key("a").encode(), first, last, 2, 0))
    equal(meta.response_header.revision, last)


@check("keys and values are any bytes, zeros too")
def _(t):
    key, value = t.prefix.encode() + bytes(range(256)), bytes(reversed(range(256)))
    t.client.put(key, value)
    equal([(value, meta.key) for value, meta in t.client.get_prefix(t.prefix)], [(value, key)])


@check("a value of 1 MiB comes back as it was")
def _(t):
    value = hashlib.shake_128(b"acceptance").digest(1 << 20)
    t.client.put(t.key("a"), value)
    true(t.value("a") == value, "another value")


@check("a value above 1.5 MiB is refused as too large, and one above 2 MiB by its size")
def _(t):
    equal(refusal(t.client.put, t.key("a"), b"x" * (1537 << 10)), (Code.INVALID_ARGUMENT, "etcdserver: request is too large"))
    code, text = refusal(t.client.put, t.key("a"), b"x" * (3 << 20))
    equal(code, Code.RESOURCE_EXHAUSTED)
    matches(re.compile(r"grpc: received message larger than max \(\d+ vs\. 2097152\)"), text)


@check("the empty key is refused")
def _(t):
    expected = (Code.INVALID_ARGUMENT, "etcdserver: key is not provided")
    equal(refusal(t.client.put, "", "1"), expected)
    equal(refusal(t.client.get, ""), expected)
    equal(refusal(t.client.delete, ""), expected)
    equal(refusal(t.client.transaction, [t.client.transactions.version("") == 0], [], []), expected)


@check("put raises the revision by one, and get does not")
def _(t):
    before = t.revision()
    equal([t.client.put(t.key("a"), "same").header.revision for _ in range(3)], [before + 1, before + 2, before + 3])
    equal(t.revision(), before + 3)


@check("put prev_kv gives the key as it was, and nothing for a new key")
def _(t):
    answer = t.client.put(t.key("a"), "old", prev_kv=True)
    equal(answer.HasField("prev_kv"), False)
    answer = t.client.put(t.key("a"), "new", prev_kv=True)
    equal((answer.prev_kv.value, answer.prev_kv.version), (b"old", 1))


@check("put without prev_kv gives no previous key")
def _(t):
    t.client.put(t.key("a"), "old")
    equal(t.client.put(t.key("a"), "new").HasField("prev_kv"), False)


@check("put with an unknown lease is refused, and writes nothing")
def _(t):
    equal(refusal(t.client.put, t.key("a"), "1", lease=123), (Code.NOT_FOUND, "etcdserver: requested lease not found"))
    equal(t.names(), [])


@check("get_prefix sorts by each field, up and down")
def _(t):
    # Each field orders the three keys in another way.
    for name, value in (("b", "-"), ("a", "-"), ("c", "-"), ("c", "-"), ("c", "1"), ("b", "3"), ("a", "2")):
        t.client.put(t.key(name), value)
    for target, letters in (("key", "abc"), ("create", "bac"), ("mod", "cba"), ("value", "cab")):
        for order, expected in (("ascend", letters), ("descend", letters[::-1])):
            found = [meta.key.decode()[-1] for _, meta in t.client.get_prefix(t.prefix, sort_order=order, sort_target=target)]
            equal((target, order, "".join(found)), (target, order, expected))
    versions = [meta.version for _, meta in t.client.get_prefix(t.prefix, sort_order="descend", sort_target="version")]
    equal(versions, [3, 2, 2])


@check("get_prefix keys_only has no values, and all else")
def _(t):
    revision = t.client.put(t.key("a"), "1").header.revision
    [(value, meta)] = t.client.get_prefix(t.prefix, keys_only=True)
    equal((value, meta.key, meta.version, meta.mod_revision), (b"", t.key("a").encode(), 1, revision))


@check("get_range is without its end, and get_range_response counts")
def _(t):
    for name in "abc":
        t.client.put(t.key(name), name)
    equal([value for value, _ in t.client.get_range(t.key("a"), t.key("c"))], [b"a", b"b"])
    equal(t.client.get_range_response(t.key("a"), t.key("c")).count, 2)


@check("get_all is sorted, and has every key")
def _(t):
    t.client.put(t.key("a"), "1")
    keys = [meta.key for _, meta in t.client.get_all(sort_order="ascend")]
    true(t.key("a").encode() in keys and keys == sorted(keys), f"{keys}")


@check("get is linearizable at every member: each sees at once what another one acknowledged")
def _(t):
    for number, writer in enumerate(t.clients):
        writer.put(t.key("a"), str(number))
        equal([t.value("a", reader) for reader in t.clients], [str(number).encode()] * 3)


@check("get serializable is answered by every member from what it has")
def _(t):
    t.client.put(t.key("a"), "1")
    for client in t.clients:
        wait_for(lambda c=client: c.get(t.key("a"), serializable=True)[0] == b"1", "the key at every member")


@check("delete says whether there was something")
def _(t):
    t.client.put(t.key("a"), "1")
    equal((t.client.delete(t.key("a")), t.client.delete(t.key("a"))), (True, False))
    equal(t.value("a"), None)


@check("delete with prev_kv gives what it deleted")
def _(t):
    t.client.put(t.key("a"), "1")
    answer = t.client.delete(t.key("a"), prev_kv=True, return_response=True)
    equal((answer.deleted, [kv.value for kv in answer.prev_kvs]), (1, [b"1"]))


@check("delete_prefix counts, and makes one revision")
def _(t):
    for name in "abc":
        t.client.put(t.key(name), name)
    before = t.revision()
    answer = t.client.delete_prefix(t.prefix)
    equal((answer.deleted, answer.header.revision), (3, before + 1))


@check("replace is a compare and swap")
def _(t):
    t.client.put(t.key("a"), "1")
    equal((t.client.replace(t.key("a"), "1", "2"), t.client.replace(t.key("a"), "1", "3")), (True, False))
    equal(t.value("a"), b"2")


@check("put_if_not_exists writes once")
def _(t):
    equal((t.client.put_if_not_exists(t.key("a"), "1"), t.client.put_if_not_exists(t.key("a"), "2")), (True, False))
    equal(t.value("a"), b"1")
