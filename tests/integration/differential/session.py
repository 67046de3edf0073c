"""One run from a seed: operations, totals, and, after a difference, the search for the shortest sequence that shows it."""

import collections
import itertools
import time

from differential.deliberate import DELIBERATE
from differential.generator import Generator
from differential.ledger import Difference, one_line
from differential.shortest import shortest

WAIT_SECONDS_OF_SEARCH = 3


class Session:
    """`command` is how run.py is called for these servers; `only` are the numbers of the operations to perform."""

    def __init__(self, arena, command, seed, operations, without=(), only=None, say=print, generator=Generator):
        self._generator = generator
        self._arena = arena
        self._command = command
        self._seed = seed
        self._without = without
        self._operations = operations
        self._only = only
        self._say = say

    def run(self, search_seconds=0):
        """Whether there was no difference."""
        generator = self._generator(self._seed, self._without)
        operations = itertools.islice(generator.operations(), self._operations)
        if self._only is not None:
            operations = (operation for operation in operations if operation.number in self._only)
        done = []
        with self._arena.runner() as runner:
            start = time.monotonic()
            difference = _first_difference(runner, operations, done)
            seconds = time.monotonic() - start
        self._report_totals(runner.ledger, len(done), seconds)
        if difference is None:
            return True
        self._report(difference, runner.ledger.world)
        if search_seconds > 0 and len(done) > 1:
            self._search(difference, done, search_seconds)
        return False

    def _report_totals(self, ledger, count, seconds):
        self._say(f"seed {self._seed}: {count} operations in {seconds:.1f} s, {count / max(seconds, 0.001):.0f} per second")
        kinds = collections.defaultdict(list)
        for (kind, code), number in sorted(ledger.totals.items()):
            kinds[kind].append(f"{code} {number}")
        for kind, codes in kinds.items():
            self._say(f"  {kind:32} {', '.join(codes)}")
        for deliberate in DELIBERATE:
            if ledger.deliberate[deliberate.name]:
                self._say(f"  {ledger.deliberate[deliberate.name]} times different on purpose: {deliberate.name}")

    def _report(self, difference, world):
        operation = difference.operation
        where = f"operation {operation.number} ({operation.kind})" if operation else "the beginning"
        self._say(f"\nDIFFERENCE, seed {self._seed}, {where}, {difference.what}; {world}\n{difference}\n")
        self._say(f"Once more: {self._replay(operation.number + 1 if operation else 1)}")

    def _replay(self, operations, only=None):
        options = [f"--seed {self._seed}", f"--operations {operations}"]
        options += [f"--without {group}" for group in self._without]
        if only is not None:
            options.append("--only " + ",".join(str(number) for number in only))
        elif self._only is not None:
            options.append("--only " + ",".join(str(number) for number in sorted(self._only)))
        return " ".join([self._command, *options])

    def _search(self, difference, operations, seconds):
        deadline = time.monotonic() + seconds
        last = []  # The last sequence that failed, as it went.

        def fails(some, fresh):
            with self._arena.runner(fresh, wait_seconds=WAIT_SECONDS_OF_SEARCH) as runner:
                found = _first_difference(runner, some, [])
            if found is None or found.signature != difference.signature:
                return False
            last[:] = [(found, runner)]
            return True

        self._say(f"\nLooking for a shorter sequence, for {seconds} s at most.")
        # Servers that were used before start at another revision, and that may matter; but new ones take longer.
        fresh = next((fresh for fresh in (False, True) if fails(operations, fresh)), None)
        if fresh is None:
            self._say("It did not happen again.")
            return
        short = shortest(operations, lambda some: fails(some, fresh), lambda: time.monotonic() > deadline)
        if not fresh and not fails(short, fresh=True):
            self._say("What follows does not show it on new servers: the revision matters, or the moment.")
        found, runner = last[0]
        self._say(f"\n{len(short)} of {len(operations)} operations show it:")
        for operation, request in runner.ledger.trace:
            if operation:
                user = f" as {operation.user}" if operation.user else ""
                self._say(f"  {operation.number:5} {operation.kind}{user}: {one_line(request)}")
        self._say(f"\n{found}\n")
        numbers = [operation.number for operation in short]
        self._say(f"Once more: {self._replay(numbers[-1] + 1, numbers)}")


def _first_difference(runner, operations, done):
    try:
        for operation in operations:
            done.append(operation)
            runner.perform(operation)
        runner.finish()
    except Difference as difference:
        return difference
    return None
