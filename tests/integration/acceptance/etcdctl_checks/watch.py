"""watch with its flags and its interactive mode, and compaction."""

import base64
import json

from bench import wait_for
from checks import equal
from etcdctl_checks.client import check, decoded

# --- watch ---
@check("watch --rev --prefix shows the history from that revision on, then what follows")
def _(t):
    first = t.put("a", "1")
    t.put("b", "2")
    t.out("del", t.key("a"))
    watch = t.start("watch", t.prefix, "--prefix", f"--rev={first}")
    history = ["PUT", t.key("a"), "1", "PUT", t.key("b"), "2", "DELETE", t.key("a"), ""]
    equal(watch.wait_for_lines(9), history)
    t.put("c", "3")
    equal(watch.wait_for_lines(12), history + ["PUT", t.key("c"), "3"])


@check("watch without --rev shows what is put from now on")
def _(t):
    # At one member: "from now on" is said of what the member has by then that is asked for the watch.
    node = t.cluster.nodes[0].client
    t.out("put", t.key("a"), "before", endpoints=node)
    watch = t.start("watch", t.key("a"), endpoints=node)

    def seen():
        t.out("put", t.key("a"), "after", endpoints=node)
        return watch.lines
    wait_for(seen, "the watch to see a put")
    equal(watch.wait_for_lines(3)[:3], ["PUT", t.key("a"), "after"])


@check("watch of a key sees no other, and watch of a range only what is in it")
def _(t):
    first = t.put("a", "1")
    t.put("aa", "2")
    t.put("b", "3")
    t.put("a", "4")
    equal(t.start("watch", t.key("a"), f"--rev={first}").wait_for_lines(6), ["PUT", t.key("a"), "1", "PUT", t.key("a"), "4"])
    equal(t.start("watch", t.key("aa"), t.key("c"), f"--rev={first}").wait_for_lines(6),
          ["PUT", t.key("aa"), "2", "PUT", t.key("b"), "3"])


@check("watch --prev-kv shows what was there before")
def _(t):
    first = t.put("a", "1")
    t.put("a", "2")
    t.out("del", t.key("a"))
    watch = t.start("watch", t.key("a"), "--prev-kv", f"--rev={first}")
    a = t.key("a")
    equal(watch.wait_for_lines(13), ["PUT", a, "1", "PUT", a, "1", a, "2", "DELETE", a, "2", a, ""])


@check("watch shows the writes of a transaction in their order, and in one answer")
def _(t):
    t.put("c", "0")
    t.out("txn", stdin=f"\nput {t.key('b')} 1\nput {t.key('a')} 2\ndel {t.key('c')}\n\n\n")
    revision = t.revision()
    watch = t.start("watch", t.prefix, "--prefix", f"--rev={revision}", "-w", "json")
    events = json.loads(watch.wait_for_lines(1)[0])["Events"]
    equal([(event.get("type", 0), decoded(event["kv"]["key"]), event["kv"]["mod_revision"]) for event in events],
          [(0, t.key("b"), revision), (0, t.key("a"), revision), (1, t.key("c"), revision)])


@check("watch shows of a deleted key its name and the revision of the deletion, and nothing else")
def _(t):
    t.put("a", "1")
    t.out("del", t.key("a"))
    revision = t.revision()
    watch = t.start("watch", t.key("a"), f"--rev={revision}", "-w", "json")
    event = json.loads(watch.wait_for_lines(1)[0])["Events"][0]
    equal(event, {"type": 1, "kv": {"key": base64.b64encode(t.key("a").encode()).decode(), "mod_revision": revision}})


@check("watch from a future revision shows nothing before it")
def _(t):
    now = t.revision()
    watch = t.start("watch", t.key("a"), f"--rev={now + 3}")
    for value in ("1", "2", "3", "4"):
        t.put("a", value)
    equal(watch.wait_for_lines(6), ["PUT", t.key("a"), "3", "PUT", t.key("a"), "4"])


