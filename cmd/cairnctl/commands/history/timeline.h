#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "cairn/history.pb.h"
#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/commands/history/key_selection.h"
#include "cmd/cairnctl/commands/snapshot/archive_flags.h"
#include "etcd/kv.pb.h"
#include "kv/feature/recovery/archive/archive_reader.h"
#include "kv/model/stamp.h"
#include "kv/store/stamps/clock_majority.h"

namespace cairn::ctl {

// A deleted or absent key has version 0.
inline bool IsLive(const mvccpb::KeyValue& kv) { return kv.version() != 0; }

// The past of a key space. An error of a visitor ends the call and is returned.
class KeyTimeline {
 public:
  using Gap = kv::recovery::archive::ArchiveReader::Gap;
  using KeyVisitor = absl::FunctionRef<absl::Status(const mvccpb::KeyValue&)>;
  using ChangeVisitor = absl::FunctionRef<absl::Status(const mvccpb::KeyValue&, const kv::Stamp&)>;

  virtual ~KeyTimeline() = default;

  // The span that could be read when the timeline was opened.
  [[nodiscard]] virtual kv::Revision oldest() const = 0;
  [[nodiscard]] virtual kv::Revision newest() const = 0;
  [[nodiscard]] virtual std::vector<Gap> Gaps() const { return {}; }

  virtual absl::StatusOr<kv::Revision> Resolve(const kv::Moment& moment) = 0;
  // In key order.
  virtual absl::Status ForEachKey(const KeySelection& keys, kv::Revision at, KeyVisitor visit) = 0;
  // Oldest first. An `after` of 0 stands for the oldest change kept. No gap may lie between the two.
  virtual absl::Status ForEachChange(const KeySelection& keys, kv::Revision after, kv::Revision through,
                                     ChangeVisitor visit) = 0;
};

// One revision of a timeline.
struct TimelinePoint {
  KeyTimeline* timeline;
  kv::Revision revision;
  bool foreign = false;  // In another cluster's history, whose revisions mean nothing to this one.
};

// A cluster's uncompacted history, read with the caller's permissions.
class ClusterTimeline final : public KeyTimeline {
 public:
  // Prepares the client of `context`, which must outlive the timeline. oldest() is that of `span`, if it is
  // set.
  static absl::StatusOr<std::unique_ptr<ClusterTimeline>> Open(CommandContext& context, const KeySpan& span);
  ClusterTimeline(CommandContext& context, v1::ResolveResponse present)
      : context_(context), present_(std::move(present)) {}

  [[nodiscard]] const v1::ResolveResponse& present() const { return present_; }
  // See ArchiveReader::Options.
  absl::StatusOr<std::optional<kv::WallTime>> TimeOf(kv::Revision revision);

  // Fails if the clocks of this host and of the members differ, so that `moment` can mean several revisions
  // of `timeline`.
  absl::Status CheckClocks(const kv::Moment& moment, KeyTimeline& timeline);

  [[nodiscard]] kv::Revision oldest() const override { return kv::Revision{present_.oldest_revision()}; }
  [[nodiscard]] kv::Revision newest() const override { return kv::Revision{present_.revision()}; }
  absl::StatusOr<kv::Revision> Resolve(const kv::Moment& moment) override;
  absl::Status ForEachKey(const KeySelection& keys, kv::Revision at, KeyVisitor visit) override;
  absl::Status ForEachChange(const KeySelection& keys, kv::Revision after, kv::Revision through,
                             ChangeVisitor visit) override;

 private:
  CommandContext& context_;
  const v1::ResolveResponse present_;
  std::optional<std::vector<kv::ClockLead>> clocks_;  // Read when they are first needed.
  kv::Progress progress_ = ProgressLines(context_);
};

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
