#include "cmd/cairnctl/commands/history/cluster_timeline.h"

#include <fmt/format.h>

#include <algorithm>

#include "cairn/history.grpc.pb.h"
#include "kv/client/response_check.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

absl::Status ExplainHistoryError(const absl::Status& status) {
  if (absl::IsUnimplemented(status))
    return absl::UnimplementedError(
        "the server is etcd, a proxy or an older cairnd; give --endpoints upgraded members");
  if (status.message() == kv::errors::Compacted().message())
    return absl::OutOfRangeError(
        "the history was compacted while it was read; a new attempt with --archive reads beyond compaction");
  return status;
}

template <typename Request, typename Response>
absl::StatusOr<Response> CallHistory(CommandContext& context, const Request& request,
                                     grpc::Status (v1::History::Stub::*method)(grpc::ClientContext*,
                                                                               const Request&, Response*)) {
  Response response;
  const auto talk = [&](const std::shared_ptr<grpc::Channel>& channel, grpc::ClientContext& call) {
    return kv::client::RejectEmpty((v1::History::NewStub(channel).get()->*method)(&call, request, &response),
                                   response);
  };
  CAIRN_RETURN_IF_ERROR(ExplainHistoryError(
      context.client().caller().CallOnChannel(kv::client::CallKind::kRead, context.call_options(), talk)));
  return response;
}

absl::Status VisitChangesPage(const v1::ChangesResponse& page, const KeySelection& keys,
                              KeyTimeline::ChangeVisitor visit) {
  for (const v1::ChangesResponse::Change& change : page.changes()) {
    if (!keys.Includes(change.kv().key())) continue;
    const kv::Stamp stamp{
        .time = kv::WallTime{change.unix_ms()}, .user = change.user(), .lease_expiry = change.lease_expiry()};
    CAIRN_RETURN_IF_ERROR(visit(change.kv(), stamp));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::unique_ptr<ClusterTimeline>> ClusterTimeline::Open(CommandContext& context) {
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(v1::ResolveResponse present,
                         CallHistory(context, v1::ResolveRequest(), &v1::History::Stub::Resolve));
  return std::make_unique<ClusterTimeline>(context, std::move(present));
}

absl::StatusOr<kv::Revision> ClusterTimeline::Resolve(const kv::Moment& moment) {
  v1::ResolveRequest request;
  if (const auto* revision = std::get_if<kv::Revision>(&moment)) request.set_revision(revision->value());
  if (const auto* time = std::get_if<kv::WallTime>(&moment)) request.set_unix_ms(time->value());
  if (const auto* ago = std::get_if<std::chrono::milliseconds>(&moment)) request.set_ms_ago(ago->count());
  CAIRN_ASSIGN_OR_RETURN(const v1::ResolveResponse response,
                         CallHistory(context_, request, &v1::History::Stub::Resolve));
  return std::min(kv::Revision{response.revision()}, newest());
}

absl::StatusOr<std::optional<kv::WallTime>> ClusterTimeline::TimeOf(kv::Revision revision) {
  v1::ResolveRequest request;
  request.set_revision(revision.value());
  const auto response = CallHistory(context_, request, &v1::History::Stub::Resolve);
  if (response.ok()) return std::optional(kv::WallTime{response->revision_unix_ms()});
  if (!absl::IsOutOfRange(response.status())) return response.status();
  return revision > newest() ? std::nullopt : std::optional(kv::kUnknownTime);
}

absl::Status ClusterTimeline::ForEachKey(const KeySelection& keys, kv::Revision at, KeyVisitor visit) {
  pb::RangeRequest request;
  request.set_key(keys.span.key);
  request.set_range_end(keys.span.end);
  request.set_revision(at.value());
  request.set_count_only(true);
  const absl::StatusOr<pb::RangeResponse> total =
      context_.client().kv().Get(request, context_.call_options());
  // The count serves only the progress lines, so a range that is too large to count in time is still read.
  if (!total.ok() && !absl::IsDeadlineExceeded(total.status())) return ExplainHistoryError(total.status());
  request.set_count_only(false);
  const std::string step = fmt::format("Reading revision {}", at);
  std::uint64_t done = 0;
  const auto take = [&](const pb::RangeResponse& piece) -> absl::Status {
    for (const mvccpb::KeyValue& kv : piece.kvs()) {
      ++done;
      if (keys.Includes(kv.key())) CAIRN_RETURN_IF_ERROR(visit(kv));
    }
    return progress_(step, done, total.ok() ? static_cast<std::uint64_t>(total->count()) : 0);
  };
  return ExplainHistoryError(context_.client().kv().Stream(request, context_.call_options(), take));
}

absl::Status ClusterTimeline::ForEachChange(const KeySelection& keys, kv::Revision after,
                                            kv::Revision through, ChangeVisitor visit) {
  const std::int64_t first = std::max(Next(after), oldest()).value();
  v1::ChangesRequest request;
  request.set_key(keys.span.key);
  request.set_range_end(keys.span.end);
  request.set_first_revision(first);
  request.set_last_revision(through.value());
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const v1::ChangesResponse page,
                           CallHistory(context_, request, &v1::History::Stub::Changes));
    CAIRN_RETURN_IF_ERROR(VisitChangesPage(page, keys, visit));
    if (page.next_revision() == 0) return absl::OkStatus();
    request.set_first_revision(page.next_revision());
    request.set_first_change(page.next_change());
    CAIRN_RETURN_IF_ERROR(progress_("Reading changes",
                                    static_cast<std::uint64_t>(page.next_revision() - first),
                                    static_cast<std::uint64_t>(through.value() - first)));
  }
}

}  // namespace cairn::ctl
