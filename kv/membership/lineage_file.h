#pragma once

#include <string>

#include "kv/datadir/data_directory.h"
#include "raft/lineage/lineage.h"

// The file `lineage` of the data directory (docs/formats/data-directory.md).
namespace cairn::kv {

// Atomic, and durable when OK is returned.
absl::Status RecordLineage(const DataDirectory& directory, const raft::Lineage& lineage);

// Empty if the file is missing, damaged, or was written under another cluster ID or incarnation.
raft::Lineage ReadLineage(const std::string& directory, const DirectoryOwner& identity);
inline raft::Lineage ReadLineage(const DataDirectory& directory) {
  return ReadLineage(directory.path(), directory.identity());
}

}  // namespace cairn::kv
