"""What a running member takes of the machine, as the kernel counts it: proc(5)."""

import contextlib
import os
import pathlib
import time

from harness.cluster import Node

CPUCLOCK_SCHED = 2


def memory(node: Node, name: str) -> int:
    """Bytes, from the process's status."""
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as status:
        for line in status:
            if line.startswith(name + ":"):
                return int(line.split()[1]) * 1024
    raise AssertionError(f"no {name}")


def cpu_seconds(node: Node) -> float:
    """Of all threads since the start. /proc counts in hundredths, so this reads the clock of clock_getcpuclockid(3)."""
    return time.clock_gettime(~node.process.pid << 3 | CPUCLOCK_SCHED)


def bytes_read(node: Node) -> int:
    """Since the start, also from the page cache."""
    return int(pathlib.Path(f"/proc/{node.process.pid}/io").read_text().split("rchar:")[1].split()[0])


def descriptors(node: Node) -> int:
    return len(os.listdir(f"/proc/{node.process.pid}/fd"))


def file_sizes(directory: pathlib.Path, pattern: str = "*") -> list[int]:
    """At any depth, and without the files that are removed meanwhile."""
    sizes = []
    for path in directory.rglob(pattern):
        with contextlib.suppress(FileNotFoundError):
            sizes.append(path.stat().st_size)
    return sizes


def has_work(node: Node) -> bool:
    """Whether a thread runs, or waits for a core or for the disk."""
    tasks = f"/proc/{node.process.pid}/task"
    for task in os.listdir(tasks):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(f"{tasks}/{task}/stat", "rb", 0) as stat:
            if stat.read(128).rpartition(b") ")[2][:1] in (b"R", b"D"):
                return True
    return False


def settle(node: Node, quiet_seconds: float, seconds: float = 120) -> None:
    """Waits until the member has done next to nothing for `quiet_seconds`. Its timers keep it from ever doing nothing.

    CPU time alone would take a member that a busy machine or a slow disk holds up for one that has finished.
    """
    deadline = time.monotonic() + seconds
    while True:
        before = cpu_seconds(node)
        time.sleep(quiet_seconds)
        if cpu_seconds(node) - before < quiet_seconds / 50 and not has_work(node):
            return
        if time.monotonic() > deadline:
            raise AssertionError(f"{node.name} still works after {seconds} s without a request")
