#include "kv/store/rocksdb/rocks_errors.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <string>
#include <utility>

#include "kv/model/errors.h"

namespace cairn::kv {

// RocksDB's codes do not separate damage from other failures, so this has to look at its messages.
absl::Status ToError(const rocksdb::Status& status, std::string_view operation) {
  if (status.IsIncomplete()) return errors::WouldBlock();  // Only from cache-only reads.
  const std::string cause = status.ToString();
  const auto mentions = [&cause](std::initializer_list<std::string_view> parts) {
    return std::ranges::any_of(parts, [&](std::string_view part) { return cause.contains(part); });
  };
  const std::string text = fmt::format("RocksDB, {}: {}", operation, cause);
  if (status.IsNoSpace()) return absl::ResourceExhaustedError(text);
  if (status.IsCorruption()) {
    // Any failure to get the size of a table is reported as corruption.
    if (mentions({"IO error: "}) && !mentions({"No such file"})) return absl::InternalError(text);
    // The record has passed its checksum.
    if (mentions({"VersionEdit: unknown tag", "custom field not supported"})) {
      return absl::FailedPreconditionError(text + "; a newer RocksDB wrote this store: start that version");
    }
    return absl::DataLossError(text);
  }
  const bool file_missing =
      status.IsPathNotFound() && mentions({".sst:", ".ldb:", "/MANIFEST-", "/OPTIONS-", "/CURRENT:"});
  const bool manifest_truncated = status.IsInvalidArgument() && mentions({"Column family not found"});
  return file_missing || manifest_truncated ? absl::DataLossError(text) : absl::InternalError(text);
}

namespace {

class BackgroundErrorHandler final : public rocksdb::EventListener {
 public:
  explicit BackgroundErrorHandler(std::function<void(const absl::Status&)> on_damage)
      : on_damage_(std::move(on_damage)) {}

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    // RocksDB removes the partial output and retries after a second.
    if (reason == rocksdb::BackgroundErrorReason::kCompaction && error->IsNoSpace()) {
      *error = rocksdb::Status::OK();
      return;
    }
    *error = rocksdb::Status(*error, rocksdb::Status::kFatalError);
    const absl::Status status = ToStatus(*error, "flushing or compacting");
    if (on_damage_ && absl::IsDataLoss(status)) on_damage_(status);
  }

  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason /*reason*/, rocksdb::Status /*error*/,
                            bool* recover) override {
    *recover = false;
  }

 private:
  const std::function<void(const absl::Status&)> on_damage_;
};

}  // namespace

std::shared_ptr<rocksdb::EventListener> MakeBackgroundErrorHandler(
    std::function<void(const absl::Status&)> on_damage) {
  return std::make_shared<BackgroundErrorHandler>(std::move(on_damage));
}

}  // namespace cairn::kv
