"""Slow disks for running members, cairn's or etcd's."""

import contextlib
import pathlib
import subprocess
from collections.abc import Iterator, Sequence

from disruption.deployment import Member
from harness.cluster import wait_for


def is_traced(member: Member) -> bool:
    statuses = []
    for thread in pathlib.Path(f"/proc/{member.process.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has ended.
            statuses.append((thread / "status").read_text())
    return not any("TracerPid:\t0\n" in status for status in statuses)


@contextlib.contextmanager
def slow_syncs(members: Sequence[Member], seconds: float) -> Iterator[None]:
    """Each sync takes that much longer. Those that are waiting at the end return at once."""
    journal = members[0].cluster.journal
    journal.add("step", f"syncs of {', '.join(member.name for member in members)} take {seconds} s")
    tracers = [subprocess.Popen(["strace", "-qq", "-f", f"-p{member.process.pid}", "-o/dev/null", "-etrace=fsync,fdatasync",
                                 f"-einject=fsync,fdatasync:delay_enter={round(seconds * 1000)}ms"]) for member in members]
    try:
        try:
            wait_for(lambda: all(map(is_traced, members)), "strace to attach")
        except AssertionError as error:
            raise RuntimeError(str(error)) from error  # An AssertionError would count against the server.
        yield
    finally:
        for tracer in tracers:
            tracer.kill()
        for tracer in tracers:
            tracer.wait()
        journal.add("step", "syncs are fast again")
