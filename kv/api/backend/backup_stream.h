#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>

namespace cairn::kv {

enum class SnapshotFormat : std::uint8_t { kCairn, kEtcd };

// Identifies the program version and the member that take a backup.
struct BackupOrigin {
  std::string program;
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::string warning = {};  // What the state may lack.
};

// A store image as the bytes of a file, in cairn's or etcd's format. Not thread-safe. The destructor deletes
// the image, which may block briefly.
class BackupStream {
 public:
  virtual ~BackupStream() = default;

  // Does one short step of the work before the first piece. The other methods require that it returned true.
  virtual absl::StatusOr<bool> Prepare() { return true; }

  // Total size of all pieces that Next() returns.
  [[nodiscard]] virtual std::uint64_t bytes() const = 0;

  // Returns the next piece, usually of about 1 MiB, or an empty string at the end.
  virtual absl::StatusOr<std::string> Next() = 0;

  // Returns the SHA-256 of all pieces, which ends the file. Call once. REQUIRES: Next() reached the end.
  [[nodiscard]] virtual std::string Digest() = 0;
};

}  // namespace cairn::kv
