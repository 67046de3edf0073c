"""put, get and del, with all their flags."""

import subprocess

from etcd3 import etcdrpc

from bench import JoiningNode, clean_environment, leader_of, wait_for
from checks import equal, true
from etcdctl_checks.client import check, decoded

# --- put ---
@check("a fresh store is at revision 1, and the first put makes it 2")
def _(t):
    equal(t.json("get", t.key("a"))["header"]["revision"], 1)
    equal(t.put("a", "1"), 2)


@check("put says OK, and get prints the key and the value")
def _(t):
    equal(t.out("put", t.key("a"), "1"), "OK\n")
    equal(t.out("get", t.key("a")), f"{t.key('a')}\n1\n")


@check("put takes its value from standard input")
def _(t):
    t.out("put", t.key("a"), stdin="line one\nline two")
    equal(t.value("a"), "line one\nline two\n")


@check("put takes a value that looks like a flag behind --")
def _(t):
    t.out("put", t.key("a"), "--", "-v")
    equal(t.value("a"), "-v\n")


@check("put keeps an empty value apart from a missing key")
def _(t):
    t.out("put", t.key("a"), "")
    equal(t.out("get", t.key("a")), f"{t.key('a')}\n\n")


@check("put keeps spaces, quotes and any UTF-8 in keys and values")
def _(t):
    name, value = "a \"b\" 'c' é 鍵", 'v "w" \\ €'
    t.out("put", t.key(name), value)
    equal(t.out("get", t.key(name)), f"{t.key(name)}\n{value}\n")


@check("put --prev-kv prints the key as it was")
def _(t):
    t.out("put", t.key("a"), "old")
    equal(t.out("put", t.key("a"), "new", "--prev-kv"), f"OK\n{t.key('a')}\nold\n")


@check("put --prev-kv of a new key prints OK only")
def _(t):
    equal(t.out("put", t.key("a"), "new", "--prev-kv"), "OK\n")


@check("put --ignore-value keeps the value and raises version and revision")
def _(t):
    first = t.put("a", "kept")
    t.out("put", t.key("a"), "--ignore-value")
    kv = t.kv("a")
    equal((decoded(kv["value"]), kv["version"], kv["create_revision"], kv["mod_revision"]), ("kept", 2, first, first + 1))


@check("put --ignore-value of a missing key is refused, and writes nothing")
def _(t):
    t.refused("etcdserver: key not found", "put", t.key("a"), "--ignore-value")
    equal(t.names(t.prefix, "--prefix"), [])


@check("put with a lease that does not exist is refused, and writes nothing")
def _(t):
    before = t.revision()
    t.refused("etcdserver: requested lease not found", "put", t.key("a"), "1", "--lease=7b")
    equal((t.names(t.prefix, "--prefix"), t.revision()), ([], before))


@check("put of the empty key is refused")
def _(t):
    t.refused("etcdserver: key is not provided", "put", "", "1")


@check("a value of 1 MiB comes back as it was")
def _(t):
    value = "0123456789abcdef" * 65536
    t.out("put", t.key("a"), stdin=value)
    true(t.value("a") == value + "\n", "another value")


@check("a value above 1.5 MiB is refused as too large")
def _(t):
    t.refused("etcdserver: request is too large", "put", t.key("a"), stdin="x" * (1600 * 1024))


@check("a deleted key starts again: version 1, and a create revision of its own")
def _(t):
    t.put("a", "1")
    t.put("a", "2")
    t.out("del", t.key("a"))
    again = t.put("a", "3")
    kv = t.kv("a")
    equal((kv["version"], kv["create_revision"], kv["mod_revision"]), (1, again, again))


# --- get ---
@check("get of a missing key prints nothing and succeeds")
def _(t):
    equal(t.out("get", t.key("none")), "")


@check("get --prefix lists in key order, --limit takes the first of it")
def _(t):
    t.fill({"b": "", "a": "", "c": ""})
    equal(t.names(t.prefix, "--prefix"), ["a", "b", "c"])
    equal(t.names(t.prefix, "--prefix", "--limit=2"), ["a", "b"])


