#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cmd/cairnctl/cli/command.h"
#include "kv/feature/etcd/format/backup_file.h"
#include "kv/feature/recovery/backup/backup_format.h"
#include "raft/base/unique_fd.h"

namespace cairn::ctl {

// Writes a downloaded cairn or etcd backup: whole blocks followed by their SHA-256. Data goes to FILE.part,
// which replaces FILE only once Finish() has verified it. The destructor removes an unfinished file.
//
// "-", a pipe, a device and a descriptor such as /dev/stdout are streams. They get the data directly, and the
// SHA-256 only once it is verified.
class SnapshotFileWriter {
 public:
  // The file has mode 0600, because it holds the whole store. Fails while another writer has the same file.
  static absl::StatusOr<std::unique_ptr<SnapshotFileWriter>> Create(
      const std::string& path, const std::optional<kv::recovery::ObjectKey>& key);
  ~SnapshotFileWriter();
  SnapshotFileWriter(const SnapshotFileWriter&) = delete;
  SnapshotFileWriter& operator=(const SnapshotFileWriter&) = delete;

  absl::Status Append(std::string_view bytes);
  // Verifies, syncs and renames the file. Returns DataLoss if it is truncated or fails its checksum.
  absl::Status Finish();

  [[nodiscard]] bool is_stream() const { return part_.empty(); }

 private:
  SnapshotFileWriter(std::string path, std::string part, UniqueFd file)
      : path_(std::move(path)), part_(std::move(part)), file_(std::move(file)) {}

  // Writes all but the last `keep` buffered bytes. With 0, the buffer holds only the SHA-256.
  absl::Status Write(std::size_t keep);
  absl::Status WriteToFile(std::string_view bytes);
  absl::Status Sync();

  const std::string path_;
  const std::string part_;  // Empty for a stream.
  const UniqueFd file_;
  std::unique_ptr<kv::recovery::ObjectWriter> sink_;  // Encrypts if there is a key, and calls WriteToFile().
  std::string buffer_;                                // Unwritten bytes, which may end in the digest.
  std::uint64_t written_ = 0;
  std::uint64_t synced_ = 0;     // The value of written_ at the last sync.
  kv::recovery::Sha256 digest_;  // Covers the written bytes.
};

// The flag of a command that writes or reads a backup.
struct BackupKeyFlag {
  std::string key_file;

  void AddTo(FlagSet& flags) {
    flags.Add("archive-key-file", &key_file, "as cairnd's: the key of an encrypted backup");
  }
};

absl::StatusOr<kv::etcd::BackupFile> OpenBackup(const std::string& path, const std::string& key_file,
                                                kv::recovery::BackupDigest digest,
                                                const kv::Progress& progress);
// Prints what a restore of the backup may lack.
void PrintWarnings(CommandContext& context, kv::etcd::BackupFile& backup);

// Which releases can restore a backup.
struct RestoreNeeds {
  kv::ClusterVersion cluster_version = 0;  // 0: not recorded.
  std::string oldest_release;

  // Without a recorded version, only `program`, which made the backup, is known to restore it.
  static RestoreNeeds Of(kv::ClusterVersion version, std::string_view program);
  [[nodiscard]] std::string Text() const;
};

}  // namespace cairn::ctl
