#include "kv/store/directory/incoming_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/files.h"
#include "raft/base/probe.h"
#include "raft/base/space_need.h"
#include "raft/base/status.h"
#include "raft/log/reserve_file.h"

namespace cairn::kv {
namespace {

constexpr const char* kPart = ".part";

// Strictly below: a file that ends exactly at a sync point may not have been synced yet.
std::uint64_t SyncPointBelow(std::uint64_t bytes) {
  return bytes == 0 ? 0 : (bytes - 1) / IncomingFiles::kSyncBytes * IncomingFiles::kSyncBytes;
}

}  // namespace

IncomingFiles::IncomingFiles(IncomingTarget& target, ImageManifest manifest)
    : target_(target), manifest_(std::move(manifest)), directory_(target.directory() + "/" + kIncoming) {}

std::string IncomingFiles::PathOf(std::size_t file) const {
  return directory_ + "/" + manifest_.files[file].name;
}

absl::StatusOr<std::unique_ptr<IncomingStore>> IncomingFiles::Begin(IncomingTarget& target,
                                                                    const ImageManifest& manifest) {
  for (const StoreImage::FileInfo& file : manifest.files) {
    if (file.name == kManifest || file.name.ends_with(kPart)) {
      return absl::InvalidArgumentError(fmt::format("the manifest names a file {}", file.name));
    }
  }
  const files::ScopedNeed need(files::Need::kRepeatable);
  std::unique_ptr<IncomingFiles> incoming(new IncomingFiles(target, manifest));
  CAIRN_RETURN_IF_ERROR(files::MakeDirectory(incoming->directory_));
  CAIRN_RETURN_IF_ERROR(incoming->KeepCommonFiles());
  CAIRN_RETURN_IF_ERROR(incoming->FindPosition());
  if (absl::Status space = incoming->CheckFreeSpace(); !space.ok()) {
    files::RemoveTree(incoming->directory_);  // Frees the scarce space.
    return space;
  }
  CAIRN_RETURN_IF_ERROR(incoming->CompleteFiles());
  return incoming;
}

// Removes the files that are not part of the new image.
absl::Status IncomingFiles::KeepCommonFiles() {
  const absl::StatusOr<std::string> stored = files::ReadAll(directory_ + "/" + kManifest);
  if (stored.ok() && *stored == manifest_.Encode()) {
    CAIRN_PROBE("snapshot_resumed");
    return absl::OkStatus();
  }
  std::set<std::string> kept;
  const absl::StatusOr<ImageManifest> old = stored.ok() ? ImageManifest::Decode(*stored) : stored.status();
  if (old.ok() && old->origin == manifest_.origin) {
    for (std::size_t i = 0; i < std::min(old->files.size(), manifest_.files.size()); ++i) {
      const StoreImage::FileInfo& a = old->files[i];
      const StoreImage::FileInfo& b = manifest_.files[i];
      // A store never reuses a table number, so equal names mean equal contents.
      if (a.name != b.name || a.size != b.size || !a.name.ends_with(".sst")) break;
      CAIRN_PROBE("snapshot_table_reused");
      kept.insert(a.name);
    }
  }
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory_, error)) {
    if (!kept.contains(entry.path().filename().string())) files::RemoveTree(entry.path().string());
  }
  if (error) return absl::InternalError(fmt::format("cannot list {}: {}", directory_, error.message()));
  return files::Replace(directory_, kManifest, manifest_.Encode());
}

absl::Status IncomingFiles::FindPosition() {
  for (next_ = {}; next_.file < manifest_.files.size(); ++next_.file) {
    const absl::StatusOr<std::uint64_t> whole = files::Size(PathOf(next_.file));
    if (whole.ok() && *whole == manifest_.files[next_.file].size) continue;
    const std::string part = PathOf(next_.file) + kPart;
    const absl::StatusOr<std::uint64_t> size = files::Size(part);
    if (!size.ok()) return absl::OkStatus();
    next_.offset = SyncPointBelow(*size);
    return files::Truncate(part, next_.offset);
  }
  return absl::OkStatus();
}

