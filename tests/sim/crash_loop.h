#pragma once

#include <cstdint>

#include "tests/sim/sim_disk.h"

namespace cairn::sim {

// Opens, writes and crashes a copy of a member's log many times in a row, also during recovery, and asserts
// the guarantees of SegmentedLog each time. Members restart too rarely to meet the bugs that take two or
// three particular crashes in a row. REQUIRES: `disk` holds an undamaged log.
void RunCrashLoop(const raft::SimDisk& disk, std::uint64_t seed);

}  // namespace cairn::sim
