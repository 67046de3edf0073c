"""The rows of operations.py. Each draws a new input, prepares the store for it, and returns the call to time."""

import dataclasses
import functools
import json
import pathlib
import random
import signal
import time
from collections.abc import Callable, Iterator

from operation_callers import CLIENT_METHODS, SECONDS, Call, Fields, Rpc, Server, free_ports

ALL = {"key": b"/data/", "range_end": b"/data0"}
MANY = 1000
SMALL_LEASE, LARGE_LEASE = 1, 2
LARGE_VALUES = 30
PAST_HOLDERS = 200_000


@dataclasses.dataclass
class Row:
    interface: str
    name: str
    prepare: Callable[["Inputs"], Call]
    by_cpu: bool = False  # A sync, bcrypt or the client sets its time, so it counts by the members' CPU.
    most_calls: int = 100
    reads_store: bool = False  # Its time may grow with the number of keys.


class Inputs:
    """Both servers get the same ones, from equal seeds."""

    def __init__(self, server: Server, seed: int, keys: int) -> None:
        self.server, self.rng, self.keys = server, random.Random(seed), keys
        self.first_revision = server.put_all((self.key(i), self.value()) for i in range(keys))
        for _ in range(keys * self.rng.randint(1, 3) // 100):
            self.overwrite()
        for i in range(self.rng.randint(LARGE_VALUES // 2, LARGE_VALUES)):
            self.rpc.Put(key=b"/large/%d" % i, value=self.value(1 << 20))
        for lease in range(1, MANY + 1):
            self.rpc.LeaseGrant(ID=lease, TTL=9000)
        server.put_all(((b"/leased/" + self.name().encode(), b"") for _ in range(MANY)), LARGE_LEASE)
        self.rpc.Campaign(name=b"/elected", lease=3)

    @property
    def rpc(self) -> Rpc:
        return self.server.rpc

    def key(self, number: int | None = None) -> bytes:
        return b"/data/%02d/%07d" % divmod(self.rng.randrange(self.keys) if number is None else number, self.keys // 10)

    def value(self, size: int = 256) -> bytes:
        """LZ4 halves it."""
        return self.rng.randbytes(self.rng.randint(size * 3 // 8, size * 5 // 8)) * 2

    def name(self) -> str:
        return f"{self.rng.getrandbits(64):x}"

    def span(self) -> Fields:
        first = self.rng.randrange(self.keys - MANY)
        return {"key": self.key(first), "range_end": self.key(first + MANY)}

    def fresh(self, count: int, lease: int = 0) -> Fields:
        """The range of new keys."""
        prefix = f"/fresh/{self.name()}".encode()
        self.server.put_all(((b"%s/%d" % (prefix, i), self.value()) for i in range(count)), lease)
        return {"key": prefix + b"/", "range_end": prefix + b"0"}

    def lease(self, keys: int = 0) -> int:
        lease = int(self.rpc.LeaseGrant(TTL=9000).ID)
        if keys:
            self.fresh(keys, lease)
        return lease

    def revision(self) -> int:
        return int(self.rpc.Put(key=self.key(), value=self.value()).header.revision)

    def overwrite(self) -> int:
        """Changes 100 keys, and returns the revision."""
        return self.server.put_all((self.key(number), self.value()) for number in self.rng.sample(range(self.keys), 100))

    def records(self, count: int) -> bytes:
        """New keys, for `import`."""
        prefix = f"/fresh/{self.name()}"
        return "".join(json.dumps({"key": f"{prefix}/{i}", "value": self.value(128).hex()}) + "\n" for i in range(count)).encode()

    def learner(self) -> Fields:
        """The request for a new one. etcd allows only one at a time."""
        time.sleep(max(0, self.server.connected_at + 6 - time.monotonic()))  # etcd wants 5 s of contact with its peers.
        for member in self.rpc.MemberList(linearizable=True).members:
            if member.isLearner:
                self.rpc.MemberRemove(ID=member.ID)
        return {"peerURLs": [f"{self.server.node.scheme}://127.0.0.1:{free_ports(1)[0]}"], "isLearner": True}

    def user(self, role: str = "") -> str:
        self.rpc.UserAdd(name=(name := self.name()), password="p")
        if role:
            self.rpc.UserGrantRole(user=name, role=role)
        return name

    def role(self) -> str:
        self.rpc.RoleAdd(name=(name := self.name()))
        self.rpc.RoleGrantPermission(name=name, perm={"key": b"k"})
        return name

    def leader(self) -> object:
        return self.rpc.Campaign(name=self.name().encode(), lease=4).leader

    def path(self) -> pathlib.Path:
        return pathlib.Path(self.server.cluster.directory, self.name())

    @functools.cached_property
    def worn_lock(self) -> bytes:
        """The name of a lock whose past holders are all in the history."""
        # In parts, since a busy host cannot delete them all within the server's request timeout.
        holders = sorted(b"/worn/%x" % self.rng.getrandbits(63) for _ in range(PAST_HOLDERS))
        for first in range(0, PAST_HOLDERS, MANY):
            self.server.put_all((key, b"") for key in holders[first:first + MANY])
            self.rpc.DeleteRange(key=holders[first], range_end=b"/worn0")
        return b"/worn"

    def free(self, lock: bytes) -> bytes:
        self.rpc.DeleteRange(key=lock + b"/4")
        return lock

    @functools.cached_property
    def backup(self) -> pathlib.Path:
        self.server.command("snapshot", "save", path := self.path())()
        return path


def rpc(name: str, path: str, fields: Callable[[Inputs], Fields] = lambda _: {}, *, responses: int = -1, by_cpu: bool = True,
        most_calls: int = 100) -> Iterator[Row]:
    """`name` is the method, and after a comma its input. `responses` is for streams."""
    method = name.split(",")[0]

    def prepare(caller: Callable[[Server, str, str, Fields, int], Call], inputs: Inputs) -> Call:
        return caller(inputs.server, method, path, fields(inputs), responses)

    for interface, caller in (("gRPC", Server.grpc), ("JSON", Server.json), ("C++", Server.client)):
        if interface != "C++" or method in CLIENT_METHODS:
            yield Row(interface, name, functools.partial(prepare, caller), by_cpu, most_calls)


def cli(name: str, arguments: Callable[[Inputs], list[object]] = lambda _: [], *,
        stdin: Callable[[Inputs], bytes] = lambda _: b"", floor: str = "", by_cairnctl: bool = False,
        most_calls: int = 3) -> Iterator[Row]:
    """Where etcdctl lacks the command, it runs `floor`, which reads the same bytes once, or cairnctl calls etcd too."""
    def prepare(inputs: Inputs) -> Call:
        words = [*name.split(",")[0].split(), *(each.decode() if isinstance(each, bytes) else each for each in arguments(inputs))]
        return inputs.server.command(*(floor.split() if floor and inputs.server.is_etcd else words), stdin=stdin(inputs),
                                     by_cairnctl=by_cairnctl)

    yield Row("CLI", name + (" (floor)" if floor else " (cairnctl)" if by_cairnctl else ""), prepare, most_calls=most_calls)


def start(inputs: Inputs) -> Call:
    """Stops the caller's member. The call starts it, and waits until it serves a linearizable read."""
    server, node = inputs.server, inputs.server.node
    inputs.rpc.channel.close()
    node.signal(signal.SIGTERM)
    node.wait()

    def call() -> None:
        node.start()
        deadline = time.monotonic() + SECONDS
        while not server.cluster.healthy(node):
            assert time.monotonic() < deadline, f"{node.name} does not serve"
            time.sleep(0.005)
        server.connect()
    return call


def restart(inputs: Inputs) -> Call:
    start(inputs)()
    return inputs.server.grpc("Range", "", {**ALL, "limit": 500}, -1)


def whole_store() -> Iterator[Row]:
    """These come first, while the store has the size that was asked for."""
    read_all = "get /data/ --prefix"
    yield from rpc("HashKV", "maintenance/hashkv", by_cpu=False)
    yield from rpc("Hash", "maintenance/hash", by_cpu=False)
    yield from rpc("Snapshot", "maintenance/snapshot", responses=0, by_cpu=False)
    yield from rpc("Range, all keys", "kv/range", lambda _: ALL, by_cpu=False)
    yield from rpc("Range, all names", "kv/range", lambda _: {**ALL, "keys_only": True}, by_cpu=False)
    yield from rpc("Range, count", "kv/range", lambda _: {**ALL, "count_only": True}, by_cpu=False)
    yield from rpc("Range, sorted", "kv/range", lambda _: {**ALL, "limit": 10, "sort_order": "DESCEND", "sort_target": "MOD"},
                   by_cpu=False)
    yield from rpc("Watch, from history", "watch", lambda i: {"create_request": {**i.span(), "start_revision": i.first_revision}},
                   responses=2, by_cpu=False)
    yield from cli("get, all keys", lambda _: ["/data/", "--prefix"])
    yield from cli("endpoint hashkv")
    yield from cli("snapshot save", lambda i: [i.path()])
    yield from cli("snapshot status", lambda i: [i.backup])
    yield from cli("snapshot restore", lambda i: [i.backup, "--data-dir", i.path()])
    yield from cli("export", lambda _: ["/data/"], floor=read_all)
    yield from cli("ls", lambda _: ["/data/"], floor=read_all + " --keys-only")
    yield from cli("du", floor=read_all)
    yield from cli("diff", lambda i: ["/data/", "--prefix", "--from", i.first_revision], floor=read_all)
    yield from cli("check", floor="endpoint hashkv")
    yield from cli("undo", lambda i: ["/data/", "--prefix", "--yes", "--to", i.overwrite() - 1], floor=read_all, most_calls=1)
    yield Row("", "Start of a member", start, most_calls=1)
    yield Row("gRPC", "Range, first page after a restart", restart, most_calls=1)
    yield from rpc("Defragment", "maintenance/defragment", by_cpu=False, most_calls=1)
    yield from cli("defrag")


def reads() -> Iterator[Row]:
    yield from rpc("Range, one key", "kv/range", lambda i: {"key": i.key()})
    yield from rpc("Range, serializable", "kv/range", lambda i: {"key": i.key(), "serializable": True})
    yield from rpc("Range, 1 MB", "kv/range", lambda i: {"key": b"/large/%d" % i.rng.randrange(LARGE_VALUES // 2)}, most_calls=10)
    yield from rpc("Range, 1,000 keys", "kv/range", Inputs.span, by_cpu=False)
    yield from rpc("Txn, 100 reads", "kv/txn", lambda i: {"success": [{"request_range": {"key": i.key()}} for _ in range(100)]})
    yield from rpc("Watch, creation", "watch", lambda i: {"create_request": {"key": i.key()}}, responses=1)
    yield from rpc("LeaseKeepAlive", "lease/keepalive", lambda _: {"ID": SMALL_LEASE}, responses=1)
    yield from rpc("LeaseTimeToLive", "lease/timetolive", lambda _: {"ID": SMALL_LEASE})
    yield from rpc("LeaseTimeToLive, 1,000 keys", "lease/timetolive", lambda _: {"ID": LARGE_LEASE, "keys": True})
    yield from rpc("LeaseLeases, 1,000 leases", "lease/leases")
    yield from rpc("Leader", "election/leader", lambda _: {"name": b"/elected"})
    yield from rpc("Observe", "election/observe", lambda _: {"name": b"/elected"}, responses=1)
    yield from rpc("MemberList", "cluster/member/list", lambda _: {"linearizable": True})
    yield from rpc("Status", "maintenance/status")
    yield from rpc("Alarm", "maintenance/alarm")
    yield from rpc("AuthStatus", "auth/status")
    for path in ("/health", "/metrics", "/version"):
        yield Row("HTTP", path, functools.partial(lambda path, i: lambda: i.server.request("GET", path), path), by_cpu=True)
    yield from cli("get, one key", lambda i: [i.key()])
    yield from cli("history", lambda i: [i.key()], floor="get /data/00/0000000")
    yield from cli("lease timetolive", lambda _: [LARGE_LEASE, "--keys"])
    yield from cli("lease keep-alive", lambda _: [SMALL_LEASE, "--once"])
    for command in ("top --once", "slow-requests", "quota list"):
        yield from cli(command, floor="endpoint status --cluster")
    for command in ("lease list", "member list", "endpoint health", "endpoint status", "alarm list", "auth status", "version"):
        yield from cli(command)


def writes() -> Iterator[Row]:
    def put(inputs: Inputs, size: int = 256) -> Fields:
        return {"key": inputs.key(), "value": inputs.value(size)}

    def swap(inputs: Inputs) -> Fields:
        write = put(inputs)
        return {"compare": [{"key": write["key"], "result": "GREATER", "version": 0}], "success": [{"request_put": write}]}

    yield from rpc("Put", "kv/put", put)
    yield from rpc("Txn, compare and put", "kv/txn", swap)
    yield from rpc("Txn, 100 puts", "kv/txn", lambda i: {"success": [
        {"request_put": {"key": i.key(number), "value": i.value()}} for number in i.rng.sample(range(i.keys), 100)]})
    yield from rpc("DeleteRange, one key", "kv/deleterange", lambda i: i.fresh(1))
    yield from rpc("DeleteRange, 1,000 keys", "kv/deleterange", lambda i: i.fresh(MANY), most_calls=3)
    yield from rpc("LeaseGrant", "lease/grant", lambda _: {"TTL": 9000})
    yield from rpc("LeaseRevoke", "lease/revoke", lambda i: {"ID": i.lease()})
    yield from rpc("LeaseRevoke, 1,000 keys", "lease/revoke", lambda i: {"ID": i.lease(MANY)}, most_calls=3)
    yield from rpc("Lock", "lock/lock", lambda i: {"name": i.name().encode(), "lease": 4})
    yield from rpc("Lock, 200,000 past holders", "lock/lock", lambda i: {"name": i.free(i.worn_lock), "lease": 4}, most_calls=1)
    yield from rpc("Unlock", "lock/unlock", lambda i: {"key": i.rpc.Lock(name=i.name().encode(), lease=4).key})
    yield from rpc("Campaign", "election/campaign", lambda i: {"name": i.name().encode(), "lease": 4})
    yield from rpc("Proclaim", "election/proclaim", lambda i: {"leader": i.leader(), "value": i.value()})
    yield from rpc("Resign", "election/resign", lambda i: {"leader": i.leader()})
    yield from cli("put", lambda i: [i.key(), i.name()])
    yield from cli("txn", stdin=lambda i: b"\nput %s v\n\n\n" % i.key())
    yield from cli("del, 1,000 keys", lambda i: [i.fresh(MANY)["key"], "--prefix"])
    yield from cli("import, one key", stdin=lambda i: i.records(1), by_cairnctl=True)
    yield from cli("import, 1,000 keys", stdin=lambda i: i.records(MANY), by_cairnctl=True)
    yield from cli("lease grant", lambda _: [9000])
    yield from cli("lease revoke", lambda i: [f"{i.lease():x}"])
    yield from cli("lock", lambda i: [i.name(), "/bin/true"])
    yield from rpc("Compact", "kv/compaction", lambda i: {"revision": i.revision(), "physical": True}, most_calls=3)
    yield from cli("compaction", lambda i: [i.revision()])
    yield from rpc("Put, 1 MB", "kv/put", lambda i: put(i, 1 << 20), most_calls=5)
    yield from cli("put, 1 MB", lambda i: [i.key()], stdin=lambda i: i.value(1 << 20))


def users() -> Iterator[Row]:
    for name, path, fields in (
            ("UserAdd", "user/add", lambda i: {"name": i.name(), "password": "p"}),
            ("UserGet", "user/get", lambda i: {"name": i.user()}),
            ("UserList", "user/list", lambda _: {}),
            ("UserChangePassword", "user/changepw", lambda i: {"name": i.user(), "password": "q"}),
            ("UserGrantRole", "user/grant", lambda i: {"user": i.user(), "role": i.role()}),
            ("UserRevokeRole", "user/revoke", lambda i: {"role": (role := i.role()), "name": i.user(role)}),
            ("UserDelete", "user/delete", lambda i: {"name": i.user()}),
            ("RoleAdd", "role/add", lambda i: {"name": i.name()}),
            ("RoleGet", "role/get", lambda i: {"role": i.role()}),
            ("RoleList", "role/list", lambda _: {}),
            ("RoleGrantPermission", "role/grant", lambda i: {"name": i.role(), "perm": {"key": i.key()}}),
            ("RoleRevokePermission", "role/revoke", lambda i: {"role": i.role(), "key": b"k"}),
            ("RoleDelete", "role/delete", lambda i: {"role": i.role()})):
        yield from rpc(name, f"auth/{path}", fields, most_calls=10)
    yield from cli("user add", lambda i: [f"{i.name()}:p"])
    yield from cli("user get", lambda i: [i.user()])
    yield from cli("user grant-role", lambda i: [i.user(), i.role()])
    yield from cli("role get", lambda i: [i.role()])
    yield from cli("role grant-permission", lambda i: [i.role(), "read", i.key()])


def move_leader(inputs: Inputs) -> Call:
    """To the third member, so that the caller's stays a follower."""
    server, leader = inputs.server, inputs.server.cluster.leader()
    third = next(node for node in server.cluster.nodes if node not in (leader, server.node))
    at_leader, target = server.rpc_to(leader), server.rpc_to(third).Status().header.member_id
    return lambda: at_leader.MoveLeader(targetID=target)


def members() -> Iterator[Row]:
    def added(inputs: Inputs) -> int:
        return int(inputs.rpc.MemberAdd(**inputs.learner()).member.ID)

    yield from rpc("MemberUpdate", "cluster/member/update",
                   lambda i: {"ID": i.rpc.Status().header.member_id, "peerURLs": [i.server.node.peer_url]}, most_calls=3)
    yield from rpc("MemberAdd", "cluster/member/add", Inputs.learner, most_calls=1)
    yield from cli("member add", lambda i: ["new", "--learner", "--peer-urls", *i.learner()["peerURLs"]], most_calls=1)
    yield from rpc("MemberRemove", "cluster/member/remove", lambda i: {"ID": added(i)}, most_calls=1)
    yield from cli("member remove", lambda i: [f"{added(i):x}"], most_calls=1)
    yield Row("gRPC", "MoveLeader", move_leader, most_calls=1)


def all_rows(secure: bool) -> Iterator[Row]:
    yield from (dataclasses.replace(row, reads_store=True) for row in whole_store())
    for group in (reads, writes, users, members):
        yield from group()
    if secure:
        yield from rpc("Authenticate", "auth/authenticate", lambda i: {"name": i.user(), "password": "p"}, most_calls=10)
