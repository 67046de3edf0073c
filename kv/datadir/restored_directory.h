#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <string>

#include "kv/backup/backup_reader.h"
#include "kv/backup/restore_store.h"
#include "kv/config/settings.h"
#include "kv/datadir/identity.h"

namespace cairn::node {

struct RestoredMember {
  Identity identity;
  kv::RestoredStore store;
};

// Makes the data directory of a member that begins a new cluster with the state of a backup: store, log,
// identity. A cairnd that is given the same settings then starts on it. Every first member of the cluster is
// restored so, each with its own settings, from the same backup with the same `revision_bump`.
//
// FailedPrecondition: the directory, or that of the log, is not empty. The identity is written last: what is
// left of a restore that was killed is no member to cairnd, and makes way for the next restore. Durable when
// OK is returned. REQUIRES: nobody has read blocks from `backup`.
absl::StatusOr<RestoredMember> RestoreDirectory(const Settings& settings, kv::BackupReader& backup,
                                                std::int64_t revision_bump);

// The same with a store from another source.
using MakeStore = absl::FunctionRef<absl::StatusOr<kv::RestoredContents>(const std::string& directory,
                                                                         const kv::RestoreOptions& options)>;
absl::StatusOr<RestoredMember> RestoreDirectory(const Settings& settings, MakeStore make_store,
                                                std::int64_t revision_bump);

}  // namespace cairn::node
