#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "kv/store/directory/incoming_files.h"
#include "kv/store/directory/store_directory.h"
#include "kv/store/options.h"

namespace cairn::kv {

// A StoreDirectory of RocksDB stores. Its layout is in docs/formats/store.md.
//
// Opening removes temporary files and the stores that CURRENT does not name. incoming/ stays until
// DiscardIncoming(), so that a transfer can resume. If a store exists but CURRENT names none, opening fails
// with DataLoss and removes nothing. Thread-safe.
class DiskStoreDirectory final : public StoreDirectory, public IncomingTarget {
 public:
  DiskStoreDirectory(std::string directory, const StoreOptions& options)
      : directory_(std::move(directory)), options_(options) {}

  // Returns the path of the current store, or DataLoss if there is none. Read-only.
  static absl::StatusOr<std::string> CurrentIn(const std::string& directory);

  // Whether this class writes a file or folder of that name. It deletes no other.
  static bool IsOwnEntry(std::string_view name);

  absl::StatusOr<OpenedStore> OpenCurrent() override;
  absl::StatusOr<std::unique_ptr<StoreImage>> MakeImage(const OpenedStore& store) override;
  absl::StatusOr<std::unique_ptr<IncomingStore>> Receive(const ImageManifest& manifest) override;

  void DiscardIncoming(absl::FunctionRef<bool(std::string_view position)> obsolete) override;

  [[nodiscard]] bool is_unconfirmed_copy() const override { return is_unconfirmed_copy_; }
  absl::Status MarkUnconfirmedCopy() override;
  void ConfirmCopy() override;

  // Replaces OpenCurrent() when the store may be unreadable. The next received store becomes current, and the
  // old one is kept as damaged/. Not thread-safe.
  absl::Status OpenForRepair();

  [[nodiscard]] const std::string& directory() const override { return directory_; }
  [[nodiscard]] absl::StatusOr<OpenedStore> OpenStore(const std::string& name) const override;
  [[nodiscard]] std::string NewName(const char* prefix) override;
  absl::Status SetCurrent(const std::string& name) override;

 private:
  void ReserveNumberOf(std::string_view name);

  const std::string directory_;
  const StoreOptions options_;
  std::atomic<std::uint64_t> last_number_{0};
  std::atomic<bool> is_unconfirmed_copy_{false};
  std::string damaged_;  // The store that is being replaced by a repair, if there is one.
};

struct StoreCheck {
  std::size_t tables = 0;
  std::vector<std::string> damage;  // One message per finding, with file and offset.
};

// Verifies all checksums of the current store in a DiskStoreDirectory that no process is using. Read-only. An
// error means that the check could not run.
absl::StatusOr<StoreCheck> CheckStore(const std::string& store_directory);

}  // namespace cairn::kv