@check("get of a range is without its end")
def _(t):
    t.fill({"a": "", "b": "", "c": ""})
    equal(t.names(t.key("a"), t.key("c")), ["a", "b"])


@check("get of a range whose end is before its begin finds nothing, without an error")
def _(t):
    t.fill({"a": "", "b": ""})
    equal(t.out("get", t.key("b"), t.key("a")), "")
    equal(t.json("get", t.key("b"), t.key("a")).get("count", 0), 0)


@check("get --from-key goes on to the last key of all")
def _(t):
    t.fill({"a": "1"})
    t.out("put", "~last", "2")
    t.stack.callback(t.ctl, "del", "~last")
    keys = t.out("get", t.key("a"), "--from-key", "--keys-only").split()
    equal((keys[0], keys[-1]), (t.key("a"), "~last"))


@check("get '' --prefix lists every key")
def _(t):
    t.fill({"a": "1"})
    keys = [key for key in t.out("get", "", "--prefix", "--keys-only").splitlines() if key]
    equal(len(keys), t.json("get", "", "--prefix", "--limit=1")["count"])
    true(t.key("a") in keys and keys == sorted(keys), f"{keys}")


@check("get sorts by key, create, modify, version and value, up and down, and takes the limit of that order")
def _(t):
    # Each field orders the four keys in another way, and none in the reverse of another's.
    for name, value in (("c", "-"), ("a", "-"), ("d", "2"), ("b", "-"), ("c", "-"), ("c", "-"), ("a", "-"), ("c", "3"), ("a", "4"),
                        ("b", "1")):
        t.out("put", t.key(name), value)
    for target, letters in (("KEY", "abcd"), ("CREATE", "cadb"), ("VERSION", "dbac"), ("MODIFY", "dcab"), ("VALUE", "bdca")):
        for order, expected in (("ASCEND", letters), ("DESCEND", letters[::-1])):
            sort = ("--prefix", f"--sort-by={target}", f"--order={order}")
            equal((target, order, t.names(t.prefix, *sort)), (target, order, list(expected)))
            for limit in (1, 2):
                equal((target, order, t.names(t.prefix, *sort, f"--limit={limit}")), (target, order, list(expected[:limit])))


@check("get --rev shows the old value, in an answer of the current revision")
def _(t):
    first = t.put("a", "old")
    last = t.put("a", "new")
    answer = t.json("get", t.key("a"), f"--rev={first}")
    equal((decoded(answer["kvs"][0]["value"]), answer["header"]["revision"]), ("old", last))


@check("get --rev shows a key that was deleted since, and none that was created since")
def _(t):
    first = t.put("a", "1")
    t.out("del", t.key("a"))
    t.put("b", "2")
    equal(t.names(t.prefix, "--prefix", f"--rev={first}"), ["a"])


@check("get --rev of a future revision is refused")
def _(t):
    t.refused("etcdserver: mvcc: required revision is a future revision", "get", t.key("a"), "--rev=1000000")


@check("get -w json counts all, and says whether there is more than the limit")
def _(t):
    t.fill({"a": "", "b": "", "c": ""})
    answer = t.json("get", t.prefix, "--prefix", "--limit=2")
    equal((answer["count"], answer["more"], len(answer["kvs"])), (3, True, 2))
    answer = t.json("get", t.prefix, "--prefix", "--limit=3")
    equal((answer["count"], answer.get("more", False), len(answer["kvs"])), (3, False, 3))


@check("get -w fields prints every field of header and key")
def _(t):
    revision = t.put("a", "1")
    fields = dict(line.split(" : ") for line in t.out("get", t.key("a"), "-w", "fields").strip().splitlines())
    equal({name: fields[f'"{name}"'] for name in ("Revision", "Key", "CreateRevision", "ModRevision", "Version", "Value", "Lease",
                                                  "More", "Count")},
          {"Revision": str(revision), "Key": f'"{t.key("a")}"', "CreateRevision": str(revision), "ModRevision": str(revision),
           "Version": "1", "Value": '"1"', "Lease": "0", "More": "false", "Count": "1"})
    true(int(fields['"ClusterID"']) and int(fields['"MemberID"']) and int(fields['"RaftTerm"']), f"{fields}")


