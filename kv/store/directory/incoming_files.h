#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>

#include "kv/store/directory/store_directory.h"

namespace cairn::kv {

// The operations that IncomingFiles needs from the directory that holds the stores.
class IncomingTarget {
 public:
  virtual ~IncomingTarget() = default;
  [[nodiscard]] virtual const std::string& directory() const = 0;
  [[nodiscard]] virtual absl::StatusOr<OpenedStore> OpenStore(const std::string& name) const = 0;
  [[nodiscard]] virtual std::string NewName(const char* prefix) = 0;
  // Replaces CURRENT. Durable when OK is returned; after an error CURRENT may name either store.
  virtual absl::Status SetCurrent(const std::string& name) = 0;
};

// Receives a snapshot's files into a directory. The incomplete file has the suffix ".part" and is synced at
// every multiple of kSyncBytes, so after a crash it is intact up to the last multiple below its size.
class IncomingFiles final : public IncomingStore {
 public:
  static constexpr std::uint64_t kSyncBytes = 4 << 20;
  static constexpr const char* kIncoming = "incoming";  // Subdirectory of the store directory.
  static constexpr const char* kManifest = "images";    // The manifest's file name.

  // Starts or resumes a transfer. The same image resumes where it stopped; another image of the same origin
  // reuses the common prefix of tables. If the rest does not fit, removes the
  // received files and returns FailedPrecondition.
  static absl::StatusOr<std::unique_ptr<IncomingStore>> Begin(IncomingTarget& target,
                                                              const ImageManifest& manifest);

  [[nodiscard]] Position next() const override { return next_; }
  absl::Status Write(Position at, std::string_view bytes) override;
  absl::StatusOr<OpenedStore> Open() override;
  absl::Status MakeCurrent() override;

 private:
  IncomingFiles(IncomingTarget& target, ImageManifest manifest);

  absl::Status KeepCommonFiles();
  absl::Status FindPosition();
  absl::Status CheckFreeSpace() const;
  absl::Status CompleteFiles();
  // Syncs the incomplete file. On failure, truncates it to `durable` bytes.
  absl::Status SyncPart(std::uint64_t durable);
  [[nodiscard]] std::string PathOf(std::size_t file) const;

  IncomingTarget& target_;
  const ImageManifest manifest_;
  const std::string directory_;
  Position next_;       // Invariant: earlier bytes are written, and durable up to the last sync point.
  std::string opened_;  // The name of the store, once opened.
};

}  // namespace cairn::kv
