#pragma once

#include <memory>
#include <utility>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/commands/history/cluster_timeline.h"
#include "cmd/cairnctl/commands/snapshot/archive_flags.h"
#include "kv/recovery/archive/archive_reader.h"

namespace cairn::ctl {

// The history in an archive.
class ArchiveTimeline final : public KeyTimeline {
 public:
  // With a `cluster`, it takes that one's history unless another is named, and counts durations by its clock.
  static absl::StatusOr<std::unique_ptr<ArchiveTimeline>> Open(CommandContext& context,
                                                               const ArchiveFlags& flags,
                                                               ClusterTimeline* cluster);
  ArchiveTimeline(std::unique_ptr<kv::recovery::archive::ArchiveReader> reader, kv::WallTime now)
      : reader_(std::move(reader)), now_(now) {}

  [[nodiscard]] bool is_own() const { return reader_->is_own(); }

  [[nodiscard]] kv::Revision oldest() const override { return reader_->first_revision(); }
  [[nodiscard]] kv::Revision newest() const override { return reader_->last_revision(); }
  [[nodiscard]] std::vector<Gap> Gaps() const override { return reader_->Gaps(); }
  absl::StatusOr<kv::Revision> Resolve(const kv::Moment& moment) override;
  absl::Status ForEachKey(const KeySelection& keys, kv::Revision at, KeyVisitor visit) override;
  absl::Status ForEachChange(const KeySelection& keys, kv::Revision after, kv::Revision through,
                             ChangeVisitor visit) override;

 private:
  const std::unique_ptr<kv::recovery::archive::ArchiveReader> reader_;
  const kv::WallTime now_;
};

}  // namespace cairn::ctl
