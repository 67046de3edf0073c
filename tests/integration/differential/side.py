"""One of the two servers in a run, and what the run knows about it."""

import threading
import time

from differential.messages import DELETE, request_class
from differential.operations import CHOSEN_LEASE

STUCK_SECONDS = 0.5  # A call that takes longer met a server that stood still.


class Side:
    """Its leases by slot, its watch streams, and its answers in a form that can be compared with the other's."""

    def __init__(self, name, transport):
        self.name = name
        self.transport = transport
        self.changed = threading.Condition()
        self.lease_ids = {}  # Slot: the server's id.
        self.streams = []
        self.history = None
        self.call_seconds = 0.0  # Of the last call.
        self._stuck_seconds = 0.0  # Of all calls that met a server which stood still.
        self._names = {}  # Id that the server chose: the one that is compared.
        self._kept_alive = {}  # Id: when.
        self._expiries = {}  # Id: (when, by our clock, and how long the call took that made it so).
        self._stuck_before = {}  # Id: _stuck_seconds at that moment.
        self._loses_deletes = False

    def identify(self):
        """Asks for the version, of which some expectations depend."""
        answer = self.call("Status", request_class("Status")())
        assert answer.ok, f"{self.name} does not answer Status: {answer.code} {answer.text}"
        version = tuple(int(part) for part in answer.message.version.split("-")[0].split("."))
        self._loses_deletes = version < (3, 4, 36) or (3, 5) <= version < (3, 5, 18)
        self.name = f"{self.name} ({answer.message.version})"

    def call(self, method, request):
        start = time.monotonic()
        answer = self.transport.call(method, request)
        self._took(time.monotonic() - start)
        return answer

    def _took(self, seconds):
        self.call_seconds = seconds
        if seconds > STUCK_SECONDS:
            self._stuck_seconds += seconds

    def keep_alive(self, requests):
        start = time.monotonic()
        answer = self.transport.keep_alive(requests)
        self._took(time.monotonic() - start)
        for message in answer.messages:
            if message.TTL > 0:
                self._renewed(message)
                self._kept_alive[message.ID] = time.monotonic()
        return answer

    # --- leases ---

    def granted(self, slot, request, answer):
        self.lease_ids[slot] = answer.ID
        if not request.ID:
            self._names[answer.ID] = CHOSEN_LEASE + slot
        self._renewed(answer)

    def _renewed(self, answer):
        """By a LeaseGrant or LeaseKeepAlive."""
        self._expiries[answer.ID] = time.monotonic() + answer.TTL, self.call_seconds
        self._stuck_before[answer.ID] = self._stuck_seconds

    def ttl_tolerance(self, lease):
        """How far what is left of it may be off because of how long calls took. At cairn a lease does not run while its server stands
        still (docs/internals/leases.md), as it may for seconds on a busy machine."""
        _, seconds = self._expiries.get(lease, (0, 0))
        return seconds + self.call_seconds + self._stuck_seconds - self._stuck_before.get(lease, self._stuck_seconds)

    def in_order_of_expiry(self, leases):
        """Whether it is, but for a second of which nobody can say who was first."""
        # cairn orders by the logged deadlines, and logs a renewal after its response (docs/internals/leases.md).
        unlogged = {lease for lease, when in self._kept_alive.items() if time.monotonic() - when < 1 + self.ttl_tolerance(lease)}
        known = [self._expiries[lease.ID] for lease in leases if lease.ID in self._expiries.keys() - unlogged]
        return all(first - first_took - 1 <= second + second_took for (first, first_took), (second, second_took) in zip(known, known[1:]))

    # --- watches ---

    def may_lose(self, watch, event):
        """etcd before 3.4.36 and 3.5.18 removes the deletes of the compacted revision, at some moment after the compaction."""
        return (self._loses_deletes and watch.starts_at_compacted and event.type == DELETE and
                event.kv.mod_revision == watch.request.start_revision)

    def complete(self, watch):
        return watch.complete(self.history, self.may_lose)

    # --- comparison ---

    def plain(self, message):
        """A copy without what differs by nature: who answered, and ids that the server chose."""
        copy = type(message)()
        copy.CopyFrom(message)
        self._make_plain(copy)
        return copy

    def _make_plain(self, message):
        for field, value in message.ListFields():
            if field.message_type is not None:
                for part in value if field.label == field.LABEL_REPEATED else (value,):
                    if field.message_type.name == "ResponseHeader":
                        _hide_member(part)
                    else:
                        self._make_plain(part)
            elif field.name in ("lease", "ID") and value in self._names:
                setattr(message, field.name, self._names[value])


def _hide_member(header):
    """That they are there is part of the answer, and so is that they are not; what they are is not."""
    for name in ("cluster_id", "member_id", "raft_term"):
        if getattr(header, name):
            setattr(header, name, 1)
    header.ClearField("leader_id")  # The reference predates it; response_header_test.py checks it.
