#include "cmd/cairnctl/commands/history/archive_timeline.h"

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

}  // namespace

absl::StatusOr<kv::Revision> ArchiveTimeline::Resolve(const kv::Moment& moment) {
  if (moment == kv::Moment(std::chrono::milliseconds(0))) return newest();
  return reader_->Resolve(moment, kv::WallTimeNow());
}

absl::Status ArchiveTimeline::ForEachKey(const KeySelection& keys, kv::Revision at, KeyVisitor visit) {
  const auto take = [&](const kv::KeyValueView& view) {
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
