"""The applications of ageing_test.py. Each holds a bounded amount of data, so whatever grows in the member follows its age."""

import abc
import collections
import random
from collections.abc import Iterable, Sequence

from etcd3 import etcdrpc

from harness.client import Client, prefix_end

SECONDS = 60  # The deadline of a call.
CHANGES = 20  # About as many keys are written in an hour.
TXN_OPS = 1000  # For --max-txn-ops.
LEASE_SECONDS = 86_400  # Leases end by revocation, since expiry would follow the machine's speed and not the seed.


def put(key: bytes, value: bytes, lease: int = 0) -> etcdrpc.RequestOp:
    return etcdrpc.RequestOp(request_put=etcdrpc.PutRequest(key=key, value=value, lease=lease))


def delete(key: bytes, end: bytes = b"") -> etcdrpc.RequestOp:
    return etcdrpc.RequestOp(request_delete_range=etcdrpc.DeleteRangeRequest(key=key, range_end=end))


class Workload(abc.ABC):
    """An application whose requests follow from a seed."""

    PREFIX: bytes  # Of the keys that read() looks at.
    # A physical compaction does all the work that the others may put off, and so hides what that costs. Hence some have none.
    PHYSICAL_SHARE = 0.0

    def __init__(self, client: Client, seed: int) -> None:
        self.client, self.random = client, random.Random(seed)
        self.leases = etcdrpc.LeaseStub(client.channel)
        self.revision = 0  # Of the last transaction.
        self.fill()

    @abc.abstractmethod
    def fill(self) -> None:
        """Writes the amount of data that the application then keeps."""

    @abc.abstractmethod
    def hour(self) -> None:
        """What the application does between two compactions."""

    @abc.abstractmethod
    def keys(self) -> Iterable[bytes]:
        """Those that must exist below PREFIX."""

    def read(self) -> etcdrpc.RangeResponse:
        """The read whose cost is measured. It returns the same number of keys at any age."""
        return self.first(1)

    def compact(self) -> None:
        request = etcdrpc.CompactionRequest(revision=self.oldest_needed(), physical=self.random.random() < self.PHYSICAL_SHARE)
        self.client.kv.Compact(request, timeout=SECONDS)

    def oldest_needed(self) -> int:
        return self.revision

    def first(self, limit: int, start: bytes = b"", end: bytes = b"") -> etcdrpc.RangeResponse:
        request = etcdrpc.RangeRequest(key=start or self.PREFIX, range_end=end or prefix_end(self.PREFIX), limit=limit)
        response = self.client.kv.Range(request, timeout=SECONDS)
        assert len(response.kvs) == limit, f"{len(response.kvs)} of {limit} keys from {request.key!r}"
        return response

    def write(self, operations: Sequence[etcdrpc.RequestOp], guards: Sequence[etcdrpc.Compare] = ()) -> None:
        for start in range(0, len(operations), TXN_OPS):
            request = etcdrpc.TxnRequest(compare=guards, success=operations[start:start + TXN_OPS])
            response = self.client.kv.Txn(request, timeout=SECONDS)
            assert response.succeeded, f"a guard failed at revision {response.header.revision}"
            self.revision = response.header.revision

    def grant(self) -> int:
        return self.leases.LeaseGrant(etcdrpc.LeaseGrantRequest(TTL=LEASE_SECONDS), timeout=SECONDS).ID

    def revoke(self, lease: int) -> None:
        self.leases.LeaseRevoke(etcdrpc.LeaseRevokeRequest(ID=lease), timeout=SECONDS)

    def name(self, prefix: bytes) -> bytes:
        return prefix + b"%016x" % self.random.getrandbits(64)


class Rising(Workload):
    """Has the keys with the numbers from `head` up to `tail`."""

    head = tail = 0

    def key(self, number: int) -> bytes:
        return self.PREFIX + b"%012d" % number

    def keys(self) -> Iterable[bytes]:
        return map(self.key, range(self.head, self.tail))

    def append(self, count: int) -> None:
        self.write([put(self.key(number), self.random.randbytes(100)) for number in range(self.tail, self.tail + count)])
        self.tail += count


