#include "tests/sim/damage.h"

#include <algorithm>
#include <string>
#include <vector>

#include "raft/base/assert.h"
#include "raft/log/metadata.h"

namespace cairn::sim {

void DamageLogFile(raft::SimDisk& disk, FileDamage kind, Rng& rng) {
  std::vector<std::string> segments = disk.List().value();
  std::erase_if(segments, [](const std::string& name) { return !raft::GenerationOf(name); });
  std::string name = rng.Chance(1, 2) ? segments.back() : segments[rng.Below(segments.size())];
  if (rng.Chance(1, 16)) name = raft::kLogMetadataFile;

  std::string bytes = disk.Contents(name);
  const std::uint64_t used = bytes.find_last_not_of('\0') + 1;
  const std::uint64_t at =
      used - 1 - rng.Below(rng.Chance(1, 2) ? used : std::min<std::uint64_t>(used, 1000));
  switch (kind) {
    case FileDamage::kFlippedBit:
      bytes[at] = static_cast<char>(bytes[at] ^ (1 << rng.Below(8)));
      break;
    case FileDamage::kZeroedBlock: {
      const std::uint64_t block = rng.Chance(1, 2) ? 512 : 4096;
      const std::uint64_t begin = at / block * block;
      std::fill_n(bytes.data() + begin, std::min(block, bytes.size() - begin), '\0');
      break;
    }
    case FileDamage::kTruncated:
      bytes.resize(at);
      break;
    case FileDamage::kMissing:
      CAIRN_ASSERT(disk.Remove(name).ok() && disk.SyncDirectory().ok(), "cannot remove {}", name);
      return;
  }
  disk.Put(name, std::move(bytes));
}

}  // namespace cairn::sim
