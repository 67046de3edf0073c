"""What the clients observed in one trial, and the columns that follow from it."""

import collections
import itertools
import math
import threading
import time

# `at` is when it ended, and `seconds` how long it took. The first word of `name` is the kind of client. The kinds of record:
#   sent                 a write or a renewal began
#   write, renewal, put  a request ended: a steady write, a lease's renewal, or a failed put of a bulk load
#   watch, lease         it began, delivered an event or was renewed; with an error, it has ended for good
#   ttl                  the response to a grant or renewal arrived; `seconds` is its TTL
#   rival                another client got the lock of the holder `name`
#   kill                 members were killed
#   step                 an action of the operator, for the reader of the journal
Record = collections.namedtuple("Record", "at kind name seconds error")
REQUESTS = ("write", "renewal", "put")
# For this long after a process has died, its peers and clients may not have seen its connections close.
KILL_NOTICE_SECONDS = 0.02
# A response takes time to reach a holder, and the Go client checks its deadlines only once a second.
OVERLAP_SECONDS = 1
NO_LISTENER = "no member accepts connections"


def began(record):
    return record.at - record.seconds


def reason(record):
    return f"{record.name.split()[0]}: {record.error}"


class Journal:
    """Thread-safe."""

    def __init__(self, clock=time.monotonic):
        self.clock, self.lock = clock, threading.Lock()
        self.records = []
        self.states = {"watch": {}, "lease": {}}
        self.started = clock()

    def start(self):
        """Requests that have ended by now belong to the preparation."""
        self.add("step", "the event begins")
        self.started = self.clock()

    def measured(self, *kinds):
        return [record for record in self.of(*kinds) if record.at >= self.started]

    def add(self, kind, name, seconds=0, error=None):
        with self.lock:
            self.records.append(record := Record(self.clock(), kind, name, seconds, error))
            states = self.states.get(kind, {})
            if name not in states or not states[name].error:
                states[name] = record

    def of(self, *kinds):
        with self.lock:
            return [record for record in self.records if record.kind in kinds]

    def latest(self, kind):
        """For each watch or lease, the record of its end, or else its last."""
        with self.lock:
            return list(self.states[kind].values())

    def in_flight(self, moment):
        """Whether a request that began before `moment` has yet to end. Its two records may differ a little on when it began."""
        sent = collections.Counter(record.name for record in self.of("sent") if record.at < moment)
        return bool(sent - collections.Counter(record.name for record in self.of(*REQUESTS) if began(record) < moment + 0.05))

    def ended(self, kind):
        return [reason(record) for record in self.latest(kind) if record.error]

    def failed_requests(self):
        """Leaves out those in flight at a kill, whose number is chance, and those that found no server to send to."""
        kills = self.of("kill")
        return [reason(record) for record in self.measured(*REQUESTS) if record.error not in (None, NO_LISTENER)
                and not any(began(record) <= kill.at + KILL_NOTICE_SECONDS and record.at >= began(kill) for kill in kills)]

    def relied_until(self, holder: str) -> float:
        """A holder relies on its lease for the TTL of the last response from its arrival, or until it learns of the end."""
        ended = min((record.at for record in self.of("lease") if record.name == holder and record.error), default=math.inf)
        last = [record for record in self.of("ttl") if record.name == holder and record.at <= ended and record.seconds > 0][-1]
        return min(ended, last.at + last.seconds)

    def overlaps(self) -> list[str]:
        """The locks that a rival got while their holders still relied on them."""
        return [f"{rival.name}: two holders for {seconds:.0f} s" for rival in self.of("rival")
                if (seconds := self.relied_until(rival.name) - rival.at) > OVERLAP_SECONDS]

    def longest_pause(self):
        """The longest time from sending a write to that application's first success with it or a later one."""
        longest = 0
        for _, writes in itertools.groupby(sorted(self.measured("write"), key=lambda r: (r.name, -began(r))), lambda r: r.name):
            success = self.clock()
            for write in writes:
                if not write.error:
                    success = min(success, write.at)
                longest = max(longest, success - began(write))
        return longest

    def text(self):
        """The steps and the errors, with the time of day in UTC, as in the members' logs."""
        offset = time.time() - self.clock()
        return "".join(f"{time.strftime('%T', time.gmtime(at + offset))}.{int((at + offset) % 1 * 1000):03} {kind} {name}"
                       + (f", after {seconds:.3f} s: {error}\n" if error else "\n")
                       for at, kind, name, seconds, error in list(self.records) if error or kind in ("step", "rival"))
