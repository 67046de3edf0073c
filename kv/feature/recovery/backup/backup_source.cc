#include "kv/feature/recovery/backup/backup_source.h"

#include <fmt/format.h>

#include <optional>
#include <string_view>
#include <utility>

#include "kv/store/directory/snapshot_transfer.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery {

absl::StatusOr<std::unique_ptr<BackupSource>> BackupSource::Open(std::unique_ptr<StoreImage> image,
                                                                 const BackupOrigin& origin) {
  CAIRN_ASSIGN_OR_RETURN(const ImageState state, ReadImageState(*image));
  BackupInfo info{.program = origin.program,
                  .cluster_id = origin.cluster_id,
                  .member_id = origin.member_id,
                  .revision = state.state.revision,
                  .compacted = state.compacted,
                  .keys = state.state.live_keys,
                  .image = ManifestOf(*image, state.state.applied),
                  .warning = origin.warning,
                  .cluster_version = state.cluster_version};
  return std::unique_ptr<BackupSource>(new BackupSource(std::move(image), std::move(info), state.state));
}

BackupSource::BackupSource(std::unique_ptr<StoreImage> image, BackupInfo info, const schema::StateRow& state)
    : image_(std::move(image)),
      info_(std::move(info)),
      state_(state),
      head_(EncodeBackupHeader(info_)),
      bytes_(BackupBytes(info_, head_.size())) {}

absl::StatusOr<std::string> BackupSource::Next() {
  std::string piece;
  if (!head_.empty()) {
    piece = std::exchange(head_, {});
    chain_ = DecodeBackupChecksum(std::string_view(piece).substr(piece.size() - kBackupChecksumBytes));
  } else if (const std::optional<BackupBlock> block = blocks_.Next()) {
    CAIRN_ASSIGN_OR_RETURN(piece, ReadBlock(*block));
  } else {
    piece.assign(static_cast<std::size_t>(bytes_ - emitted_), '\0');
    CAIRN_ASSERT(piece.size() < kBackupPageBytes, "{} of {} bytes were emitted", emitted_, bytes_);
  }
  emitted_ += piece.size();
  digest_.Add(piece);
  return piece;
}

absl::Status BackupSource::CopyTo(absl::FunctionRef<absl::Status(std::string piece)> append) {
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(std::string piece, Next());
    if (piece.empty()) return append(Digest());
    CAIRN_RETURN_IF_ERROR(append(std::move(piece)));
  }
}

absl::StatusOr<std::string> BackupSource::ReadBlock(const BackupBlock& block) {
  std::string bytes;
  CAIRN_RETURN_IF_ERROR(image_->Read(block.file, block.offset, block.bytes, bytes));
  if (bytes.size() != block.bytes) {
    return absl::DataLossError(fmt::format("{} ends at {}, though it had {} bytes",
                                           info_.image.files[block.file].name, block.offset + bytes.size(),
                                           info_.image.files[block.file].size));
  }
  chain_ = Checksum(bytes, chain_);
  return bytes + EncodeBackupChecksum(chain_);
}

}  // namespace cairn::kv::recovery
