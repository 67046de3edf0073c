#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "raft/log/disk.h"

namespace cairn::kv {

// Small checksummed text files in the data directory. The first line is "format N"; the last line, "checksum
// ...", covers all preceding bytes.

// Appends the checksum and replaces the file atomically, by renaming a synced temporary file. Durable when OK
// is returned. ResourceExhausted: the file would exceed 1 MiB.
absl::Status ReplaceChecksummed(raft::Disk& disk, const std::string& name, std::string text);

// Returns the whole file, or NotFound. Syncs the directory, because the writer may have been killed between
// its rename and its sync.
absl::StatusOr<std::string> ReadChecksummed(raft::Disk& disk, const std::string& name);

// Verifies `text` and returns all lines after the first, including the checksum. FailedPrecondition: the
// format is above `newest_format`. DataLoss: the text is damaged. Both errors name `path`.
absl::StatusOr<std::string_view> FieldsOf(std::string_view text, std::uint64_t newest_format,
                                          const std::string& path);

// Write and read the lines between the first and the last of a file in format 1.
absl::Status WriteFields(const std::string& directory, const char* name, std::string_view fields);
absl::StatusOr<std::string> ReadFields(const std::string& directory, const char* name);

// Consumes the line "name number" from the front of `text`. Returns false if the line does not match.
bool TakeField(std::string_view& text, std::string_view name, int base, std::uint64_t& number);

}  // namespace cairn::kv
