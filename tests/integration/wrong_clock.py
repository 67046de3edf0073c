"""Starts a member whose wall clock is wrong."""

import os
import subprocess
import unittest.mock

SOURCE = """
#include <dlfcn.h>
#include <time.h>
int clock_gettime(clockid_t clock, struct timespec* time) {
  static int (*real)(clockid_t, struct timespec*);
  if (!real) real = dlsym(RTLD_NEXT, "clock_gettime");
  const int result = real(clock, time);
  if (clock == CLOCK_REALTIME) time->tv_sec += OFFSET;
  return result;
}
"""


def start_with_offset(node, seconds):
    """The member reads a time that is so far ahead of the kernel's, which still times its waits."""
    library = node.cluster.directory / f"clock{seconds}.so"
    if not library.exists():
        subprocess.run(["cc", "-shared", "-fPIC", "-D_GNU_SOURCE", f"-DOFFSET={seconds}", "-o", library, "-xc", "-"],
                       input=SOURCE, text=True, check=True, timeout=120)
    asan = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    with unittest.mock.patch.dict(os.environ, LD_PRELOAD=str(library), ASAN_OPTIONS=asan):
        node.start()
