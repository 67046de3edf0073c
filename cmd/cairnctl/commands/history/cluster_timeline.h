#pragma once

#include <memory>
#include <optional>

#include "cairn/history.pb.h"
#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/commands/history/timeline.h"

namespace cairn::ctl {

// A cluster's uncompacted history, read with the caller's permissions.
class ClusterTimeline final : public KeyTimeline {
 public:
  // Prepares the client of `context`, which must outlive the timeline.
  static absl::StatusOr<std::unique_ptr<ClusterTimeline>> Open(CommandContext& context);
  ClusterTimeline(CommandContext& context, v1::ResolveResponse present)
      : context_(context), present_(std::move(present)) {}

  [[nodiscard]] const v1::ResolveResponse& present() const { return present_; }
  // See ArchiveReader::Options.
  absl::StatusOr<std::optional<kv::WallTime>> TimeOf(kv::Revision revision);

  [[nodiscard]] kv::Revision oldest() const override { return kv::Revision{present_.oldest_revision()}; }
  [[nodiscard]] kv::Revision newest() const override { return kv::Revision{present_.revision()}; }
  absl::StatusOr<kv::Revision> Resolve(const kv::Moment& moment) override;
  absl::Status ForEachKey(const KeySelection& keys, kv::Revision at, KeyVisitor visit) override;
  absl::Status ForEachChange(const KeySelection& keys, kv::Revision after, kv::Revision through,
                             ChangeVisitor visit) override;

 private:
  CommandContext& context_;
  const v1::ResolveResponse present_;
  kv::Progress progress_ = ProgressLines(context_);
};

}  // namespace cairn::ctl
