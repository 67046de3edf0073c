#include "cmd/cairnctl/commands/history/timeline.h"

#include <fmt/format.h>

#include <algorithm>

#include "cairn/history.grpc.pb.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/cli/signals.h"
#include "kv/client/response_check.h"
#include "kv/client/server_error.h"
#include "kv/store/stamps/stamp_clock.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

absl::Status ExplainHistoryError(const absl::Status& status) {
  if (absl::IsUnimplemented(status))
    return absl::UnimplementedError("the server is etcd or a proxy; give --endpoints cairn's members");
  if (IsError(status, kv::client::ServerError::kCompacted))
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

// Adds the clock of each endpoint that responds in time, belongs to the cluster, and gives its writes a time.
void ReadMemberClocks(kv::client::Client& client, std::uint64_t cluster, std::vector<kv::ClockLead>& clocks) {
  const kv::client::CallOptions options{.timeout = std::chrono::seconds(2),
                                        .dial_timeout = std::chrono::seconds(1)};
  std::vector<std::optional<kv::ClockLead>> leads(client.endpoints().size());
  ForEachEndpoint(client, [&](std::size_t i) {
    const auto talk = [&](v1::Members::Stub& /*unused*/, grpc::ClientContext& call) {
      v1::ResolveResponse response;
      const kv::WallTime sent = kv::WallTimeNow();
      grpc::Status status =
          v1::History::NewStub(client.endpoints().channel(i))->Resolve(&call, {}, &response);
      const kv::WallTime now{response.now_unix_ms()};
      if (status.ok() && response.header().cluster_id() == cluster && now > kv::kUntrustedReading &&
          now <= kv::kMaxWallTime)
        leads[i] = {.min_ms = now.value() - kv::WallTimeNow().value(), .max_ms = now.value() - sent.value()};
      return status;
    };
    client.caller().Converse<v1::Members::Stub>(kv::client::CallKind::kRead, options, i, talk).IgnoreError();
  });
  for (const std::optional<kv::ClockLead>& lead : leads) {
    if (lead) clocks.push_back(*lead);
  }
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

absl::StatusOr<std::unique_ptr<ClusterTimeline>> ClusterTimeline::Open(CommandContext& context,
                                                                       const KeySpan& span) {
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  v1::ResolveRequest request;
  request.set_key(span.key);
  request.set_range_end(span.end);
  CAIRN_ASSIGN_OR_RETURN(v1::ResolveResponse present,
                         CallHistory(context, request, &v1::History::Stub::Resolve));
  return std::make_unique<ClusterTimeline>(context, std::move(present));
}

absl::StatusOr<kv::Revision> ClusterTimeline::Resolve(const kv::Moment& moment) {
  v1::ResolveRequest request;
  if (const auto* revision = std::get_if<kv::Revision>(&moment)) request.set_revision(revision->value());
  if (const auto* time = std::get_if<kv::WallTime>(&moment)) request.set_unix_ms(time->value());
  if (const auto* ago = std::get_if<std::chrono::milliseconds>(&moment)) request.set_ms_ago(ago->count());
  CAIRN_ASSIGN_OR_RETURN(const v1::ResolveResponse response,
                         CallHistory(context_, request, &v1::History::Stub::Resolve));
  if (response.revision() < present_.oldest_revision())
    return absl::OutOfRangeError(fmt::format("the history of these keys starts at revision {}", oldest()));
  return std::min(kv::Revision{response.revision()}, newest());
}

// Members correct each other's clocks, but not those of earlier releases, nor an error that they all share.
absl::Status ClusterTimeline::CheckClocks(const kv::Moment& moment, KeyTimeline& timeline) {
  if (std::holds_alternative<kv::Revision>(moment) || moment == kv::Moment(std::chrono::milliseconds(0)))
    return absl::OkStatus();
  if (!clocks_) {
    clocks_.emplace();
    const std::uint64_t cluster = present_.header().cluster_id();
    if (const auto all = EndpointClient(context_, /*whole_cluster=*/true); all.ok())
      ReadMemberClocks(**all, cluster, *clocks_);
    // The advertised URLs cannot be reached from everywhere.
    if (clocks_->empty()) ReadMemberClocks(context_.client(), cluster, *clocks_);
  }
  // A time may have been read on this host, whereas a duration depends only on the members' clocks.
  std::vector<kv::ClockLead> clocks = *clocks_;
  if (std::holds_alternative<kv::WallTime>(moment) || clocks.empty()) clocks.emplace_back();
  const std::int64_t slowest = std::ranges::min(clocks, {}, &kv::ClockLead::max_ms).max_ms;
  const std::int64_t fastest = std::ranges::max(clocks, {}, &kv::ClockLead::min_ms).min_ms;
  if (fastest - slowest <= kv::kClockAgreementMs) return absl::OkStatus();
  const std::int64_t time = kv::TimeOfMoment(moment, kv::WallTimeNow()).value();
  const absl::StatusOr<kv::Revision> first = timeline.Resolve(kv::WallTime{time + slowest});
  if (first.ok() && first == timeline.Resolve(kv::WallTime{time + fastest})) return absl::OkStatus();
  return absl::FailedPreconditionError(fmt::format(
      "the moment is ambiguous, because the clocks of this host and the members differ by {:.1f} s: "
      "give a revision, which `cairnctl history` shows, and synchronize the clocks",
      static_cast<double>(fastest - slowest) / 1000));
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
        "the member's clock has just stepped, or differs from its peers': give a time or a revision, not a "
        "duration");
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
