#pragma once

#include <memory>
#include <string>

#include "kv/store/directory/store_directory.h"
#include "tests/kv/store/memory/memory_kv.h"

namespace cairn::kv {

// An in-memory StoreDirectory. Flushed data outlives the database, so a second OpenCurrent() simulates a
// restart after power loss. Only MakeImage() is thread-safe.
class MemoryStoreDirectory final : public StoreDirectory {
 public:
  MemoryStoreDirectory() = default;
  explicit MemoryStoreDirectory(std::shared_ptr<MemoryKv> current) : current_(std::move(current)) {}

  absl::StatusOr<OpenedStore> OpenCurrent() override;
  absl::StatusOr<std::unique_ptr<StoreImage>> MakeImage(const OpenedStore& store) override;
  absl::StatusOr<std::unique_ptr<IncomingStore>> Receive(const ImageManifest& manifest) override;
  void DiscardIncoming(absl::FunctionRef<bool(std::string_view position)> obsolete) override;
  [[nodiscard]] bool is_unconfirmed_copy() const override { return is_unconfirmed_copy_; }
  absl::Status MarkUnconfirmedCopy() override {
    is_unconfirmed_copy_ = true;
    return absl::OkStatus();
  }
  void ConfirmCopy() override { is_unconfirmed_copy_ = false; }

  // The current store, for tests that flush it or count writes directly.
  MemoryKv& current() { return *current_; }

 private:
  class Incoming;

  // The data and manifest of an interrupted transfer.
  struct Transfer {
    std::string manifest;
    std::string bytes;
  };

  std::shared_ptr<MemoryKv> current_;
  std::shared_ptr<Transfer> transfer_ = std::make_shared<Transfer>();
  bool is_unconfirmed_copy_ = false;
};

}  // namespace cairn::kv
