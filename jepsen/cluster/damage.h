#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "raft/base/rng.h"

namespace cairn::jepsen {

// Simulates a power loss: each sector written since the last sync independently keeps its old or its new
// content.
//
// Create it while the process's syncs are blocked (sync_gate.h), so that the baseline includes all durable
// data. Then let the process write, kill it, and call DropSectors().
class UnsyncedWrites {
 public:
  // Copies `directory` to `copy` as the baseline. REQUIRES: the process is paused.
  static absl::StatusOr<std::unique_ptr<UnsyncedWrites>> Since(const std::string& directory,
                                                               const std::string& copy);
  ~UnsyncedWrites();
  UnsyncedWrites(const UnsyncedWrites&) = delete;
  UnsyncedWrites& operator=(const UnsyncedWrites&) = delete;

  // Reverts random changed sectors and returns their number. REQUIRES: the process has exited.
  absl::StatusOr<std::size_t> DropSectors(Rng& rng) const;

 private:
  UnsyncedWrites(std::string directory, std::string copy)
      : directory_(std::move(directory)), copy_(std::move(copy)) {}

  const std::string directory_;
  const std::string copy_;
  std::map<ino_t, std::string> copies_;  // By inode, which survives a rename.
};

enum class DamageKind : std::uint8_t { kBitFlips, kZeroedBlock, kTruncatedFile, kMissingFile };

struct InjectedDamage {
  std::string description;
  // Writes flipped or zeroed bytes back, even if the file was renamed. False on an I/O error.
  std::function<bool()> undo = [] { return true; };
};

// Damages a nonzero region of a random file with that extension below `directory`. Returns NotFound if there
// is none.
absl::StatusOr<InjectedDamage> DamageFile(const std::string& directory, std::string_view extension,
                                          DamageKind kind, Rng& rng);

}  // namespace cairn::jepsen
