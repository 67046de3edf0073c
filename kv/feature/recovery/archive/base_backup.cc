#include "kv/feature/recovery/archive/base_backup.h"

#include "raft/log/entropy.h"

namespace cairn::kv::recovery::archive {
namespace {

absl::StatusOr<std::unique_ptr<BackupReader>> DownloadBase(ObjectStore& objects, const std::string& name,
                                                           std::uint64_t bytes, const Progress& progress) {
  auto object = objects.Read(name);
  if (!object.ok()) return ObjectError(name, object.status());
  auto next = [reader = *std::move(object), name, bytes, progress,
               done = std::uint64_t{0}]() mutable -> absl::StatusOr<std::string> {
    CAIRN_RETURN_IF_ERROR(progress("reading a base backup", done, bytes));
    absl::StatusOr<std::string> piece = reader->Next();
    if (!piece.ok()) return ObjectError(name, piece.status());
    done += piece->size();
    return piece;
  };
  auto input = std::make_unique<BackupStreamInput>(name, std::move(next));
  CAIRN_RETURN_IF_ERROR(input->ReadSizeFromHeader());
  auto reader = BackupReader::Open(std::move(input), BackupDigest::kRequired);
  if (absl::IsInvalidArgument(reader.status())) return absl::DataLossError(reader.status().message());
  return reader;
}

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
  CAIRN_ASSIGN_OR_RETURN(const auto reader,
                         DownloadBase(objects, BaseName(history, base), 0, IgnoreProgress));
  base.set_bytes(reader->size());
  base.mutable_position()->set_revision(reader->info().revision.value());
  base.mutable_position()->set_keys(reader->info().keys);
  return reader->info().cluster_id;
}

absl::StatusOr<std::unique_ptr<BackupReader>> OpenBase(ObjectStore& objects, std::uint64_t history,
                                                       const pb::Base& base, const Progress& progress) {
  const std::string name = BaseName(history, base);
  auto reader = DownloadBase(objects, name, base.bytes(), progress);
  if (reader.ok() &&
      ((*reader)->info().revision.value() != base.position().revision() || (*reader)->size() != base.bytes()))
    return ObjectError(name, absl::DataLossError("it has the contents of another object"));
  return reader;
}

absl::Status VerifyBase(ObjectStore& objects, std::uint64_t history, const pb::Base& base,
                        const Progress& progress) {
  CAIRN_ASSIGN_OR_RETURN(const auto reader, OpenBase(objects, history, base, progress));
  return reader->VerifyRemaining();
}

}  // namespace cairn::kv::recovery::archive
