#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "kv/feature/recovery/objects/encrypted_store.h"

namespace cairn::kv::recovery {

// An encrypted backup is authenticated with this name, so that its file can have any.
inline constexpr char kBackupObjectName[] = "backup";

// Random access to the bytes of a backup or of an etcd file.
class BackupBytesInput {
 public:
  virtual ~BackupBytesInput() = default;
  [[nodiscard]] virtual const std::string& name() const = 0;  // For messages.
  [[nodiscard]] virtual std::uint64_t size() const = 0;
  // Reads fewer than `length` bytes only at the end of the input.
  virtual absl::Status Read(std::uint64_t offset, std::size_t length, std::string& out) = 0;
};

// NotFound if there is no such file.
absl::StatusOr<std::unique_ptr<BackupBytesInput>> OpenBackupFile(const std::string& path);

// A backup that arrives in pieces. A read must not begin before the previous one, as BackupReader's never do,
// unless ReadAll() was called. Not thread-safe.
class BackupStreamInput final : public BackupBytesInput {
 public:
  using NextPiece = absl::AnyInvocable<absl::StatusOr<std::string>()>;  // Empty at the end.

  BackupStreamInput(std::string name, NextPiece next) : name_(std::move(name)), next_(std::move(next)) {}

  // One of these two sets the size. The first takes it from the header of cairn's format; a stream of another
  // length then fails when it is read. The second keeps the whole stream in memory.
  absl::Status ReadSizeFromHeader();
  absl::Status ReadAll();

  [[nodiscard]] const std::string& name() const override { return name_; }
  [[nodiscard]] std::uint64_t size() const override { return size_.value_or(0); }
  absl::Status Read(std::uint64_t offset, std::size_t length, std::string& out) override;

 private:
  absl::Status Fetch();
  [[nodiscard]] std::uint64_t fetched() const { return start_ + buffer_.size(); }

  const std::string name_;
  NextPiece next_;
  std::optional<std::uint64_t> size_;
  std::string buffer_;
  std::uint64_t start_ = 0;  // The offset of `buffer_`.
  bool ended_ = false;
};

// Whether `path` can be read only in order: "-" for standard input, a pipe, or an encrypted file.
[[nodiscard]] bool IsBackupStream(const std::string& path);
// Decrypts in memory. Without a key it rejects an encrypted backup, and with one any other.
absl::StatusOr<std::unique_ptr<BackupStreamInput>> OpenBackupStream(const std::string& path,
                                                                    const std::optional<ObjectKey>& key);

}  // namespace cairn::kv::recovery
