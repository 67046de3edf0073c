#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <string>

#include "kv/store/directory/incoming_files.h"
#include "kv/store/directory/store_home.h"
#include "kv/store/options.h"

namespace cairn::kv {

// A directory with RocksDB stores in it:
//
//   CURRENT          the name of the current store; replaced by a rename
//   store-N/         a store
//   damaged/         the store that the last repair replaced
//   outgoing-N/      a copy that is being sent
//   outgoing-sort-*  a temporary file (ScratchFile)
//   incoming/        files of a snapshot that is being received, *.part the unfinished one
//   incoming/images  the manifest they belong to
//
// What CURRENT does not name is removed when the home is opened, except incoming/, which a later transfer may
// go on with until ForgetIncoming(). Data loss, and nothing is removed, if CURRENT names nothing while there
// is something it should name. Thread-safe.
class DiskHome final : public StoreHome, public IncomingTarget {
 public:
  DiskHome(std::string directory, const StoreOptions& options)
      : directory_(std::move(directory)), options_(options) {}

  // The directory of the current store; changes nothing. Data loss if there is none.
  static absl::StatusOr<std::string> CurrentIn(const std::string& directory);

  absl::StatusOr<OpenedStore> OpenCurrent() override;
  absl::StatusOr<std::unique_ptr<StoreImage>> MakeImage(const OpenedStore& store) override;
  absl::StatusOr<std::unique_ptr<IncomingStore>> Receive(const ImageManifest& manifest) override;

  void ForgetIncoming(absl::FunctionRef<bool(std::string_view position)> obsolete) override;

  // In place of OpenCurrent(), for a store that may not open: the next store received replaces it, and it
  // is kept as damaged/. Not thread-safe.
  absl::Status OpenForRepair();

  [[nodiscard]] const std::string& directory() const override { return directory_; }
  [[nodiscard]] absl::StatusOr<OpenedStore> OpenStore(const std::string& name) const override;
  [[nodiscard]] std::string NewName(const char* prefix) override;
  absl::Status PointTo(const std::string& name) override;

 private:
  void ReserveNumberOf(std::string_view name);

  const std::string directory_;
  const StoreOptions options_;
  std::atomic<std::uint64_t> last_number_{0};
  std::string damaged_;  // The store that is being replaced by a repair, if there is one.
};

}  // namespace cairn::kv
