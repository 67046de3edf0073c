#include "kv/recovery/archive/base_backup.h"

#include "raft/base/assert.h"
#include "raft/log/entropy.h"

namespace cairn::kv::recovery::archive {
namespace {

// BackupReader never reads before its previous offset, so a download can serve it.
class BaseInput final : public BackupBytesInput {
 public:
  BaseInput(std::unique_ptr<ObjectReader> reader, std::string name, std::uint64_t size,
            const Progress& progress)
      : reader_(std::move(reader)), name_(std::move(name)), size_(size), progress_(progress) {}

  [[nodiscard]] const std::string& name() const override { return name_; }
  [[nodiscard]] std::uint64_t size() const override { return size_; }

  absl::Status Read(std::uint64_t offset, std::size_t length, std::string& out) override {
    CAIRN_ASSERT(offset >= start_ && offset <= start_ + buffer_.size(), "read at {} after {}", offset,
                 start_);
    while (start_ + buffer_.size() < offset + length) {
      buffer_.erase(0, offset - start_);
      start_ = offset;
      const absl::StatusOr<std::string> piece = reader_->Next();
      if (!piece.ok()) return ObjectError(name_, piece.status());
      if (piece->empty()) return ObjectError(name_, absl::DataLossError("it is truncated"));
      buffer_ += *piece;
    }
    out.assign(buffer_, offset - start_, length);
    return progress_("reading a base backup", offset, size_);
  }

 private:
  const std::unique_ptr<ObjectReader> reader_;
  const std::string name_;
  const std::uint64_t size_;
  const Progress& progress_;
  std::string buffer_;
  std::uint64_t start_ = 0;  // The offset of `buffer_`.
};

absl::Status UploadBase(ObjectStore& objects, const std::string& name, std::unique_ptr<BackupSource> source,
                        const Progress& progress) {
  CAIRN_ASSIGN_OR_RETURN(const auto object, objects.Write(name, source->file_bytes()));
  std::uint64_t written = 0;
  const auto append = [&](const std::string& piece) {
    CAIRN_RETURN_IF_ERROR(progress("writing a base backup", written, source->file_bytes()));
    written += piece.size();
    return object->Append(piece);
  };
  CAIRN_RETURN_IF_ERROR(source->CopyTo(append));
  return object->Commit();
}

}  // namespace

pb::Position PositionOf(const schema::StateRow& state, WallTime time) {
  pb::Position position;
  position.set_revision(state.revision.value());
  position.set_time(time.value());
  position.set_index(state.applied.index.value());
  position.set_term(state.applied.term.value());
  position.set_keys(state.live_keys);
  return position;
}

absl::StatusOr<pb::Base> WriteBase(ObjectStore& objects, const pb::Manifest& manifest,
                                   std::unique_ptr<BackupSource> source, WallTime time,
                                   const Progress& progress) {
  pb::Base base;
  base.set_id(RandomNonZero());
  base.set_bytes(source->file_bytes());
  *base.mutable_position() = PositionOf(source->state(), time);
  base.mutable_position()->set_segment(EndOf(manifest).segment());
  const std::string name = BaseName(manifest.history(), base);
  absl::Status status = UploadBase(objects, name, std::move(source), progress);
  if (status.ok()) status = VerifyBase(objects, manifest.history(), base, progress);
  if (status.ok()) return base;
  objects.Delete(name).IgnoreError();  // Retention deletes it otherwise.
  return status;
}

absl::StatusOr<std::uint64_t> ReadBaseHeader(ObjectStore& objects, std::uint64_t history, pb::Base& base) {
  const std::string name = BaseName(history, base);
  const auto damaged = [&](const absl::Status& cause) {
    return ObjectError(name, absl::DataLossError(cause.message()));
  };
  auto object = objects.Read(name);
  if (!object.ok()) return ObjectError(name, object.status());
  const Progress progress = IgnoreProgress;
  BaseInput input(*std::move(object), name, 0, progress);
  std::string head;
  CAIRN_RETURN_IF_ERROR(input.Read(0, kBackupPreludeBytes, head));
  const absl::StatusOr<std::size_t> head_bytes = BackupHeaderBytes(head);
  if (!head_bytes.ok()) return damaged(head_bytes.status());
  CAIRN_RETURN_IF_ERROR(input.Read(0, *head_bytes, head));
  const absl::StatusOr<BackupInfo> info = DecodeBackupHeader(head);
  if (!info.ok()) return damaged(info.status());
  base.set_bytes(BackupBytes(*info, head.size()) + Sha256::kBytes);
  base.mutable_position()->set_revision(info->revision.value());
  base.mutable_position()->set_keys(info->keys);
  return info->cluster_id;
}

absl::StatusOr<std::unique_ptr<BackupReader>> OpenBase(ObjectStore& objects, std::uint64_t history,
                                                       const pb::Base& base, const Progress& progress) {
  const std::string name = BaseName(history, base);
  auto object = objects.Read(name);
  if (!object.ok()) return ObjectError(name, object.status());
  auto reader = BackupReader::Open(
      std::make_unique<BaseInput>(*std::move(object), name, base.bytes(), progress), BackupDigest::kRequired);
  if (absl::IsInvalidArgument(reader.status())) return absl::DataLossError(reader.status().message());
  if (reader.ok() && (*reader)->info().revision.value() != base.position().revision())
    return ObjectError(name, absl::DataLossError("it has the contents of another object"));
  return reader;
}

absl::Status VerifyBase(ObjectStore& objects, std::uint64_t history, const pb::Base& base,
                        const Progress& progress) {
  CAIRN_ASSIGN_OR_RETURN(const auto reader, OpenBase(objects, history, base, progress));
  return reader->VerifyRemaining();
}

}  // namespace cairn::kv::recovery::archive
