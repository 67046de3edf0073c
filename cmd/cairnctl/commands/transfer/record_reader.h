#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>

#include "cmd/cairnctl/commands/transfer/json_scanner.h"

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

// Reads the input of `import`, and holds one key at a time. Objects follow each other or stand in arrays,
// with any white space and byte order marks between them. Their fields show their format:
//
// - cairnctl's has text, or base64 in fields that say so.
// - Consul's has "flags", and its values are base64.
// - etcdctl's is one object for a whole response, with base64 keys and values in "kvs".
//
// Any other field is an error, because it shows that the file is another tool's, whose values may be base64.
class RecordReader {
 public:
  // What the file has that an import loses.
  struct Losses {
    std::int64_t consul_flags = 0;  // The keys whose flags are not 0.
    bool limited = false;           // The last response of etcdctl lacks keys of its range.
  };

  explicit RecordReader(std::FILE* file) : scanner_(file) {}  // `file` must outlive it.

  // Returns nullopt at the end. An error names the line, but quotes no value, which may be a secret.
  absl::StatusOr<std::optional<KeyRecord>> Next();

  [[nodiscard]] std::uint64_t bytes_read() const { return scanner_.bytes_read(); }
  [[nodiscard]] const Losses& losses() const { return losses_; }

 private:
  absl::StatusOr<std::optional<KeyRecord>> Read();
  // Consumes the input up to the next opening brace. Returns false at the end.
  absl::StatusOr<bool> FindObject();
  // Consumes the opening brace and the first name.
  absl::StatusOr<std::string> OpenObject();
  // Each starts after the `name` of a field.
  absl::StatusOr<KeyRecord> ReadRecord(std::string name);
  absl::Status ReadResponseUpToKeys(std::string name);
  absl::Status CloseResponseKeys();
  absl::StatusOr<KeyRecord> ReadResponseKey();

  JsonScanner scanner_;
  RecordPosition position_{.line = 0};
  bool in_array_ = false;
  std::optional<bool> array_is_consul_;  // Known after its first object.
  bool in_response_keys_ = false;
  bool has_response_values_ = false;
  Losses losses_;
};

}  // namespace cairn::ctl
