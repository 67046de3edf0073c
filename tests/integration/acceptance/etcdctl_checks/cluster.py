"""What an operator does: endpoint, move-leader, defrag, alarm, snapshot, make-mirror."""

import os
import re
import tempfile

from etcd3 import etcdrpc

from bench import JoiningNode, wait_for
from checks import contains, equal, matches, true
from etcdctl_checks.client import check
from harness.pki import grpc_channel


# --- the cluster ---
@check("member list names every member, its URLs, and that it is started")
def _(t):
    lines = [line.split(", ") for line in t.out("member", "list").splitlines()]
    equal(sorted(line[1:] for line in lines),
          [["started", node.name, node.peer_url, t.url(node.client), "false"] for node in t.cluster.nodes])
    ids = [int(line[0], 16) for line in lines]
    equal(ids, sorted(ids))


@check("member list -w table prints a table of them")
def _(t):
    text = t.out("member", "list", "-w", "table")
    for node in t.cluster.nodes:
        contains(text, t.url(node.client))


@check("endpoint health says of every endpoint that it is healthy")
def _(t):
    result = t.ctl("endpoint", "health")
    equal((result.returncode, (result.stdout + result.stderr).count("is healthy: successfully committed proposal")), (0, 3))


@check("endpoint health --cluster finds the other members by the member list")
def _(t):
    result = t.ctl("endpoint", "health", *t.whole_cluster(), endpoints=t.cluster.nodes[0].client)
    text = result.stdout + result.stderr
    for node in t.cluster.nodes:
        contains(text, f"{t.url(node.client)} is healthy")


@check("endpoint health fails for an endpoint that nobody listens at")
def _(t):
    unused = JoiningNode(t.cluster, "unused").client
    result = t.ctl("endpoint", "health", "--command-timeout=1s", endpoints=f"{t.cluster.nodes[0].client},{unused}")
    true(result.returncode != 0, "it succeeded")
    contains(result.stdout + result.stderr, f"{unused} is unhealthy")


@check("endpoint status agrees on a leader that is one of the members; each answers for itself")
def _(t):
    statuses = [status["Status"] for status in t.json("endpoint", "status")]
    members = {status["header"]["member_id"] for status in statuses}
    leaders = {status["leader"] for status in statuses}
    equal((len(members), len(leaders), leaders <= members), (3, 1, True))
    equal(members, set(t.members()))


@check("endpoint status gives a version of three numbers, sizes, and indexes")
def _(t):
    for status in t.json("endpoint", "status"):
        status = status["Status"]
        matches(re.compile(r"\d+\.\d+\.\d+"), status["version"])
        true(status["dbSize"] > 0 and status["raftTerm"] > 0, f"{status}")
        true(status["raftIndex"] >= status["raftAppliedIndex"] > 0, f"{status}")


@check("endpoint status -w table prints every endpoint, and one leader")
def _(t):
    rows = [line.split("|") for line in t.out("endpoint", "status", "-w", "table").splitlines() if "127.0.0.1" in line]
    equal((len(rows), [row[5].strip() for row in rows].count("true")), (3, 1))


@check("endpoint hashkv is the same at every member")
def _(t):
    t.put("a", "1")

    def hashes():
        return {(answer["HashKV"]["header"]["revision"], answer["HashKV"]["compact_revision"], answer["HashKV"]["hash"])
                for answer in t.json("endpoint", "hashkv")}
    wait_for(lambda: len(hashes()) == 1, lambda: f"one revision and hash; there are {hashes()}")


@check("endpoint hashkv --rev is of that revision: it stays when more is written")
def _(t):
    revision = t.put("a", "1")
    t.bench.catch_up()

    def hashes():
        return {answer["HashKV"]["hash"] for answer in t.json("endpoint", "hashkv", f"--rev={revision}")}
    before = hashes()
    t.put("a", "2")
    t.bench.catch_up()
    equal((len(before), hashes()), (1, before))
    now = t.json("endpoint", "hashkv", endpoints=t.cluster.nodes[0].client)[0]["HashKV"]["hash"]
    true({now} != before, "the hash of more is the same")


@check("move-leader makes another member lead")
def _(t):
    leader = wait_for(t.leader, "one leader")
    target = next(member for member in t.members() if member != leader)
    equal(t.out("move-leader", f"{target:x}"), f"Leadership transferred from {leader:x} to {target:x}\n")
    wait_for(lambda: t.leader() == target, "the new leader")


@check("move-leader to a stranger is refused")
def _(t):
    t.refused("etcdserver: bad leader transferee", "move-leader", "7b")


@check("defrag finishes at every endpoint")
def _(t):
    equal(t.out("defrag").splitlines(), [f"Finished defragmenting etcd member[{node.client}]" for node in t.cluster.nodes])


@check("defrag --cluster finds the members by the member list")
def _(t):
    text = t.out("defrag", *t.whole_cluster(), endpoints=t.cluster.nodes[0].client)
    for node in t.cluster.nodes:
        contains(text, f"Finished defragmenting etcd member[{t.url(node.client)}]")


# --- alarms ---
@check("alarm list and alarm disarm print nothing where there is no alarm")
def _(t):
    equal((t.out("alarm", "list"), t.out("alarm", "disarm")), ("", ""))


