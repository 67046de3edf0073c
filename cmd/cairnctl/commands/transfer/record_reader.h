#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>

namespace cairn::ctl {

// Where an object starts.
struct RecordPosition {
  std::uint64_t line = 1;
  std::uint64_t in_line = 1;  // A dump has all keys on one line.

  [[nodiscard]] std::string Text() const;
};

// One key of an export.
struct KeyRecord {
  std::string key;
  std::string value;
  std::int64_t lease = 0;
  std::optional<std::int64_t> ttl;  // The seconds that the key had left; 0 if its lease had ended.
  RecordPosition position;
  std::int64_t dropped_lease = 0;  // The file's, if the user has asked to take the key from it.
};

// Which fields are base64 in an object that has nothing to show its format.
enum class Base64Fields : std::uint8_t { kNone, kValues, kAll };

// What a file has that an import loses.
struct RecordLosses {
  Base64Fields likely_base64 = Base64Fields::kNone;  // Of the fields that were read as text.
  std::int64_t consul_flags = 0;                     // The keys whose flags are not 0.
  bool limited = false;                              // The last response of etcdctl lacks keys of its range.
};

// Reads the input of `import`, and holds one key at a time. Objects follow each other or stand in arrays,
// with any white space and byte order marks between them. Their fields show their format:
//
// - cairnctl's has text, or base64 in fields that say so.
// - Consul's has "flags", and its values are base64.
// - etcdctl's is one object for a whole response, with base64 keys and values in "kvs".
//
// An object without "revision", "flags" or a base64 field may be any tool's, and is decoded as `base64` says.
// An unknown field is an error, because it shows that the file is another tool's, whose values may be base64.
// An error names the line, but quotes no value, which may be a secret. One of `visit` is returned as it is.
absl::StatusOr<RecordLosses> ReadRecords(std::FILE* file, absl::FunctionRef<absl::Status(KeyRecord&)> visit,
                                         Base64Fields base64 = Base64Fields::kNone);

}  // namespace cairn::ctl
