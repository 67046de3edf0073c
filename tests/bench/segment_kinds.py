"""What a synced write costs in a file that grows, in one that has its room, and in one that was written before, as the log's segments are.

/usr/bin/python3 tests/bench/segment_kinds.py [FOLDER ON THE DISK IN QUESTION]
"""

import contextlib
import os
import statistics
import sys
import tempfile
import time

FILE_BYTES = 32 << 20
SIZES = [512, 16 << 10]  # A put alone; a group of fifty.
WRITES = 2000
PAGE = bytes(4096)


def fill_with_zeroes(file):
    for offset in range(0, FILE_BYTES, len(PAGE)):
        os.pwrite(file, PAGE, offset)


KINDS = {
    "growing": lambda file: None,
    "allocated": lambda file: os.posix_fallocate(file, 0, FILE_BYTES),
    "zero-filled": fill_with_zeroes,
}


def microseconds(folder, size):
    """Of each write and its sync, by kind. The kinds take turns, so the disk's moods hit all alike."""
    times = {kind: [] for kind in KINDS}
    with contextlib.ExitStack() as stack:
        files = {kind: stack.enter_context(tempfile.TemporaryFile(dir=folder)).fileno() for kind in KINDS}
        for kind, file in files.items():
            KINDS[kind](file)
            os.fsync(file)
        data = os.urandom(size)
        for number in range(WRITES):
            for kind, file in files.items():
                began = time.perf_counter()
                os.pwrite(file, data, number * size)
                os.fdatasync(file)
                times[kind].append((time.perf_counter() - began) * 1e6)
    return times


def main():
    if len(sys.argv) > 2 or not all(map(os.path.isdir, sys.argv[1:])):
        sys.exit(__doc__)
    for size in SIZES:
        for kind, times in microseconds(sys.argv[1] if sys.argv[1:] else None, size).items():
            print(f"{size:6} bytes, {kind:12} median {statistics.median(times):6.0f} us, mean {statistics.mean(times):6.0f} us")


if __name__ == "__main__":
    main()
