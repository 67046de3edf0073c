#pragma once

#include <vector>

#include "raft/base/types.h"
#include "raft/core/member_config.h"

namespace cairn::raft {

// The configurations in the log, and the one that precedes them. The latest is in effect, committed or not
// (thesis 4.1). Truncating its entry restores the previous one.
class ConfigHistory {
 public:
  ConfigHistory(Index base, MemberConfig config) : configs_{{base, std::move(config)}} {}

  // The entry at `index` carries `config`. REQUIRES: index > last_changed().
  void Add(Index index, MemberConfig config);

  // Drops the changes at and after `from`. Returns whether there were any. REQUIRES: from > the base.
  bool Truncate(Index from);

  // Makes the configuration in effect at `index` the base.
  void CompactTo(Index index);

  void Restart(Index base, MemberConfig config);

  [[nodiscard]] const MemberConfig& current() const { return configs_.back().config; }
  [[nodiscard]] Index last_changed() const { return configs_.back().index; }  // The index of current().
  [[nodiscard]] const MemberConfig& At(Index index) const;                    // REQUIRES: index >= the base.

 private:
  struct Change {
    Index index;
    MemberConfig config;
  };
  // Invariant: not empty, indexes ascend. The first is the base, in effect before the log's first entry.
  std::vector<Change> configs_;
};

}  // namespace cairn::raft
