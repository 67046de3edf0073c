"""Starts a member whose wall clock is wrong."""

import os
import subprocess
import unittest.mock

SOURCE = """
#include <chrono>
#include <ctime>
std::chrono::system_clock::time_point std::chrono::system_clock::now() noexcept {
  timespec time;
  clock_gettime(CLOCK_REALTIME, &time);
  return time_point(seconds(time.tv_sec) + nanoseconds(time.tv_nsec) - hours(1));
}
"""


def start_an_hour_behind(node):
    library = node.cluster.directory / "slow_clock.so"
    subprocess.run(["c++", "-shared", "-fPIC", "-o", library, "-xc++", "-"], input=SOURCE, text=True, check=True, timeout=120)
    asan = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    with unittest.mock.patch.dict(os.environ, LD_PRELOAD=str(library), ASAN_OPTIONS=asan):
        node.start()
