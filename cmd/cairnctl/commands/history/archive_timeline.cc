#include "cmd/cairnctl/commands/history/archive_timeline.h"

#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/cli/signals.h"
#include "kv/store/stamps/step_filter.h"

namespace cairn::ctl {
namespace {

mvccpb::KeyValue MessageOfArchived(const kv::KeyValueView& view) {
  mvccpb::KeyValue kv;
  kv.set_key(std::string(view.key));
  kv.set_value(std::string(view.value));
  kv.set_create_revision(view.create.value());
  kv.set_mod_revision(view.mod.value());
  kv.set_version(view.version);
  kv.set_lease(view.lease.value());
  return kv;
}

absl::Status CheckNoSignal() {
  return DeferredSignals::pending() ? absl::CancelledError("interrupted") : absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::unique_ptr<ArchiveTimeline>> ArchiveTimeline::Open(CommandContext& context,
                                                                       const ArchiveFlags& flags,
                                                                       ClusterTimeline* cluster) {
  const auto progress = [lines = ProgressLines(context)](std::string_view step, std::uint64_t done,
                                                         std::uint64_t total) -> absl::Status {
    CAIRN_RETURN_IF_ERROR(CheckNoSignal());
    return lines(step, done, total);
  };
  kv::recovery::archive::ArchiveReader::Options options{.history = flags.history, .progress = progress};
  kv::WallTime now = kv::WallTimeNow();
  if (cluster != nullptr) {
    const v1::ResolveResponse& present = cluster->present();
    options.cluster_id = present.header().cluster_id();
    options.incarnations.assign(present.incarnations().begin(), present.incarnations().end());
    options.time_of = [cluster](kv::Revision revision) { return cluster->TimeOf(revision); };
    if (present.now_unix_ms() != 0) now = kv::WallTime{present.now_unix_ms()};
  }
  CAIRN_ASSIGN_OR_RETURN(auto objects, flags.Open());
  CAIRN_ASSIGN_OR_RETURN(auto reader,
                         kv::recovery::archive::ArchiveReader::Open(std::move(objects), options));
  return std::make_unique<ArchiveTimeline>(std::move(reader), now);
}

absl::StatusOr<kv::Revision> ArchiveTimeline::Resolve(const kv::Moment& moment) {
  if (moment == kv::Moment(std::chrono::milliseconds(0))) return newest();
  if (now_ != kv::kUntrustedReading) return reader_->Resolve(moment, now_);
  if (std::holds_alternative<std::chrono::milliseconds>(moment))
    return absl::FailedPreconditionError(
        "the member's clock has just stepped: give a time or a revision, not a duration");
  return reader_->Resolve(moment, kv::WallTimeNow());
}

absl::Status ArchiveTimeline::ForEachKey(const KeySelection& keys, kv::Revision at, KeyVisitor visit) {
  const DeferredSignals signals;  // Until the reader has removed its decrypted copy of the store.
  const auto take = [&](const kv::KeyValueView& view) -> absl::Status {
    CAIRN_RETURN_IF_ERROR(CheckNoSignal());
    return keys.Includes(view.key) ? visit(MessageOfArchived(view)) : absl::OkStatus();
  };
  return reader_->ForEachKey(kv::KeyRange::FromRequest(keys.span.key, keys.span.end), at, take);
}

absl::Status ArchiveTimeline::ForEachChange(const KeySelection& keys, kv::Revision after,
                                            kv::Revision through, ChangeVisitor visit) {
  const auto take = [&](const kv::KeyValueView& view, const kv::Stamp& stamp) {
    return keys.Includes(view.key) ? visit(MessageOfArchived(view), stamp) : absl::OkStatus();
  };
  return reader_->ForEachChange(kv::KeyRange::FromRequest(keys.span.key, keys.span.end),
                                after == kv::Revision{0} ? oldest() : after, through, take);
}

}  // namespace cairn::ctl
