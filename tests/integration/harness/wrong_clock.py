"""Starts processes whose wall clock is wrong."""

import contextlib
import os
import unittest.mock

from harness.programs import run

SOURCE = """
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* time) {
  const int result = syscall(SYS_clock_gettime, clock, time);
  if (clock == CLOCK_REALTIME) time->tv_sec += OFFSET;
  return result;
}
time_t time(time_t* result) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  return result ? *result = now.tv_sec : now.tv_sec;
}
int gettimeofday(struct timeval* time, void* zone) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  *time = (struct timeval){now.tv_sec, now.tv_nsec / 1000};
  return 0;
}
"""


@contextlib.contextmanager
def shifted_clock(directory, seconds):
    """Processes that start meanwhile read a time that is so far ahead of the kernel's, which still times their waits."""
    library = directory / "clock.so"
    run("cc", "-shared", "-fPIC", f"-DOFFSET={seconds}", "-o", library, "-xc", "-", stdin=SOURCE)
    asan = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    with unittest.mock.patch.dict(os.environ, LD_PRELOAD=str(library), ASAN_OPTIONS=asan):
        yield
