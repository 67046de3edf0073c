#pragma once

#include <functional>

#include "kv/etcd/format/etcd_snapshot.h"
#include "kv/etcd/takeover/scratch.h"
#include "kv/etcd/takeover/source.h"

namespace cairn::kv::etcd::takeover {

// Logs the progress of long work every few seconds, and cancels the work once `check` fails.
Progress LoggedProgress(std::function<absl::Status()> check);

// Downloads a snapshot with everything that etcd acknowledged before this call, into an unlinked file.
// Blocks; any thread.
absl::StatusOr<Snapshot> DownloadSnapshot(Source& source, const Scratch& scratch, Progress progress);

}  // namespace cairn::kv::etcd::takeover
