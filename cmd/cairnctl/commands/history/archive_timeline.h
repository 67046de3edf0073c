#pragma once

#include <memory>
#include <utility>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/commands/history/timeline.h"
#include "cmd/cairnctl/commands/snapshot/archive_flags.h"
#include "kv/archive/archive_reader.h"

namespace cairn::ctl {

// The history in an archive.
class ArchiveTimeline final : public Timeline {
 public:
  // Prefers the history of `cluster_id`, which may be 0.
  static absl::StatusOr<std::unique_ptr<ArchiveTimeline>> Open(CommandContext& context,
                                                               const ArchiveFlags& flags,
                                                               std::uint64_t cluster_id);
  explicit ArchiveTimeline(std::unique_ptr<kv::archive::ArchiveReader> reader) : reader_(std::move(reader)) {}

  [[nodiscard]] kv::Revision oldest() const override { return reader_->first_revision(); }
  [[nodiscard]] kv::Revision newest() const override { return reader_->last_revision(); }
  absl::StatusOr<kv::Revision> Resolve(const kv::Moment& moment) override;
  absl::Status ForEachKey(const KeySelection& keys, kv::Revision at, KeyVisitor visit) override;
  absl::Status ForEachChange(const KeySelection& keys, kv::Revision after, kv::Revision through,
                             ChangeVisitor visit) override;

 private:
  const std::unique_ptr<kv::archive::ArchiveReader> reader_;
};

}  // namespace cairn::ctl