@check("watch runs a command for each event, with the event in its environment")
def _(t):
    first = t.put("a", "1")
    t.out("del", t.key("a"))
    # 3.4 hands all events of one answer the revision of its header.
    watch = t.start("watch", t.key("a"), f"--rev={first}", "--", "sh", "-c",
                    'echo "$ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY $ETCD_WATCH_VALUE" "${ETCD_WATCH_REVISION:+at a revision}"')
    lines = watch.wait_for(lambda lines: len([line for line in lines if line.endswith("at a revision")]) == 2, "two commands")
    equal([line for line in lines if line.endswith("at a revision")],
          [f'"PUT" "{t.key("a")}" "1" at a revision', f'"DELETE" "{t.key("a")}" "" at a revision'])


@check("watch -i takes several watches, and answers each")
def _(t):
    first = t.put("a", "1")
    t.put("b", "2")
    watch = t.start("watch", "-i", stdin=f"watch {t.key('a')} --rev={first}\n")
    equal(watch.wait_for_lines(3), ["PUT", t.key("a"), "1"])
    watch.write(f"watch {t.key('b')} --rev={first}\n")
    equal(watch.wait_for_lines(6)[3:], ["PUT", t.key("b"), "2"])
    t.put("a", "3")
    equal(watch.wait_for_lines(9)[6:], ["PUT", t.key("a"), "3"])


@check("watch -i answers a request for progress with the current revision")
def _(t):
    revision = t.put("a", "1")
    watch = t.start("watch", "-i", stdin=f"watch {t.key('a')} --rev={revision}\n")
    watch.wait_for_lines(3)
    # A watch that is only just catching up is not told; the client has to ask again.

    def told():
        watch.write("progress\n")
        return [line for line in watch.lines if line.startswith("progress notify:")]
    wait_for(told, "the answer to a progress request")
    equal(told()[0], f"progress notify: {t.revision()}")


@check("watch at one member sees what was written through another")
def _(t):
    first, last = t.cluster.nodes[0], t.cluster.nodes[-1]
    revision = t.put("a", "1")
    watch = t.start("watch", t.key("a"), f"--rev={revision}", endpoints=last.client)
    watch.wait_for_lines(3)
    t.out("put", t.key("a"), "2", endpoints=first.client)
    equal(watch.wait_for_lines(6)[3:], ["PUT", t.key("a"), "2"])


@check("watch from before the compaction is cancelled, and says why")
def _(t):
    first = t.put("a", "1")
    t.out("compaction", str(t.put("a", "2")))
    t.bench.catch_up()
    t.refused("watch was canceled (etcdserver: mvcc: required revision has been compacted)", "watch", t.key("a"), f"--rev={first}")


@check("watch from the compacted revision itself shows it")
def _(t):
    t.put("a", "1")
    last = t.put("a", "2")
    t.out("compaction", str(last))
    equal(t.start("watch", t.key("a"), f"--rev={last}").wait_for_lines(3), ["PUT", t.key("a"), "2"])


# --- compaction ---
@check("compaction says the revision, and reads below it are refused")
def _(t):
    first = t.put("a", "1")
    last = t.put("a", "2")
    equal(t.out("compaction", str(last)), f"compacted revision {last}\n")
    t.refused("etcdserver: mvcc: required revision has been compacted", "get", t.key("a"), f"--rev={first}")


@check("compaction leaves the compacted revision readable")
def _(t):
    t.put("a", "1")
    last = t.put("a", "2")
    t.out("compaction", str(last))
    t.put("a", "3")
    equal(t.out("get", t.key("a"), f"--rev={last}", "--print-value-only"), "2\n")


@check("compaction is refused twice at the same revision, and at a future one")
def _(t):
    last = t.put("a", "1")
    t.out("compaction", str(last))
    t.refused("etcdserver: mvcc: required revision has been compacted", "compaction", str(last))
    t.refused("etcdserver: mvcc: required revision is a future revision", "compaction", "1000000")


@check("compaction --physical says the revision")
def _(t):
    last = t.put("a", "1")
    equal(t.out("compaction", "--physical", str(last)), f"compacted revision {last}\n")