absl::Status IncomingFiles::CheckFreeSpace() const {
  // The snapshot may use the reserve file, because it frees the old store.
  const std::uint64_t free = raft::ReserveFile::SpareBytes(directory_);
  std::uint64_t missing = 0;
  bool fits = true;
  for (std::size_t i = next_.file; i < manifest_.files.size() && fits; ++i) {
    const std::uint64_t size = manifest_.files[i].size - (i == next_.file ? next_.offset : 0);
    fits = size <= free - missing;  // Subtracts, because the sum of the manifest's sizes could overflow.
    if (fits) missing += size;
  }
  if (fits) return absl::OkStatus();
  return absl::FailedPreconditionError(fmt::format(
      "a snapshot of {} files does not fit into the {} bytes that are left at {}: free disk space there",
      manifest_.files.size(), free, target_.directory()));
}

absl::Status IncomingFiles::SyncPart(std::uint64_t durable) {
  const std::string part = PathOf(next_.file) + kPart;
  absl::Status synced = files::Sync(part);
  if (synced.ok()) return synced;
  // After a failed sync the file's tail is unknown, and a second sync would not report the loss.
  next_.offset = durable;
  CAIRN_RETURN_IF_ERROR(files::Truncate(part, durable));
  return synced;
}

// Renames complete files, including empty ones, to their final names.
absl::Status IncomingFiles::CompleteFiles() {
  while (next_.file < manifest_.files.size() && next_.offset == manifest_.files[next_.file].size) {
    const std::string part = PathOf(next_.file) + kPart;
    CAIRN_RETURN_IF_ERROR(files::Append(part, {}));
    CAIRN_RETURN_IF_ERROR(SyncPart(SyncPointBelow(next_.offset)));
    CAIRN_RETURN_IF_ERROR(files::Rename(part, PathOf(next_.file)));
    next_ = {.file = next_.file + 1, .offset = 0};
  }
  return absl::OkStatus();
}

absl::Status IncomingFiles::Write(Position at, std::string_view bytes) {
  CAIRN_ASSERT(at == next_, "file={} offset={} expected file={} offset={}", at.file, at.offset, next_.file,
               next_.offset);
  if (next_.file >= manifest_.files.size() ||
      bytes.size() > manifest_.files[next_.file].size - next_.offset) {
    return absl::InvalidArgumentError("more bytes than the manifest promised");
  }
  const files::ScopedNeed need(files::Need::kRepeatable);
  const std::string part = PathOf(next_.file) + kPart;
  while (!bytes.empty()) {
    // Never writes past a sync point without syncing.
    const std::uint64_t remaining = kSyncBytes - next_.offset % kSyncBytes;
    const std::string_view piece = bytes.substr(0, remaining);
    if (absl::Status appended = files::Append(part, piece); !appended.ok()) {
      const absl::Status undone = files::Truncate(part, next_.offset);  // For a partial write.
      return undone.ok() || absl::IsNotFound(undone) ? appended : undone;
    }
    next_.offset += piece.size();
    bytes.remove_prefix(piece.size());
    if (next_.offset % kSyncBytes == 0) CAIRN_RETURN_IF_ERROR(SyncPart(SyncPointBelow(next_.offset)));
  }
  return CompleteFiles();
}

absl::StatusOr<OpenedStore> IncomingFiles::Open() {
  if (next_.file < manifest_.files.size()) {
    return absl::FailedPreconditionError(
        fmt::format("file {} of {} has not arrived", next_.file, manifest_.files.size()));
  }
  files::RemoveTree(directory_ + "/" + kManifest);
  CAIRN_RETURN_IF_ERROR(files::Sync(directory_));
  opened_ = target_.NewName("store-");
  const std::string path = target_.directory() + "/" + opened_;
  CAIRN_RETURN_IF_ERROR(files::Rename(directory_, path));
  const absl::Status synced = files::Sync(target_.directory());
  absl::StatusOr<OpenedStore> store = synced.ok() ? target_.OpenStore(opened_) : synced;
  // No transfer can resume from the renamed directory, so each attempt would leak one.
  if (!store.ok()) files::RemoveTree(path);
  return store;
}

absl::Status IncomingFiles::MakeCurrent() {
  CAIRN_ASSERT(!opened_.empty(), "made current before it was opened");
  return target_.SetCurrent(opened_);
}

}  // namespace cairn::kv
