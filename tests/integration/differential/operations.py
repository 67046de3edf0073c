"""What can be done to a server, before it is known to which, and at which revision.

An operation is plain data. Where it depends on what happened before (a revision, a lease whose id the server chose), it holds a value
that says so, and that is resolved when the operation is performed. So any part of a sequence is a sequence, which is what the search
for the shortest one lives on.
"""

import dataclasses

# Leases whose id the server chose are compared as this plus the number of their slot.
CHOSEN_LEASE = 8_000_000_000_000_000_000
# A lease that nobody grants: what a slot stands for whose grant is not part of the sequence, or failed.
NO_SUCH_LEASE = 77_777


@dataclasses.dataclass
class Operation:
    """One step. `request` is the request as a dictionary; `slot` is where a lease or watch is remembered, `stream` which watch stream."""
    number: int
    kind: str  # What the totals count.
    method: str
    request: object = None
    slot: int = None
    stream: int = None
    user: str = None  # In runs of auth.py; None: no token.


@dataclasses.dataclass(frozen=True)
class Revision:
    """The current revision, or the compacted one (0 if there is none), plus an offset."""
    base: str
    offset: int = 0
    at_least: int = -(2 ** 63)

    def resolve(self, world, _):
        return max(self.at_least, getattr(world, self.base) + self.offset)


@dataclasses.dataclass(frozen=True)
class Between:
    """A revision that can be read: a share of the way from the compacted one to the current one."""
    share: float

    def resolve(self, world, _):
        first = max(1, world.compacted)
        return first + round(self.share * (world.revision - first))


@dataclasses.dataclass(frozen=True)
class Lease:
    """The lease that was granted into a slot, by the name that each server gave it."""
    slot: int

    def resolve(self, _, side):
        return side.lease_ids.get(self.slot, NO_SUCH_LEASE)


@dataclasses.dataclass(frozen=True)
class Filler:
    """Many bytes."""
    size: int

    def resolve(self, _world, _side):
        return b"x" * self.size


def resolve(value, world, side):
    """The request for one server, as a dictionary that protobuf takes."""
    if isinstance(value, dict):
        return {key: resolve(item, world, side) for key, item in value.items()}
    if isinstance(value, list):
        return [resolve(item, world, side) for item in value]
    return value.resolve(world, side) if hasattr(value, "resolve") else value
