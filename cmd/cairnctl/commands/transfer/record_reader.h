#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>

namespace cairn::ctl {

// One key of an export.
struct KeyRecord {
  std::string key;
  std::string value;
  std::int64_t lease = 0;
  std::optional<std::int64_t> ttl;  // The seconds that the key had left; 0 if its lease had ended.
  std::uint64_t line = 0;           // Where its object starts.
};

// Reads the input of `import`, and holds one object at a time. The objects follow each other or stand in
// arrays, with any white space and byte order marks between them.
class RecordReader {
 public:
  explicit RecordReader(std::FILE* file) : file_(file) {}  // `file` must outlive it.

  // Returns nullopt at the end. An error names the line, but quotes no value, which may be a secret.
  absl::StatusOr<std::optional<KeyRecord>> Next();

  [[nodiscard]] std::uint64_t bytes_read() const { return bytes_read_; }

 private:
  int Get();
  // Consumes the input through the next opening brace. Returns false at the end.
  absl::StatusOr<bool> FindObject();
  // Returns the text of the object that FindObject() found. Only its extent is checked.
  absl::StatusOr<std::string> TakeObject();

  std::FILE* const file_;
  std::uint64_t line_ = 1;
  std::uint64_t bytes_read_ = 0;
  bool in_array_ = false;
};

}  // namespace cairn::ctl
