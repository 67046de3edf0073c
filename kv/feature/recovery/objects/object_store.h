#pragma once

#include <absl/status/statusor.h>
#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/base/status.h"

namespace cairn::kv::recovery {

// Destroying it before Commit() discards the object. After an error it can only be destroyed.
class ObjectWriter {
 public:
  virtual ~ObjectWriter() = default;
  virtual absl::Status Append(std::string_view bytes) = 0;
  // Makes the whole object visible and durable, and replaces one of the same name. After an error the object
  // may still appear, even later, but never in part.
  virtual absl::Status Commit() = 0;
};

// Passes the bytes to a function. Its owner makes them durable.
class ForwardingWriter final : public ObjectWriter {
 public:
  explicit ForwardingWriter(std::function<absl::Status(std::string_view)> append)
      : append_(std::move(append)) {}
  absl::Status Append(std::string_view bytes) override { return append_(bytes); }
  absl::Status Commit() override { return absl::OkStatus(); }

 private:
  const std::function<absl::Status(std::string_view)> append_;
};

class ObjectReader {
 public:
  virtual ~ObjectReader() = default;
  // Returns the next piece, of a few MiB at most. It is empty only at the end.
  virtual absl::StatusOr<std::string> Next() = 0;
};

// The error for an object in a storage class such as Glacier, which can be listed and deleted but not read.
absl::Status ColdObjectError(std::string_view message);
[[nodiscard]] bool IsColdObject(const absl::Status& status);

struct ObjectInfo {
  std::string name;
  std::uint64_t stored_bytes = 0;  // Includes the overhead of encryption.
};

// Named byte strings in a directory or a bucket. A name is a relative path whose parts do not start with a
// dot. Thread-safe; a reader or writer is not, and must not outlive its store. Every call has a timeout.
//
// NotFound means that the object is missing, DataLoss that it is damaged, and FailedPrecondition that the key
// is wrong, missing or unexpected. Any other error is about the destination. No message has a secret.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // `expected_bytes` is an estimate, or 0. It lets a directory without enough space fail early.
  virtual absl::StatusOr<std::unique_ptr<ObjectWriter>> Write(const std::string& name,
                                                              std::uint64_t expected_bytes) = 0;
  virtual absl::StatusOr<std::unique_ptr<ObjectReader>> Read(const std::string& name) = 0;
  // The objects, at any depth, whose names start with `prefix`, in byte order of their names.
  virtual absl::StatusOr<std::vector<ObjectInfo>> ListAll(const std::string& prefix) = 0;
  // The folders directly in `folder`, sorted and without slashes. `folder` is empty or ends with a slash.
  virtual absl::StatusOr<std::vector<std::string>> ListFolders(const std::string& folder) = 0;
  // OK if the object is missing.
  virtual absl::Status Delete(const std::string& name) = 0;
  // As Delete() for each, in any order and with few requests. After an error, any of them may be left.
  virtual absl::Status DeleteAll(const std::vector<std::string>& names) {
    for (const std::string& name : names) CAIRN_RETURN_IF_ERROR(Delete(name));
    return absl::OkStatus();
  }
  // Discards what crashed writers left in `folder`, at any depth, before the time `before`.
  virtual absl::Status DiscardUnfinished(const std::string& folder, absl::Time before) = 0;
  // Leaves about one second for the present calls and all later ones together.
  virtual void Cancel() = 0;
  // How many objects a sequential reader should request early, to hide the destination's latency.
  [[nodiscard]] virtual std::size_t read_ahead() const { return 0; }

  absl::Status Put(const std::string& name, std::string_view bytes) {
    CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<ObjectWriter> writer, Write(name, bytes.size()));
    CAIRN_RETURN_IF_ERROR(writer->Append(bytes));
    return writer->Commit();
  }

  // An object above `max_bytes` counts as damaged.
  absl::StatusOr<std::string> Get(const std::string& name, std::size_t max_bytes) {
    CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<ObjectReader> reader, Read(name));
    for (std::string bytes; bytes.size() <= max_bytes;) {
      CAIRN_ASSIGN_OR_RETURN(const std::string piece, reader->Next());
      if (piece.empty()) return bytes;
      bytes += piece;
    }
    return absl::DataLossError(name + " is larger than " + std::to_string(max_bytes) + " bytes");
  }
};

struct ObjectStoreOptions {
  std::string url;                             // s3://BUCKET/PREFIX, file:///PATH, or a path.
  std::string key_file = {};                   // Empty: objects are not encrypted.
  absl::Duration timeout = absl::Seconds(30);  // The longest time without progress.
  std::uint64_t keep_free_bytes = 0;           // Raised to 512 MiB, or to half of a file system below 1 GiB.
  std::string essential_folder = {};           // This folder's objects may use that space.
};

struct ObjectRange {
  std::string bytes = {};
  std::uint64_t object_bytes = 0;
  std::string version = {};  // Changes when the object is replaced.
};

using FetchRange = std::function<absl::StatusOr<ObjectRange>(std::uint64_t offset)>;

// Reads an object with one call for each range, the first at once. Never mixes two versions: Aborted if
// the object is replaced. `fetch` runs on the reader's thread.
absl::StatusOr<std::unique_ptr<ObjectReader>> ReadInRanges(std::string name, FetchRange fetch);

}  // namespace cairn::kv::recovery