class Log(Rising):
    """Appends each hour, and trims every two weeks. In between, no new table overlaps an old one, so RocksDB merges none."""

    PREFIX = b"/log/"
    PHYSICAL_SHARE = 0.02
    ENTRIES = 10_000

    def fill(self) -> None:
        self.append(self.ENTRIES)

    def hour(self) -> None:
        self.append(CHANGES)
        if self.tail - self.head >= self.ENTRIES + 14 * 24 * CHANGES:
            self.head = self.tail - self.ENTRIES
            self.write([delete(self.PREFIX, self.key(self.head))])

    def read(self) -> etcdrpc.RangeResponse:
        # With an open end, the member would count all later entries, at a cost that varies with the start.
        start = self.random.randrange(self.head, self.tail - 20)
        return self.first(20, self.key(start), self.key(start + 20))


class Queue(Rising):
    """Its deleted keys lie where each read begins, and are a small part of an index that is costly to scan or rewrite."""

    PREFIX = b"/queue/"
    BACKLOG = 100
    OTHER_KEYS, OTHER_KEY_BYTES = 100_000, 64  # Random bytes, so the index takes over 6 MiB whatever compresses it.

    def fill(self) -> None:
        self.write([put(b"/static/" + self.random.randbytes(self.OTHER_KEY_BYTES), b"v") for _ in range(self.OTHER_KEYS)])
        self.append(self.BACKLOG)

    def hour(self) -> None:
        self.append(CHANGES)
        taken = [kv.key for kv in self.first(CHANGES).kvs]
        assert taken[0] == self.key(self.head), f"{taken[0]!r} is at the head, not {self.key(self.head)!r}"
        self.write([delete(key) for key in taken])
        self.head += CHANGES


class Registry(Workload):
    """Each hour an instance registers its keys under a new lease, and another one leaves."""

    PREFIX = b"/services/"
    PHYSICAL_SHARE = 0.02
    KEYS = 4000

    def fill(self) -> None:
        self.instances: dict[int, list[bytes]] = {}
        while len(self.instances) * CHANGES < self.KEYS:
            self.register()

    def register(self) -> None:
        lease = self.grant()
        self.instances[lease] = [self.name(self.PREFIX) for _ in range(CHANGES)]
        self.write([put(key, self.random.randbytes(200), lease) for key in self.instances[lease]])

    def hour(self) -> None:
        leaving = self.random.choice(list(self.instances))
        self.revoke(leaving)
        del self.instances[leaving]
        self.register()

    def keys(self) -> Iterable[bytes]:
        return (key for keys in self.instances.values() for key in keys)

    def read(self) -> etcdrpc.RangeResponse:
        return self.first(100)


class Kubernetes(Workload):
    """Pods are updated and replaced under guards, and listed. The events of an hour share a lease, which lasts for two."""

    PREFIX = b"/registry/pods/"
    PODS, POD_BYTES = 1000, 1000

    def fill(self) -> None:
        pods = [self.name(self.PREFIX) for _ in range(self.PODS)]
        self.write([put(pod, self.random.randbytes(self.POD_BYTES)) for pod in pods])
        self.pods = dict.fromkeys(pods, self.revision)
        self.event_leases = collections.deque([self.grant(), self.grant()])

    def change(self, written: Sequence[bytes], deleted: Sequence[bytes] = ()) -> None:
        guards = [etcdrpc.Compare(key=pod, target=etcdrpc.Compare.MOD, mod_revision=self.pods.pop(pod, 0))
                  for pod in (*written, *deleted)]
        self.write([*(put(pod, self.random.randbytes(self.POD_BYTES)) for pod in written), *map(delete, deleted)], guards)
        self.pods.update(dict.fromkeys(written, self.revision))

    def oldest_needed(self) -> int:
        """The API server keeps the history of one interval."""
        return self.hour_began

    def hour(self) -> None:
        self.hour_began = self.revision
        self.change(self.random.sample(list(self.pods), CHANGES // 2))
        replaced = self.random.sample(list(self.pods), CHANGES // 10)
        self.change([self.name(self.PREFIX) for _ in replaced], replaced)
        self.revoke(self.event_leases.popleft())
        self.event_leases.append(self.grant())
        self.write([put(self.name(b"/registry/events/"), self.random.randbytes(300), self.event_leases[-1])
                    for _ in range(CHANGES * 2 // 5)])
        listed = self.read().count
        assert listed == self.PODS, f"{listed} of {self.PODS} pods are listed"

    def keys(self) -> Iterable[bytes]:
        return self.pods

    def read(self) -> etcdrpc.RangeResponse:
        return self.first(50)