def raise_alarm(t):
    """Only a server can raise an alarm, or a program that calls the RPC; etcdctl disarms."""
    member = min(t.members())
    with grpc_channel(t.cluster.nodes[0].client, t.bench.root_files()) as channel:
        etcdrpc.MaintenanceStub(channel).Alarm(
            etcdrpc.AlarmRequest(action=etcdrpc.AlarmRequest.ACTIVATE, memberID=member, alarm=etcdrpc.NOSPACE), timeout=10)
    t.stack.callback(t.ctl, "alarm", "disarm")
    return member


@check("alarm list shows an alarm that was raised, and alarm disarm takes it away", "alarms")
def _(t):
    line = f"memberID:{raise_alarm(t)} alarm:NOSPACE \n"
    equal(t.out("alarm", "list"), line)
    equal(t.out("alarm", "disarm"), line)
    equal(t.out("alarm", "list"), "")


@check("under NOSPACE puts are refused at every member; reads and deletes are not", "alarms")
def _(t):
    t.put("a", "1")
    raise_alarm(t)
    for node in t.cluster.nodes:
        wait_for(lambda n=node: "etcdserver: mvcc: database space exceeded" in t.ctl("put", t.key("a"), "2", endpoints=n.client).stderr,
                 f"{node.name} to refuse")
    equal((t.value("a"), t.out("del", t.key("a"))), ("1\n", "1\n"))
    t.out("alarm", "disarm")
    wait_for(lambda: t.ctl("put", t.key("a"), "3").returncode == 0, "a put after the alarm")


@check("a server whose quota is used up raises NOSPACE, and takes puts again once there is space and the alarm is disarmed", "quota")
def _(t):
    node = t.bench.single("--quota-backend-bytes=1000000").nodes[0].client
    for number in range(40):
        result = t.ctl("put", f"k{number}", stdin="x" * 100000, endpoints=node)
        if result.returncode != 0:
            break
    contains(result.stderr, "etcdserver: mvcc: database space exceeded")
    contains(wait_for(lambda: t.out("alarm", "list", endpoints=node), "the alarm"), "alarm:NOSPACE")
    t.out("del", "k", "--prefix", endpoints=node)
    revision = t.json("get", "k", endpoints=node)["header"]["revision"]
    t.out("compaction", "--physical", str(revision), endpoints=node)
    t.out("defrag", endpoints=node)
    t.out("alarm", "disarm", endpoints=node)
    wait_for(lambda: t.ctl("put", "k", "1", endpoints=node).returncode == 0, "a put")


# --- snapshot ---
def save_snapshot(t):
    directory = t.stack.enter_context(tempfile.TemporaryDirectory(prefix="acceptance-"))
    path = os.path.join(directory, "saved.db")
    t.bench.catch_up()
    result = t.ctl("snapshot", "save", path, endpoints=t.cluster.nodes[0].client)
    equal((result.returncode, result.stdout), (0, f"Snapshot saved at {path}\n"))
    return path


@check("snapshot save writes a file of whole blocks and a checksum", "snapshot")
def _(t):
    t.put("a", "1")
    # 512-byte blocks, and the SHA-256 behind them: etcdctl looks at no more.
    equal(os.path.getsize(save_snapshot(t)) % 512, 32)


@check("snapshot status finds the revision in what was saved", "snapshot", "snapshot status")
def _(t):
    revision = t.put("a", "1")
    status = t.json("snapshot", "status", save_snapshot(t))
    true(revision <= status["revision"] <= t.revision(), f"{status}, after {revision}")
    true(status["totalKey"] > 0 and status["totalSize"] > 0, f"{status}")


# --- make-mirror ---
@check("make-mirror copies what is below a prefix, and follows it")
def _(t):
    t.fill({"from/a": "1", "from/b": "2"})
    t.start("make-mirror", *t.tls_flags("dest-", t.bench.root_files()), f"--prefix={t.key('from/')}",
            f"--dest-prefix={t.key('to/')}", t.cluster.nodes[1].client)

    def copied():
        lines = t.out("get", t.key("to/"), "--prefix").splitlines()
        return {key[len(t.key("to/")):]: value for key, value in zip(lines[::2], lines[1::2])}
    wait_for(lambda: copied() == {"a": "1", "b": "2"}, lambda: f"the copy; there is {copied()}")
    t.fill({"from/a": "3", "from/c": "4"})
    t.out("del", t.key("from/b"))
    wait_for(lambda: copied() == {"a": "3", "c": "4"}, lambda: f"the copy to follow; there is {copied()}")


@check("make-mirror takes every key to another cluster")
def _(t):
    other = t.bench.single().nodes[0].client
    t.fill({"a": "1"})
    t.start("make-mirror", *t.tls_flags("dest-"), other)
    wait_for(lambda: t.out("get", t.key("a"), "--print-value-only", endpoints=other) == "1\n", "the key in the other cluster")


# --- etcdctl itself ---
@check("version prints etcdctl's own and the API's")
def _(t):
    matches(re.compile(r"etcdctl version: 3\.\d+\.\d+\nAPI version: 3\.\d+\n"), t.out("version"))
