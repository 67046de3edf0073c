#pragma once

#include <cstdint>

#include "raft/base/rng.h"
#include "tests/sim/sim_disk.h"

namespace cairn::sim {

enum class FileDamage : std::uint8_t { kFlippedBit, kZeroedBlock, kTruncated, kMissing };
inline constexpr std::uint64_t kFileDamages = 4;

// Damages one segment, or the metadata file, where it holds data. The end of the log is chosen most often.
void DamageLogFile(raft::SimDisk& disk, FileDamage kind, Rng& rng);

}  // namespace cairn::sim
