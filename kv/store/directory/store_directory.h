#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "kv/store/ordered_kv.h"
#include "raft/replica/ports.h"

// A store directory holds the current store, incoming snapshots that will replace it, and outgoing images.
// Implemented by DiskStoreDirectory and, for tests, MemoryStoreDirectory.
namespace cairn::kv {

struct OpenedStore {
  std::shared_ptr<OrderedKv> kv;  // Shared with an in-memory directory, to survive simulated crashes.
  std::string name;
  // Removes the files of a replaced, closed store. Best effort: the next OpenCurrent() retries. May outlive
  // the StoreDirectory, as responses that reference the store may.
  std::function<void()> remove;
  // The path prefix of temporary files; OpenCurrent() removes leftovers. If empty, they are kept in memory.
  std::string scratch = {};
};

// A checkpoint of a store: files in a fixed order, the most stable first. Destroying it removes the files.
// Not thread-safe.
class StoreImage {
 public:
  using FileInfo = raft::SnapshotSource::FileInfo;
  virtual ~StoreImage() = default;
  [[nodiscard]] virtual const std::vector<FileInfo>& files() const = 0;
  // Identifies the source store. Files with the same name, size and origin have the same content.
  [[nodiscard]] virtual const std::string& origin() const = 0;
  // Reading the end of a table verifies its checksums. A mismatch returns DataLoss and calls `on_damage`.
  virtual absl::Status Read(std::size_t file, std::uint64_t offset, std::size_t length, std::string& out) = 0;
  // Opens the image for reading. The result must not outlive the image.
  virtual absl::StatusOr<std::shared_ptr<OrderedKv>> Open() = 0;
};

// A store that is being received file by file. Destroying it before MakeCurrent() keeps the received data for
// a later attempt. Not thread-safe.
class IncomingStore {
 public:
  using Position = raft::SnapshotSink::Position;
  virtual ~IncomingStore() = default;
  [[nodiscard]] virtual Position next() const = 0;
  // REQUIRES: at == next().
  virtual absl::Status Write(Position at, std::string_view bytes) = 0;
  // Syncs and opens the completely received store, without making it current.
  virtual absl::StatusOr<OpenedStore> Open() = 0;
  // Durably makes this store current. REQUIRES: Open() succeeded.
  virtual absl::Status MakeCurrent() = 0;
};

struct ImageManifest {
  std::string origin;
  std::string position;  // The log position; distinguishes images of one origin.
  std::vector<StoreImage::FileInfo> files;

  [[nodiscard]] std::string Encode() const;
  // Parses untrusted input. Rejects malformed lines, duplicates and names that are not plain file names.
  static absl::StatusOr<ImageManifest> Decode(std::string_view bytes);
};

class StoreDirectory {
 public:
  virtual ~StoreDirectory() = default;
  // Opens the current store, creating it if there is none, and removes the leftovers of crashes.
  virtual absl::StatusOr<OpenedStore> OpenCurrent() = 0;
  // Any thread.
  virtual absl::StatusOr<std::unique_ptr<StoreImage>> MakeImage(const OpenedStore& store) = 0;
  // Starts a transfer, resuming an earlier one of the same or an overlapping image. Only one may be in
  // flight.
  virtual absl::StatusOr<std::unique_ptr<IncomingStore>> Receive(const ImageManifest& manifest) = 0;
  // Removes the files of an interrupted transfer if its position is `obsolete`. Best effort. REQUIRES: no
  // transfer is in flight.
  virtual void DiscardIncoming(absl::FunctionRef<bool(std::string_view position)> obsolete) = 0;

  // Whether the current store comes from a peer's snapshot, and the voters have not confirmed its digest
  // since (docs/internals/integrity.md). Any thread.
  [[nodiscard]] virtual bool is_unconfirmed_copy() const = 0;
  // Durable when OK is returned. Call before a peer's snapshot becomes current.
  virtual absl::Status MarkUnconfirmedCopy() = 0;
  virtual void ConfirmCopy() = 0;  // A crash may undo it.
};

}  // namespace cairn::kv