@check("get -w protobuf prints the answer as it was on the wire")
def _(t):
    t.put("a", "1")
    result = subprocess.run(t.command("get", t.key("a"), "-w", "protobuf"), env=clean_environment(), capture_output=True, timeout=20,
                            check=True)
    answer = etcdrpc.RangeResponse.FromString(result.stdout)
    equal((answer.count, answer.kvs[0].key, answer.kvs[0].value), (1, t.key("a").encode(), b"1"))


@check("get --hex prints bytes in hexadecimal")
def _(t):
    t.put("a", "1")
    equal(t.out("get", t.key("a"), "--hex").splitlines()[1], r"\x31")


@check("get is linearizable at every member: each sees at once what another one acknowledged")
def _(t):
    nodes = t.cluster.nodes
    for number, writer in enumerate(nodes):
        t.out("put", t.key("a"), str(number), endpoints=writer.client)
        for reader in nodes:
            equal(t.out("get", t.key("a"), "--print-value-only", endpoints=reader.client), f"{number}\n")


@check("get --consistency=s is answered by every member from what it has")
def _(t):
    t.put("a", "1")
    for node in t.cluster.nodes:
        wait_for(lambda n=node: t.out("get", t.key("a"), "--consistency=s", "--print-value-only", endpoints=n.client) == "1\n",
                 f"{node.name} to have the key")


@check("a leader without a majority serves get --consistency=s, and not --consistency=l")
def _(t):
    cluster = t.stack.enter_context(t.bench.new_cluster())
    leader = leader_of(cluster)
    there = {"endpoints": leader.client, "user": ""}
    t.out("put", "a", "1", **there)
    equal(t.out("get", "a", "--consistency=l", **there), "a\n1\n")
    for node in cluster.nodes:
        if node is not leader:
            node.kill()
    equal(t.out("get", "a", "--consistency=s", **there), "a\n1\n")
    t.refused("Error: ", "get", "a", "--consistency=l", "--command-timeout=2s", **there)


@check("an endpoint that nobody listens at does not matter beside one that answers")
def _(t):
    unused = JoiningNode(t.cluster, "unused").client
    both = f"{unused},{t.cluster.nodes[0].client}"
    equal(t.out("put", t.key("a"), "1", endpoints=both), "OK\n")
    equal(t.out("get", t.key("a"), "--print-value-only", endpoints=both), "1\n")


# --- del ---
@check("del says how many keys it deleted")
def _(t):
    t.fill({"a": "1"})
    equal(t.out("del", t.key("a")), "1\n")
    equal(t.out("get", t.key("a")), "")


@check("del of nothing says 0, and makes no revision")
def _(t):
    before = t.revision()
    equal(t.out("del", t.key("a")), "0\n")
    equal(t.revision(), before)


@check("del --prefix --prev-kv prints what it deleted, in key order and one revision")
def _(t):
    t.fill({"b": "2", "a": "1"})
    before = t.revision()
    equal(t.out("del", t.prefix, "--prefix", "--prev-kv"), f"2\n{t.key('a')}\n1\n{t.key('b')}\n2\n")
    equal(t.revision(), before + 1)


@check("del of a range is without its end")
def _(t):
    t.fill({"a": "", "b": "", "c": ""})
    equal(t.out("del", t.key("a"), t.key("c")), "2\n")
    equal(t.names(t.prefix, "--prefix"), ["c"])


@check("del of a range whose end is before its begin deletes nothing")
def _(t):
    t.fill({"a": "", "b": "", "c": ""})
    equal(t.out("del", t.key("c"), t.key("a")), "0\n")
    equal(t.names(t.prefix, "--prefix"), ["a", "b", "c"])


@check("del --from-key goes on to the last key of all")
def _(t):
    for name in ("~a", "~b", "~c"):
        t.out("put", name, "1")
    equal(t.out("del", "~b", "--from-key"), "2\n")
    equal(t.out("del", "~a", "--from-key"), "1\n")
