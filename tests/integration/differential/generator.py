"""Operations at random, the same ones for the same seed, biased to where implementations go wrong.

Left out, each for a reason:
- unknown sort targets: etcd 3.4 ends on them;
- unknown sort orders but in a plain Range: etcd 3.4 accepts them, and a transaction would change one server only;
- puts beside deletes from a key on (range_end 0x00) in one transaction: etcd does not see that such a range may contain the key;
- more than twelve keys: Go sorts that many stably, and beyond them etcd's order of equal elements is nobody's promise;
- leases that expire, progress_notify: their moment is the server's choice. Fragments: so are their borders.
"""

import itertools
import random

from differential.messages import NODELETE, NOPUT
from differential.operations import NO_SUCH_LEASE, Between, Filler, Lease, Operation, Revision

KEYS = (b"a", b"aa", b"a\0", b"a\xff", b"b", b"b/1", b"b/2", b"\0", b"\xff", b"\xff\xff", b"\xc3(")
assert len(KEYS) <= 12

STREAMS = 3  # Of watches. The first one is never reopened.
WATCHES_PER_STREAM = 6
MAX_TXN_OPS = 128
MAX_MESSAGE_BYTES = 2 << 20
INT64_MAX = 2 ** 63 - 1
# Ids that clients choose. A server's own choice lies between the last two, so every order of two ids is the same on both servers.
LEASE_IDS = (-5, 1, 2, 77, INT64_MAX)
SHORTEST_TTL = 10_000  # Longer than a run.
LONGEST_TTL = 9_000_000_000
LIVE_LEASES = 8

# Kind: how often, in a thousand.
WEIGHTS = {
    "range": 220,
    "put": 250,
    "put large": 1,
    "delete": 50,
    "txn": 190,
    "txn at the limit of operations": 9,
    "compact": 14,
    "lease grant": 30,
    "lease grant short": 4,
    "lease revoke": 22,
    "lease keepalive": 22,
    "lease timetolive": 34,
    "lease leases": 12,
    "watch create": 75,
    "watch create negative": 2,
    "watch cancel": 45,
    "watch progress": 16,
    "watch reopen": 4,
}

EQUAL, GREATER, LESS, NOT_EQUAL = range(4)
VERSION, CREATE, MOD, VALUE, LEASE = range(5)
OPERANDS = ("version", "create_revision", "mod_revision", "value", "lease")


def prefix_end(prefix):
    """The end of the range of all keys with the prefix."""
    stripped = prefix.rstrip(b"\xff")
    return stripped[:-1] + bytes([stripped[-1] + 1]) if stripped else b"\0"


