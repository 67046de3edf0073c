"""Runs a trial on any number of servers in turns, and notices when the host has disturbed a round."""

import collections
import contextlib
import dataclasses
import os
import pathlib
import statistics
import sys
import tempfile
import time
import traceback
from collections.abc import Callable, Iterable, Iterator, Sequence

from figures import Figure, Result
from servers import Server, Settings, Turn, timed

MAX_DISTURBANCE = 0.05  # Of the machine's CPU time.


@dataclasses.dataclass(frozen=True)
class Trial:
    name: str
    measure: Callable[[Turn], Iterable[Figure]]  # One round on one server. Its docstring's first line describes the trial.
    rounds: int
    seconds: int  # About, for all rounds of cairn and etcd on two cores.
    cairn_only: bool = False


class Host:
    def __init__(self) -> None:
        self.fastest_sync = float("inf")

    @staticmethod
    def foreign_seconds() -> float:
        """Steal time, and the user time of processes that this one has not started and waited for. System time is left out,
        because kernel threads spend it on behalf of the servers."""
        ticks = [int(word) for word in pathlib.Path("/proc/stat").read_text(encoding="ascii").split()[1:9]]
        own = os.times()
        return (ticks[0] + ticks[1] + ticks[7]) / os.sysconf("SC_CLK_TCK") - own.user - own.children_user

    def wait_for_disk(self, seconds: float) -> None:
        """Writing back or discarding the last cluster's data slows the syncs of the next one. Gives up after `seconds`."""
        os.sync()
        with tempfile.TemporaryFile(buffering=0) as file:
            def append() -> None:
                file.write(b"x" * 4096)
                os.fdatasync(file)

            for _ in range(int(seconds)):
                syncs = sorted(timed(append) for _ in range(20))
                self.fastest_sync = min(self.fastest_sync, statistics.median(syncs))
                if syncs[-2] < 5 * self.fastest_sync + 0.001:
                    return
                time.sleep(1)

    def disturbance_of(self, work: Callable[[], object]) -> float:
        before = self.foreign_seconds()
        seconds = timed(work)
        return max(0.0, self.foreign_seconds() - before) / seconds / (os.cpu_count() or 1)


def notes(counts: dict[str, collections.Counter[str]]) -> Iterator[str]:
    for name, count in counts.items():
        if count["failed"]:
            yield f"{count['failed']:,} requests to {name} failed, and have no latency."
        if count["behind"]:
            yield f"In {count['behind']} of {count['paced']} runs at a fixed rate, {name} fell behind."


class Runner:
    """A disturbed round is repeated while the clock is before `repeat_until`."""

    def __init__(self, servers: Sequence[Server], settings: Settings, repeat_until: float = 0, host: Host | None = None) -> None:
        self.servers, self.settings, self.repeat_until, self.host = servers, settings, repeat_until, host or Host()

    def round(self, trial: Trial, servers: Sequence[Server], number: int) -> tuple[list[tuple[Turn, list[Figure]]], float]:
        """Odd rounds run in reverse order, which cancels any advantage of being first or last."""
        turns: list[tuple[Turn, list[Figure]]] = [(Turn(server, self.settings, seed=1000 * number), []) for server in servers]
        disturbance = 0.0
        for turn, figures in turns[::-1 if number % 2 else 1]:
            self.host.wait_for_disk(30 * self.settings.scale)
            disturbance = max(disturbance, self.host.disturbance_of(lambda: figures.extend(trial.measure(turn))))
        return turns, disturbance

    def run(self, trial: Trial, rounds: int | None = None) -> Result:
        """A round counts for all servers or for none, since ratios are taken within it."""
        servers = [server for server in self.servers if server.is_cairn or not trial.cairn_only]
        result, began = Result({server.name: [] for server in servers}), time.monotonic()
        counts: dict[str, collections.Counter[str]] = collections.defaultdict(collections.Counter)
        number = 0
        while number < (rounds or trial.rounds):
            try:
                with contextlib.redirect_stdout(sys.stderr):  # A cluster that fails prints its logs.
                    turns, disturbance = self.round(trial, servers, number)
            except Exception as error:  # The other trials still run.
                traceback.print_exc()
                result.failure = f"{type(error).__name__}: {error}"
                break
            if disturbance > MAX_DISTURBANCE and time.monotonic() < self.repeat_until:
                print(f"Others took {disturbance:.0%} of the CPU in round {number + 1}, so it is repeated.", file=sys.stderr)
                result.repeated_rounds += 1
                continue
            for turn, figures in turns:
                result.figures[turn.server.name] += figures
                counts[turn.server.name].update(turn.counts)
            result.disturbance = max(result.disturbance, disturbance)
            number += 1
        result.notes = list(notes(counts))
        if result.disturbance > MAX_DISTURBANCE:
            result.notes.append(f"Other programs or the hypervisor took up to {result.disturbance:.0%} of the CPU.")
        result.seconds = time.monotonic() - began
        return result
