"""The differences that are meant. There is no other place: what is not listed here is a bug of one of the two.

The reference is etcd 3.4, the other is held to etcd 3.7 (docs/from-etcd/compatibility.md), so most of these are changes of etcd.
"""

import dataclasses
import itertools

from differential.messages import DELETE


@dataclasses.dataclass(frozen=True)
class Case:
    """What is compared: the answers to one request, or the events of one watch since they were compared last."""
    kind: str
    request: object  # As it was sent to the reference.
    reference: object
    other: object
    watch: object = None

    @property
    def equal(self):
        return self.reference == self.other


@dataclasses.dataclass(frozen=True)
class Deliberate:
    name: str
    reason: str
    hide: object  # Of a case: the same one without this difference.


def _answers(applies):
    """Of one that is about the whole answer: applies(case) says whether it is this one."""
    return lambda case: dataclasses.replace(case, other=case.reference) if applies(case) else case


def _events(hide):
    """Of one that is about single events: hide(case) returns those of the reference, and those of the other."""
    def replaced(case):
        if case.kind != "watch events":
            return case
        reference, other = hide(case)
        return dataclasses.replace(case, reference=list(reference), other=list(other))

    return replaced


def _unknown_sort_order(case):
    return (case.kind == "range" and case.request.sort_order > 2 and case.reference.code in ("OK", "OUT_OF_RANGE") and
            (case.other.code, case.other.text) == ("INVALID_ARGUMENT", "etcdserver: invalid sort option"))


def _order_of_checks(case):
    of_puts = (("NOT_FOUND", "etcdserver: requested lease not found"), ("INVALID_ARGUMENT", "etcdserver: key not found"))
    return case.kind == "txn" and (case.reference.code, case.reference.text) in of_puts and case.other.code == "OUT_OF_RANGE"


def _negative_start(case):
    if case.kind != "watch create negative" or not (case.reference.ok and case.other.ok):
        return False
    began = case.reference.message
    refused = type(began)(header=began.header, created=True, canceled=True, watch_id=-1,
                          cancel_reason="etcdserver: mvcc: required revision has been compacted")
    return began.created and case.other.messages == [refused]


def _at_compacted(case, event):
    return case.watch.starts_at_compacted and event.kv.mod_revision == case.request.start_revision


def _deletes_at_compacted(case):
    def kept(events):
        return [event for event in events if not (event.type == DELETE and _at_compacted(case, event))]

    return kept(case.reference), kept(case.other)


DELIBERATE = (
    Deliberate("unknown sort order",
               "etcd 3.6 refuses numbers that are no sort order; 3.4 takes them for one",
               _answers(_unknown_sort_order)),
    Deliberate("order of checks in a transaction",
               "of a put and a range that both cannot be done etcd 3.6 names the first; 3.4 looks at all puts before it looks at ranges",
               _answers(_order_of_checks)),
    Deliberate("negative start revision",
               "etcd 3.4.38, 3.5.24 and 3.6.6 refuse a watch from a negative revision when it is created, before they look at its range; "
               "older ones begin it, and cancel it or not depending on what is compacted",
               _answers(_negative_start)),
    Deliberate("delete at the compacted revision",
               "etcd 3.4.36, 3.5.18 and 3.6 keep the deletes of the compacted revision, so that a watch from there reports them; "
               "older ones remove them some time after the compaction",
               _events(_deletes_at_compacted)),
)

# alice may write "w"; lease 1 holds "x".
NEWER_AUTH_SETUP = (
    ("UserAdd", {"name": "alice", "password": "one"}),
    ("RoleAdd", {"name": "writer"}),
    ("RoleGrantPermission", {"name": "writer", "perm": {"permType": "WRITE", "key": b"w"}}),
    ("UserGrantRole", {"user": "alice", "role": "writer"}),
    ("Authenticate", {"name": "alice", "password": "one"}),
    ("LeaseGrant", {"ID": 1, "TTL": 3600}),
    ("Put", {"key": b"x", "lease": 1}),
)
_DENIED, _INVALID = "PERMISSION_DENIED", "INVALID_ARGUMENT"

# Checks that etcd added after 3.4.23. They make the two stores diverge, so each is tried once instead of at random.
# (rule, user, method, request, status code of the reference, status code of the other)
NEWER_AUTH_RULES = (
    ("Status needs a user", None, "Status", {}, "OK", _INVALID),
    ("MemberList needs a user", None, "MemberList", {}, "OK", _INVALID),
    ("listing alarms needs a user", None, "Alarm", {}, "OK", _INVALID),
    ("LeaseGrant needs a user", None, "LeaseGrant", {"TTL": 3600}, "OK", _INVALID),
    ("LeaseRevoke needs a user", None, "LeaseRevoke", {"ID": 2}, "NOT_FOUND", _INVALID),
    ("an empty transaction needs a user (cairn's own rule)", None, "Txn", {}, "OK", _INVALID),
    ("LeaseTimeToLive needs a user", None, "LeaseTimeToLive", {"ID": 1}, "OK", _INVALID),
    ("Compact needs root", "alice", "Compact", {"revision": 1}, "OK", _DENIED),
    ("disarming an alarm needs root", "alice", "Alarm", {"action": "DEACTIVATE", "alarm": "NOSPACE"}, "OK", _DENIED),
    ("Maintenance denials have their own code", "alice", "HashKV", {}, "UNKNOWN", _DENIED),
    ("listing a lease's keys needs read permission", "alice", "LeaseTimeToLive", {"ID": 1, "keys": True}, "OK", _DENIED),
    ("listing leases needs read permission", "alice", "LeaseLeases", {}, "OK", _DENIED),
    ("renewing a lease needs write permission", "alice", "LeaseKeepAlive", {"ID": 1}, "OK", _DENIED),
    ("nested transactions are checked", "alice", "Txn",
     {"success": [{"request_txn": {"success": [{"request_put": {"key": b"y"}}]}}]}, "OK", _DENIED),
    ("prev_kv in a transaction needs read permission", "alice", "Txn",
     {"success": [{"request_put": {"key": b"w", "prev_kv": True}}]}, "OK", _DENIED),
    ("a lease in a transaction needs write permission", "alice", "Txn",
     {"success": [{"request_put": {"key": b"w", "lease": 1}}]}, "OK", _DENIED),
    ("a permission's range is validated", "root", "RoleGrantPermission",
     {"name": "writer", "perm": {"key": b"b", "range_end": b"a"}}, "OK", _INVALID),
)


def explain(case):
    """The fewest deliberate differences that together explain the case, or None."""
    for count in range(1, len(DELIBERATE) + 1):
        for some in itertools.combinations(DELIBERATE, count):
            hidden = case
            for deliberate in some:
                hidden = deliberate.hide(hidden)
            if hidden.equal:
                return some
    return None
