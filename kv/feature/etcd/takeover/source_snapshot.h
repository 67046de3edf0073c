#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "kv/feature/etcd/format/etcd_snapshot.h"
#include "kv/feature/etcd/takeover/source.h"
#include "kv/store/reader.h"

namespace cairn::kv::etcd::takeover {

// Where temporary files go: the arguments of ScratchFile::Open().
struct Scratch {
  std::string path;
  std::uint64_t reserve_bytes = 0;
};

// Logs the progress of long work every few seconds, and cancels the work once `check` fails.
Progress LoggedProgress(std::function<absl::Status()> check);

// Downloads a snapshot with everything that etcd acknowledged before this call, into an unlinked file.
// Blocks; any thread.
absl::StatusOr<Snapshot> DownloadSnapshot(Source& source, const Scratch& scratch, Progress progress);

// The live keys of a snapshot as hashes, about 40 bytes each. One thread.
class SnapshotKeys {
 public:
  // Reads the keys as of revision `at`, or of the snapshot's own if that is lower.
  static absl::StatusOr<SnapshotKeys> Read(Snapshot& snapshot, Revision at = Revision{INT64_MAX});

  [[nodiscard]] Revision revision() const { return revision_; }
  [[nodiscard]] bool Contains(std::string_view key) const { return records_.contains(HashOfKey(key)); }
  // Compares keys, values, revisions, versions and leases. FailedPrecondition names a difference.
  absl::Status Compare(Reader& reader, const Progress& progress) const;

 private:
  using KeyHash = std::pair<std::uint64_t, std::uint64_t>;
  static KeyHash HashOfKey(std::string_view key);

  Revision revision_;
  absl::flat_hash_map<KeyHash, std::uint64_t> records_;
};

// Visits the store's live keys at `revision`, in order.
absl::Status ScanKeys(Reader& reader, Revision revision,
                      absl::FunctionRef<absl::Status(const KeyValueView&)> visit);

}  // namespace cairn::kv::etcd::takeover
