"""Watches and compaction."""

import hashlib
import queue

import etcd3

from checks import equal, true
from python_checks.client import Code, EVENT_SECONDS, check, next_events, refusal

# --- watches ---
@check("a watch sees puts and deletes that come after it was created, wherever they are made")
def _(t):
    t.client.put(t.key("a"), "before")
    responses = t.watch()
    t.clients[1].put(t.key("a"), "1")
    t.clients[2].put(t.key("b"), "2")
    t.clients[0].delete(t.key("a"))
    a, b = t.key("a").encode(), t.key("b").encode()
    equal(next_events(responses, 3), [("PutEvent", a, b"1"), ("PutEvent", b, b"2"), ("DeleteEvent", a, b"")])


@check("a watch from a revision sees the history, then what follows")
def _(t):
    first = t.client.put(t.key("a"), "1").header.revision
    t.client.put(t.key("a"), "2")
    responses = t.watch(start_revision=first)
    t.client.put(t.key("a"), "3")
    equal([value for _, _, value in next_events(responses, 3)], [b"1", b"2", b"3"])


@check("a watch from a revision that another member acknowledged sees each revision from there on")
def _(t):
    first = t.clients[0].put(t.key("a"), "1").header.revision
    events, cancel = t.clients[1].watch_prefix(t.prefix, start_revision=first)
    t.stack.callback(cancel)
    t.clients[2].put(t.key("b"), "2")
    t.clients[0].delete(t.key("a"))
    a, b = t.key("a").encode(), t.key("b").encode()
    equal([(type(event).__name__, event.key, event.mod_revision) for _, event in zip(range(3), events)],
          [("PutEvent", a, first), ("PutEvent", b, first + 1), ("DeleteEvent", a, first + 2)])


@check("watches of several keys on one stream do not get each other's events")
def _(t):
    one, other = t.watch("one/"), t.watch("other/")
    t.client.put(t.key("one/a"), "1")
    t.client.put(t.key("other/a"), "2")
    t.client.put(t.key("one/b"), "3")
    equal([value for _, _, value in next_events(one, 2)], [b"1", b"3"])
    equal([value for _, _, value in next_events(other, 1)], [b"2"])
    true(one.empty() and other.empty(), "there is more")


@check("a watch gets the writes of a transaction in one response, in their order")
def _(t):
    tx = t.client.transactions
    responses = t.watch()
    t.client.transaction([], [tx.put(t.key("b"), "1"), tx.put(t.key("a"), "2")], [])
    response = responses.get(timeout=EVENT_SECONDS)
    equal([event.value for event in response.events], [b"1", b"2"])
    equal({event.mod_revision for event in response.events}, {response.header.revision})


@check("a watch with prev_kv sees what was there before, and nothing before a new key")
def _(t):
    responses = t.watch(prev_kv=True)
    t.client.put(t.key("a"), "1")
    t.client.put(t.key("a"), "2")
    t.client.delete(t.key("a"))
    events = []
    while len(events) < 3:
        events.extend(responses.get(timeout=EVENT_SECONDS).events)
    equal([event.prev_value for event in events], [b"", b"1", b"2"])


@check("a delete event has the key and the revision of the deletion, and nothing else")
def _(t):
    t.client.put(t.key("a"), "1")
    responses = t.watch()
    t.client.delete(t.key("a"))
    [event] = responses.get(timeout=EVENT_SECONDS).events
    equal((event.key, event.mod_revision, event.create_revision, event.version, event.value),
          (t.key("a").encode(), t.revision(), 0, 0, b""))


@check("a cancelled watch gets nothing more, and others on its stream go on")
def _(t):
    responses = queue.Queue()
    watch = t.client.add_watch_callback(t.key("a"), responses.put)
    other = t.watch()
    t.client.cancel_watch(watch)
    t.client.put(t.key("a"), "1")
    equal(len(next_events(other, 1)), 1)
    true(responses.empty(), "it got one")


@check("a hundred watches of one key see one put")
def _(t):
    watches = [t.watch("a") for _ in range(100)]
    t.client.put(t.key("a"), "1")
    equal({tuple(next_events(watch, 1)) for watch in watches}, {(("PutEvent", t.key("a").encode(), b"1"),)})


@check("watch_once gives the first event, and gives up in time when there is none")
def _(t):
    revision = t.client.put(t.key("a"), "1").header.revision
    equal(t.client.watch_once(t.key("a"), timeout=EVENT_SECONDS, start_revision=revision).value, b"1")
    try:
        t.client.watch_once(t.key("none"), timeout=0.2)
    except etcd3.exceptions.WatchTimedOut:
        return
    raise AssertionError("there was an event")


@check("the iterator of a watch ends when it is cancelled")
def _(t):
    revision = t.client.put(t.key("a"), "1").header.revision
    events, cancel = t.client.watch_prefix(t.prefix, start_revision=revision)
    equal(next(events).value, b"1")
    cancel()
    equal(list(events), [])


@check("a watch from before the compaction says which revision is compacted")
def _(t):
    first = t.client.put(t.key("a"), "1").header.revision
    last = t.client.put(t.key("a"), "2").header.revision
    t.client.compact(last)
    events, cancel = t.client.watch(t.key("a"), start_revision=first)
    t.stack.callback(cancel)
    try:
        event = next(events)
    except etcd3.exceptions.RevisionCompactedError as error:
        equal(error.compacted_revision, last)
        return
    raise AssertionError(f"it got {event}")


@check("an event of a large transaction is larger than a request, and comes all the same")
def _(t):
    tx = t.client.transactions
    responses = t.watch(prev_kv=True)
    values = [hashlib.shake_128(bytes([number])).digest(10000) for number in range(100)]
    for _ in range(2):
        t.client.transaction([], [tx.put(t.key(f"{number:02}"), value) for number, value in enumerate(values)], [])
    for _ in range(2):
        equal([event.value for event in responses.get(timeout=EVENT_SECONDS).events] == values, True)


# --- compaction ---
@check("compact is refused twice at one revision, and at a future one")
def _(t):
    last = t.client.put(t.key("a"), "1").header.revision
    t.client.compact(last)
    equal(refusal(t.client.compact, last), (Code.OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted"))
    equal(refusal(t.client.compact, last + 1000000), (Code.OUT_OF_RANGE, "etcdserver: mvcc: required revision is a future revision"))


@check("a physical compaction leaves what is current")
def _(t):
    t.client.put(t.key("a"), "1")
    t.client.compact(t.client.put(t.key("a"), "2").header.revision, physical=True)
    equal(t.value("a"), b"2")