class Generator:
    """`without` names groups of kinds by their first word: "lease", "watch", ..."""

    def __init__(self, seed, without=()):
        self._random = random.Random(seed)
        self._with_leases = "lease" not in without
        kinds = [kind for kind in WEIGHTS if kind.split()[0] not in without]
        self._kinds = kinds, [WEIGHTS[kind] for kind in kinds]
        self._slots = itertools.count()
        self._leases = []  # Those that should be there: slots, and ids.
        self._revoked = []  # Some that should not.
        self._watches = {stream: [] for stream in range(STREAMS)}  # Slots that may be watching.
        self._cancelled = []  # Some that are not.

    def operations(self):
        for number in itertools.count():
            kind = self._random.choices(*self._kinds)[0]
            operation = Operation(number, kind, method=None)
            getattr(self, "_" + kind.replace(" ", "_"))(operation)
            yield operation

    # --- values ---

    def _chance(self, share):
        return self._random.random() < share

    def _pick(self, *weighted):
        """One of (weight, function or value)."""
        chosen = self._random.choices([value for _, value in weighted], [weight for weight, _ in weighted])[0]
        return chosen() if callable(chosen) else chosen

    def _below(self, bound):
        return self._random.randrange(bound)

    def _any_key(self):
        return self._random.choice(KEYS)

    def _key(self):
        return b"" if self._chance(0.015) else self._any_key()

    def _end(self, key, single=50):
        return self._pick(
            (single, b""),
            (12, b"\0"),
            (16, self._any_key),
            (12, lambda: prefix_end(key) if key else b"\0"),
            (3, key),
            (2, b"\0\0"),
            (2, b"\xff\xff\xff"),
            (3, lambda: key + b"\0"))

    def _key_range(self, single=50, everything=0.08):
        if self._chance(everything):
            return {"key": b"\0", "range_end": b"\0"}
        key = self._key()
        return {"key": key, "range_end": self._end(key, single)}

    def _value(self):
        return self._pick(
            (4, b""),
            (12, lambda: self._random.choice((b"x", b"y", b"z"))),
            (8, lambda: self._random.randbytes(1 + self._below(12))),
            (1, b"long" * 50))

    def _readable(self):
        return Between(round(self._random.random(), 3))

    def _revision(self, default=55):
        return self._pick(
            (default, 0),
            (20, self._readable),
            (5, Revision("revision")),
            (4, Revision("revision", 1)),
            (2, lambda: Revision("revision", 2 + self._below(1000))),
            (4, Revision("compacted")),
            (3, Revision("compacted", -1)),
            (3, Revision("compacted", 1)),
            (2, 1),
            (2, lambda: -1 - self._below(5)),
            (1, INT64_MAX),
            (1, -INT64_MAX - 1))

    def _count(self):
        return self._pick((60, 0), (30, lambda: 1 + self._below(5)), (3, lambda: -1 - self._below(3)), (2, INT64_MAX), (1, 1000))

    def _lease(self):
        """For a put: mostly none, else one that may be there."""
        if self._chance(0.5):
            return 0
        return self._lease_reference() if self._with_leases else self._pick((1, NO_SUCH_LEASE), (6, 0))

    def _lease_reference(self):
        return self._pick(
            (30, lambda: self._random.choice(self._leases or LEASE_IDS)),
            (3, lambda: self._random.choice(self._revoked or LEASE_IDS)),
            (2, lambda: self._random.choice(LEASE_IDS)),
            (1, NO_SUCH_LEASE))

    # --- KV ---

    def _range(self, operation):
        operation.method, operation.request = "Range", self._range_request(top=True)

    def _range_request(self, top=False):
        request = self._key_range(single=30)
        request.update(limit=self._count(), revision=self._revision(), serializable=self._chance(0.2), keys_only=self._chance(0.15),
                       count_only=self._chance(0.12))
        if self._chance(0.4):
            request.update(sort_order=self._below(3), sort_target=self._below(5))
        elif top and self._chance(0.005):
            request.update(sort_order=3 + self._below(5))
        if self._chance(0.15):
            for bound in ("min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision"):
                if self._chance(0.4):
                    request[bound] = self._revision(default=5)
        return request

    def _put_request(self, key=None):
        request = {"key": self._key() if key is None else key, "value": self._value(), "lease": self._lease(),
                   "prev_kv": self._chance(0.3), "ignore_value": self._chance(0.1), "ignore_lease": self._chance(0.1)}
        # Mostly so that it can succeed.
        if request["ignore_value"] and self._chance(0.9):
            request["value"] = b""
        if request["ignore_lease"] and self._chance(0.9):
            request["lease"] = 0
        return request

    def _delete_request(self):
        return {**self._key_range(single=150, everything=0.02), "prev_kv": self._chance(0.4)}

    def _put(self, operation):
        operation.method, operation.request = "Put", self._put_request()

    def _put_large(self, operation):
        """Within the limit of a request; above it; above that of a message."""
        size = self._random.choice((100_000, 1_700_000, 2_200_000))
        operation.method, operation.request = "Put", {**self._put_request(self._any_key()), "value": Filler(size)}
        if size > MAX_MESSAGE_BYTES:
            operation.request["lease"] = 0  # The error tells the size, and the ids that two servers chose may differ in length.

    def _delete(self, operation):
        operation.method, operation.request = "DeleteRange", self._delete_request()

    def _txn(self, operation):
        operation.method, operation.request = "Txn", self._txn_request(depth=1)

    def _txn_request(self, depth, sort=None):
        sort = sort or self._pick((75, "mixed"), (15, "reads"), (10, "no puts"))
        return {"compare": [self._compare() for _ in range(self._pick((3, 0), (5, 1), (2, 2), (1, 3)))],
                "success": self._branch(depth, sort),
                "failure": self._branch(depth, sort)}

    def _branch(self, depth, sort):
        # Of few keys, most branches would put one twice; so most are drawn without repetition, and delete something else.
        free = self._random.sample(KEYS, len(KEYS)) if self._chance(0.8) else None
        return [self._request_op(depth, sort, free) for _ in range(self._pick((2, 0), (4, 1), (4, 2), (2, 3), (1, 5)))]

    def _request_op(self, depth, sort, free):
        def put():
            return {"request_put": self._put_request(free.pop() if free else None)}

        def delete():
            if sort == "no puts":
                return {"request_delete_range": self._delete_request()}
            request = {"key": free.pop()} if free else self._delete_request()
            if request.get("range_end") == b"\0":
                request["range_end"] = b"\xff\xff\xff"
            return {"request_delete_range": {**request, "prev_kv": self._chance(0.4)}}

        def nested():
            return {"request_txn": self._txn_request(depth + 1, sort)} if depth < 4 else self._read()

        if sort == "reads":
            return self._read()
        return self._pick((0 if sort == "no puts" else 40, put), (15, delete), (30, self._read), (15, nested), (1, {}))

    def _read(self):
        return {"request_range": self._range_request()}

    def _compare(self):
        target = self._below(5)
        result = self._below(4)
        compare = {"key": self._key(), "target": target, "result": result}
        if self._chance(0.2):
            compare["range_end"] = self._end(compare["key"], single=0)
        operand = OPERANDS[target] if self._chance(0.96) else self._random.choice(OPERANDS)
        if self._chance(0.97):
            compare[operand] = self._operand(operand, result)
        # Numbers that no version of etcd knows; they decode, and mean something.
        if self._chance(0.01):
            compare["target"] = 5 + self._below(3)
        if self._chance(0.01):
            compare["result"] = 4 + self._below(3)
        return compare

    def _operand(self, operand, result):
        if operand == "value":
            return self._value()
        if operand == "version":
            return self._pick((5, lambda: self._below(4)), (1, -1), (1, INT64_MAX))
        if operand == "lease":
            # Two names that servers chose have no order that could be the same on both.
            if self._with_leases and result in (EQUAL, NOT_EQUAL):
                return self._pick((1, 0), (2, self._lease_reference))
            return self._pick((2, 0), (1, lambda: self._random.choice(LEASE_IDS)))
        return self._revision(default=20)

    def _txn_at_the_limit_of_operations(self, operation):
        """Around the limit, at the top or shared with a nested transaction."""
        count = MAX_TXN_OPS - 1 + self._below(3)
        deletion = {"request_delete_range": {"key": b"b/1"}}
        compare = {"key": b"a", "target": VERSION, "result": GREATER, "version": -1}
        where = self._random.choice(("compare", "success", "failure"))
        at_limit = {where: [compare if where == "compare" else deletion] * count}
        if self._chance(0.5):
            outer = 1 + self._below(100)
            inner = {where: at_limit[where][:max(0, count - outer)]}
            at_limit = {"success": [{"request_txn": inner}] + [deletion] * (outer - 1)}
        operation.method, operation.request = "Txn", at_limit

    def _compact(self, operation):
        # Mostly a little below the current revision, so that some history stays.
        revision = self._pick(
            (10, lambda: Revision("revision", -self._below(150), at_least=0)),
            (5, self._readable),
            (2, Revision("revision")),
            (5, lambda: self._revision(default=1)))
        operation.method, operation.request = "Compact", {"revision": revision, "physical": self._chance(0.3)}

    # --- leases ---

    def _ttl(self):
        return self._pick((20, lambda: SHORTEST_TTL * (1 + self._below(20))), (2, LONGEST_TTL), (1, LONGEST_TTL + 1), (1, INT64_MAX))

    def _lease_grant(self, operation):
        if len(self._leases) >= LIVE_LEASES:
            operation.kind = "lease revoke"
            return self._revoke(operation, self._leases[0])
        operation.method, operation.slot = "LeaseGrant", next(self._slots)
        lease = self._pick((5, 0), (4, lambda: self._random.choice(LEASE_IDS)))
        operation.request = {"TTL": self._ttl(), "ID": lease}
        if operation.request["TTL"] <= LONGEST_TTL and lease not in self._leases:
            self._leases.append(lease or Lease(operation.slot))

    def _lease_grant_short(self, operation):
        """TTLs that are raised to the least one; the lease is revoked before it could expire."""
        operation.method = "grant and revoke"
        operation.request = {"TTL": self._random.choice((-INT64_MAX - 1, -1, 0, 1))}

    def _lease_revoke(self, operation):
        self._revoke(operation, self._pick((9, self._lease_reference), (1, 0)))

    def _revoke(self, operation, lease):
        operation.method, operation.request = "LeaseRevoke", {"ID": lease}
        if lease in self._leases:
            self._leases.remove(lease)
            self._revoked = self._revoked[-4:] + [lease]

    def _lease_keepalive(self, operation):
        operation.method = "LeaseKeepAlive"
        operation.request = [{"ID": self._pick((9, self._lease_reference), (1, 0))} for _ in range(self._below(4))]

    def _lease_timetolive(self, operation):
        operation.method = "LeaseTimeToLive"
        operation.request = {"ID": self._pick((9, self._lease_reference), (1, 0)), "keys": self._chance(0.7)}

    def _lease_leases(self, operation):
        operation.method, operation.request = "LeaseLeases", {}

    # --- watches ---

    def _watch_request(self):
        return {
            **self._key_range(),
            "start_revision": self._pick(
                (40, 0),
                (25, self._readable),
                (5, Revision("compacted", at_least=0)),
                (5, Revision("compacted", -1, at_least=0)),
                (5, Revision("compacted", 1)),
                (4, 1),
                (4, Revision("revision")),
                (5, Revision("revision", 1)),
                (8, lambda: Revision("revision", 2 + self._below(40))),
                (1, INT64_MAX)),
            "filters": self._pick((30, []), (6, [NOPUT]), (6, [NODELETE]), (1, [NOPUT, NODELETE]), (1, [NODELETE, NODELETE]), (1, [5])),
            "prev_kv": self._chance(0.5),
            "watch_id": self._pick((12, 0), (3, lambda: 1 + self._below(12)), (1, 2 ** 40), (1, -7)),
        }

    def _watch_create(self, operation):
        operation.stream = self._below(STREAMS)
        watching = self._watches[operation.stream]
        if len(watching) >= WATCHES_PER_STREAM:
            return self._cancel(operation, watching.pop(0))
        operation.method, operation.slot, operation.request = "watch create", next(self._slots), self._watch_request()
        watching.append(operation.slot)

    def _watch_create_negative(self, operation):
        operation.method, operation.request = "watch create alone", {**self._watch_request(), "start_revision": -1 - self._below(5)}

    def _watch_cancel(self, operation):
        operation.stream = self._below(STREAMS)
        watching = self._watches[operation.stream]
        if watching and self._chance(0.8):
            return self._cancel(operation, watching.pop(self._below(len(watching))))
        if self._cancelled and self._chance(0.5):
            operation.stream, slot = self._random.choice(self._cancelled)
            return self._cancel(operation, slot)
        operation.method, operation.request = "watch cancel", {"watch_id": self._pick((1, 1000), (1, -1), (1, -(2 ** 40)))}

    def _cancel(self, operation, slot):
        operation.kind, operation.method, operation.slot = "watch cancel", "watch cancel", slot
        self._cancelled = self._cancelled[-5:] + [(operation.stream, slot)]

    def _watch_progress(self, operation):
        operation.method, operation.stream = "watch progress", self._below(STREAMS)

    def _watch_reopen(self, operation):
        operation.method, operation.stream = "watch reopen", 1 + self._below(STREAMS - 1)
        self._watches[operation.stream] = []
        self._cancelled = [(stream, slot) for stream, slot in self._cancelled if stream != operation.stream]
