#pragma once

#include <absl/status/statusor.h>

#include <set>
#include <string>
#include <string_view>

#include "kv/feature/etcd/format/etcd_snapshot.h"

namespace cairn::kv::etcd {

// The file that marks a data directory whose etcd files cairnd has taken over.
inline constexpr char kConvertedFile[] = "converted-from-etcd";

// Opens a file with the shared lock that keeps etcd from starting. FailedPrecondition: etcd is using it.
absl::StatusOr<std::unique_ptr<recovery::BackupBytesInput>> OpenLocked(const std::string& path);

// The file names of the write-ahead log's segments, oldest first. Empty if `directory` cannot be read.
std::set<std::string> ListWalSegments(const std::string& directory);

// A bbolt file starts with the ID of its first page.
inline bool StartsLikeDatabase(std::string_view head) { return head.starts_with(std::string(8, '\0')); }

// Whether `path` is a directory, or a file that starts like a bbolt file.
bool IsSource(const std::string& path);

// Opens a snapshot file or a data directory, read-only. A directory is rejected unless its database provably
// holds every acknowledged write. The result holds a lock that keeps etcd from starting on it. Blocks while
// it verifies the files, and calls `progress` on the calling thread.
absl::StatusOr<Snapshot> OpenSource(const std::string& path, recovery::BackupDigest digest,
                                    const Progress& progress);

}  // namespace cairn::kv::etcd
