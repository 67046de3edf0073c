#include "cmd/cairn-bench/lean/lean_watch.h"

#include <fmt/format.h>

#include <optional>

#include "kv/client/proto.h"
#include "kv/model/key_value.h"
#include "kv/model/wire.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

// Nullopt if the event is malformed, or lacks the value that it replaced.
std::optional<std::int64_t> RevisionOfEvent(std::string_view event) {
  std::optional<kv::KeyValueView> now;
  std::optional<kv::KeyValueView> before;
  kv::wire::FieldReader fields(event);
  while (fields.Next()) {
    if (fields.field() == mvccpb::Event::kKvFieldNumber) now = kv::DecodeKeyValue(fields.bytes());
    if (fields.field() == mvccpb::Event::kPrevKvFieldNumber) before = kv::DecodeKeyValue(fields.bytes());
  }
  if (!fields.ok() || !now || (now->version > 1 && (!before || before->key != now->key))) return std::nullopt;
  return now->mod.value();
}

}  // namespace

LeanWatch::LeanWatch(ControlPlane& plane, std::size_t number, LeanConnection& connection)
    : plane_(plane), number_(number), revision_(plane.start_revision()) {
  pb::WatchRequest request;
  pb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(plane.objects().prefix());
  create.set_range_end(kv::client::PrefixEnd(create.key()));
  create.set_start_revision(revision_ + 1);
  create.set_prev_kv(true);
  connection.Start(*this, LeanConnection::Kind::kStream, "/etcdserverpb.Watch/Watch", request);
}

// Reads the fields in place, because a parsed message would copy every value.
absl::Status LeanWatch::OnMessage(std::string_view message) {
  std::int64_t events = 0;
  kv::wire::FieldReader fields(message);
  while (fields.Next()) {
    if (fields.field() == pb::WatchResponse::kCanceledFieldNumber && fields.varint() != 0)
      return absl::UnavailableError("the server cancelled the watch");
    if (fields.field() != pb::WatchResponse::kEventsFieldNumber) continue;
    const std::optional<std::int64_t> revision = RevisionOfEvent(fields.bytes());
    if (!revision || *revision <= revision_)
      return absl::DataLossError(
          fmt::format("the event after revision {} is incomplete or not newer", revision_));
    revision_ = *revision;
    ++events;
  }
  if (!fields.ok()) return absl::InternalError("the response cannot be parsed");
  events_ += events;
  plane_.CountEvents(number_, events, revision_);
  return absl::OkStatus();
}

void LeanWatch::OnEnd(const absl::Status& status) {
  status_ =
      Annotate(status.ok() ? absl::UnavailableError("the stream ended") : status, "watching the objects");
}

}  // namespace cairn::bench
