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

// What a disk may have of files that were being written when the power went: of every sector that changed
// since the last sync, the old or the new one, whatever became of its neighbours.
//
// Made while no sync of the process returns any more (sync_gate.h): all that it was promised is in the files
// by then. Then it goes on writing for a while, is killed, and loses.
class UnsyncedWrites {
 public:
  // Remembers what is in the directory now, by a copy of it. REQUIRES: the process stands still meanwhile.
  static absl::StatusOr<std::unique_ptr<UnsyncedWrites>> Since(const std::string& directory,
                                                               const std::string& copy);
  ~UnsyncedWrites();
  UnsyncedWrites(const UnsyncedWrites&) = delete;
  UnsyncedWrites& operator=(const UnsyncedWrites&) = delete;

  // Puts old sectors in the place of some new ones. REQUIRES: nobody writes there any more. Returns how many
  // there were.
  absl::StatusOr<std::size_t> Lose(Rng& rng) const;

 private:
  UnsyncedWrites(std::string directory, std::string copy)
      : directory_(std::move(directory)), copy_(std::move(copy)) {}

  const std::string directory_;
  const std::string copy_;
  std::map<ino_t, std::string> copies_;  // By the file, which keeps its number when it is renamed.
};

enum class DamageKind : std::uint8_t { kBitFlips, kZeroedBlock, kTruncatedFile, kMissingFile };

struct Damage {
  std::string description;
  // Writes flipped or zeroed bytes back, even if the file was renamed. False on an I/O error.
  std::function<bool()> undo = [] { return true; };
};

// Damages one file below `directory` with that extension, at a place that holds data. NotFound: there is
// none.
absl::StatusOr<Damage> DamageFile(const std::string& directory, std::string_view extension, DamageKind kind,
                                  Rng& rng);

}  // namespace cairn::jepsen
