#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kv/backup/sha256.h"

namespace cairn::ctl {

// A backup on its way into a file: whole blocks and, at the end, the SHA-256 of them. It gathers in
// FILE.part, and FILE is what it was before until Finish() has found all of it there. Destroying it removes
// what is not finished. For cairn's backups and etcd's.
class SnapshotFile {
 public:
  // Readable by its owner only: it holds all there is in the store.
  static absl::StatusOr<std::unique_ptr<SnapshotFile>> Create(const std::string& path);
  ~SnapshotFile();
  SnapshotFile(const SnapshotFile&) = delete;
  SnapshotFile& operator=(const SnapshotFile&) = delete;

  absl::Status Append(std::string_view bytes);
  // Durable under its name when OK is returned. DataLoss: it ends too soon, or is not what was sent.
  absl::Status Finish();

 private:
  explicit SnapshotFile(std::string path) : path_(std::move(path)), part_(path_ + ".part") {}

  // All but the last `keep` bytes of what waits.
  absl::Status Write(std::size_t keep);

  const std::string path_;
  const std::string part_;
  std::string waiting_;  // Not yet written: the last of it may be the digest.
  std::uint64_t written_ = 0;
  std::uint64_t synced_ = 0;  // Of them.
  kv::Sha256 digest_;         // Of what was written.
  bool finished_ = false;
};

}  // namespace cairn::ctl
