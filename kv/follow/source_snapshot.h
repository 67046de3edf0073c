#pragma once

#include <functional>

#include "kv/follow/scratch.h"
#include "kv/follow/source.h"
#include "kv/migrate/etcd_snapshot.h"

namespace cairn::kv::follow {

// Logs the progress of long work every few seconds, and cancels the work once `check` fails.
Progress LoggedProgress(std::function<absl::Status()> check);

// Downloads a snapshot with everything that etcd acknowledged before this call, into an unlinked file.
absl::StatusOr<etcd::Snapshot> DownloadSnapshot(Source& source, const Scratch& scratch, Progress progress);

}  // namespace cairn::kv::follow
