#include "kv/client/watch_set.h"

#include <fmt/format.h>

#include <utility>

#include "kv/client/failure.h"
#include "kv/client/kv.h"
#include "kv/client/response_check.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

using Kind = WatchSet::Update::Kind;

constexpr std::int64_t kAllWatches = -1;  // The ID in the response to a progress request.

absl::Status RejectionOf(const std::string& reason, const std::string& endpoint) {
  const ServerError error = ErrorOf(reason);
  absl::StatusCode code = absl::StatusCode::kFailedPrecondition;
  if (error == ServerError::kPermissionDenied) code = absl::StatusCode::kPermissionDenied;
  if (error == ServerError::kInvalidToken) code = absl::StatusCode::kUnauthenticated;
  if (error == ServerError::kEmptyRange) code = absl::StatusCode::kInvalidArgument;
  if (error == ServerError::kCompacted) code = absl::StatusCode::kOutOfRange;
  return ToStatus({.code = code,
                   .message = reason.empty() ? "the server cancelled the watch" : reason,
                   .endpoint = endpoint});
}

}  // namespace

WatchSet::WatchSet(Endpoints& endpoints, std::optional<std::size_t> first)
    : endpoints_(endpoints), stream_(endpoints, first, [](const auto& channel, auto* context, auto* queue) {
        return pb::Watch::NewStub(channel)->PrepareAsyncWatch(context, queue);
      }) {}

WatchSet::Id WatchSet::Add(WatchOptions options, const pb::ResponseHeader& listed, SteadyTime asked) {
  WatchCursor cursor(options.start_revision);
  cursor.Observe(listed);
  watches_.emplace(++last_id_,
                   Watch{.options = std::move(options), .cursor = std::move(cursor), .valid_at = asked});
  to_create_.push_back(last_id_);
  return last_id_;
}

void WatchSet::Remove(Id id) {
  const auto removed = watches_.extract(id);
  if (removed.empty()) return;
  std::erase(to_create_, id);
  if (const std::optional<std::int64_t> server_id = removed.mapped().server_id) {
    by_server_id_.erase(*server_id);
    to_cancel_.push_back(*server_id);
    cancelling_.insert(*server_id);
  }
}

std::optional<WatchSet::Update> WatchSet::Poll(SteadyTime deadline, std::chrono::milliseconds open_timeout) {
  open_timeout_ = Bounded(open_timeout);
  is_idle_ = false;
  if (updates_.empty()) {
    Write();
    const absl::StatusOr<StreamEvent> event = stream_.Poll(deadline, open_timeout_);
    is_idle_ = event.ok() && *event == StreamEvent::kTimeout;
    if (!event.ok() || *event == StreamEvent::kRejected) {
      ForgetStream();
      while (!watches_.empty()) End(watches_.begin()->first, stream_.failure());
    } else if (*event == StreamEvent::kBroken || *event == StreamEvent::kOpened) {
      ForgetStream();
    } else if (*event == StreamEvent::kResponse) {
      OnResponse(stream_.response());
      if (!creating_.empty()) stream_.Await(open_timeout_);
    }
  }
  if (updates_.empty()) return std::nullopt;
  Update update = std::move(updates_.front());
  updates_.pop_front();
  return update;
}

void WatchSet::Write() {
  if (!stream_.is_writable()) return;
  pb::WatchRequest request;
  // etcd's proxy may confirm watches out of order, so only cairn gets several at once.
  const bool may_create = creating_.empty() || origin_ != nullptr;
  if (!to_cancel_.empty()) {
    request.mutable_cancel_request()->set_watch_id(to_cancel_.front());
    to_cancel_.pop_front();
  } else if (!to_create_.empty() && may_create) {
    Watch& watch = watches_.at(to_create_.front());
    watch.created_at = std::chrono::steady_clock::now();
    request = CreateRequest(watch);
    creating_.push_back(to_create_.front());
    to_create_.pop_front();
    stream_.Await(open_timeout_);
  } else if (creating_.empty() && !by_server_id_.empty() && std::exchange(wants_progress_, false)) {
    request.mutable_progress_request();
  } else {
    return;
  }
  stream_.Write(request);
}

pb::WatchRequest WatchSet::CreateRequest(const Watch& watch) const {
  pb::WatchRequest request;
  if (!has_response_) {
    v1::WatchOrigin extra;
    extra.set_wanted(true);
    request.MergeFromString(extra.SerializeAsString());
  }
  pb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(watch.options.key);
  create.set_range_end(watch.options.range_end);
  create.set_start_revision(watch.cursor.resume_revision());
  create.set_prev_kv(watch.options.prev_kv);
  // Notifications keep the cursor of a quiet watch ahead of any retention above their interval.
  create.set_progress_notify(true);
  create.set_fragment(true);  // Large responses come in pieces; the cursor joins them.
  return request;
}

void WatchSet::ForgetStream() {
  to_create_.clear();
  for (auto& [id, watch] : watches_) {
    if (std::exchange(watch.server_id, std::nullopt)) watch.valid_at = watch.created_at;
    watch.cursor.OnStreamStart();
    to_create_.push_back(id);
  }
  creating_.clear();
  by_server_id_.clear();
  to_cancel_.clear();
  cancelling_.clear();
  highest_server_id_ = -1;
  has_response_ = is_served_ = false;
  origin_ = nullptr;
  member_started_ = SteadyTime::min();
  read_revision_.reset();
}

void WatchSet::OnResponse(pb::WatchResponse& response) {
  if (!std::exchange(has_response_, true)) ReadOrigin(response);
  if (response.canceled()) return OnCancelled(response);
  if (response.created()) return OnCreated(response);
  if (response.watch_id() == kAllWatches && response.events().empty()) return OnProgress(response);
  if (const auto found = by_server_id_.find(response.watch_id()); found != by_server_id_.end())
    return Deliver(found->second, std::move(response));
  if (!response.events().empty() && !cancelling_.contains(response.watch_id()))
    Abandon("the node sent events of an unknown watch");
}

void WatchSet::ReadOrigin(pb::WatchResponse& response) {
  google::protobuf::UnknownFieldSet& unknown =
      *pb::WatchResponse::GetReflection()->MutableUnknownFields(&response);
  std::string encoded;
  auto origin = std::make_shared<v1::WatchOrigin>();
  if (unknown.SerializeToString(&encoded) && origin->ParseFromString(encoded) &&
      !origin->incarnations().empty()) {
    const auto uptime = static_cast<std::int64_t>(std::min<std::uint64_t>(origin->uptime_ms(), INT64_MAX));
    member_started_ = std::chrono::steady_clock::now() - Bounded(std::chrono::milliseconds(uptime));
    origin_ = std::move(origin);
  }
  unknown.Clear();
}

void WatchSet::OnCreated(pb::WatchResponse& response) {
  if (creating_.empty()) return Abandon("the node confirmed a watch that was not requested");
  highest_server_id_ = std::max(highest_server_id_, response.watch_id());
  const Id id = creating_.front();
  creating_.pop_front();
  const auto found = watches_.find(id);
  if (found == watches_.end()) {
    to_cancel_.push_back(response.watch_id());
    cancelling_.insert(response.watch_id());
    return;
  }
  Watch& watch = found->second;
  watch.server_id = response.watch_id();
  by_server_id_[response.watch_id()] = id;
  if (absl::Status checked = CheckStore(watch, response.header()); !checked.ok()) {
    if (NeedsNewList(checked)) return End(id, std::move(checked));
    watch.server_id.reset();  // Unconfirmed, so it keeps `valid_at` for the next stream.
    return Abandon(fmt::format("the node cannot confirm the watch's position: {}", MessageOf(checked)));
  }
  watch.cursor.OnCreated(response.header(), origin_);
  watch.has_logged_in_again = false;
  member_id_ = response.header().member_id();
  is_served_ = true;
  stream_.Succeeded();
  updates_.push_back({.id = id,
                      .kind = Kind::kConfirmed,
                      .resume_revision = watch.cursor.resume_revision(),
                      .follows_restart = FollowsRestart(watch)});
  if (!response.events().empty()) Deliver(id, std::move(response));
}

absl::Status WatchSet::CheckStore(const Watch& watch, const pb::ResponseHeader& header) {
  const auto other_store = [this](const std::string& why) { return OtherStore(why, stream_.endpoint()); };
  if (watch.cursor.IsOtherCluster(header, origin_))
    return other_store("the watch has met another cluster than the one on which it began");
  // A server accepts a watch from a future revision, so a store that has gone back would leave it silent. A
  // member that merely lags looks the same, until a linearizable read tells them apart.
  const std::int64_t seen = watch.cursor.seen_revision();
  if (std::max(header.revision(), read_revision_.value_or(0)) < seen) {
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse current, Read(RevisionRequest(watch.options.key)));
    read_revision_ = current.header().revision();
    if (*read_revision_ < seen)
      return other_store(
          fmt::format("the store has gone back from revision {} to {}", seen, *read_revision_));
  }
  // An older copy of the data may have passed that revision again.
  const std::optional<pb::RangeRequest> last_event = watch.cursor.LastEventRequest();
  if (!last_event || !FollowsRestart(watch)) return absl::OkStatus();
  const absl::StatusOr<pb::RangeResponse> found = Read(*last_event);
  if (absl::IsOutOfRange(found.status())) return absl::OkStatus();  // It is compacted.
  CAIRN_RETURN_IF_ERROR(found.status());
  if (watch.cursor.HasLastEvent(*found)) return absl::OkStatus();
  return other_store(
      fmt::format("the store has gone back: it lacks the event of revision {}", last_event->revision()));
}

absl::StatusOr<pb::RangeResponse> WatchSet::Read(const pb::RangeRequest& request) {
  const std::size_t endpoint = stream_.endpoint_index();
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + open_timeout_);
  RequireLeader(context);
  pb::RangeResponse response;
  grpc::Status status = stream_.token().Attach(endpoint, open_timeout_, context);
  if (status.ok())
    status = pb::KV::NewStub(endpoints_.channel(endpoint))->Range(&context, request, &response);
  status = RejectEmpty(status, response);
  if (!status.ok()) return ToStatus(status, stream_.endpoint());
  return response;
}

// Some releases of etcd respond to the request ahead of their events, which a resumed watch would then skip.
// So only cairn's response moves the cursors.
void WatchSet::OnProgress(const pb::WatchResponse& response) {
  for (const auto& [server_id, id] : by_server_id_) {
    const WatchCursor& cursor = watches_.at(id).cursor;
    if (cursor.has_fragments()) continue;
    if (origin_ != nullptr) {
      Deliver(id, response);
    } else if (response.header().revision() >= cursor.resume_revision() - 1) {
      updates_.push_back({.id = id, .resume_revision = cursor.resume_revision(), .response = response});
    }
  }
}

void WatchSet::OnCancelled(const pb::WatchResponse& response) {
  if (!response.created() && cancelling_.erase(response.watch_id()) > 0) return;
  // Some servers reject a watch without confirming it. Others cancel one twice, if we have asked for that
  // too.
  const bool was_issued = response.watch_id() >= 0 && response.watch_id() <= highest_server_id_;
  Id id = 0;
  if (!response.created() && by_server_id_.contains(response.watch_id())) {
    id = by_server_id_.extract(response.watch_id()).mapped();
  } else if (!creating_.empty() && (response.created() || !was_issued)) {
    id = creating_.front();
    creating_.pop_front();
  }
  const auto found = watches_.find(id);
  if (found == watches_.end()) return;
  Watch& watch = found->second;
  const bool was_confirmed = std::exchange(watch.server_id, std::nullopt).has_value();
  const std::string& reason = response.cancel_reason();
  const ServerError error = ErrorOf(reason);
  CallToken& token = stream_.token();
  // etcd 3.4 reports a stale token on a new watch as "permission denied", so that is worth one login.
  const bool may_be_stale = !was_confirmed && IsAuthRefusal(error) && !token.refreshed() &&
                            !std::exchange(watch.has_logged_in_again, true);
  if ((may_be_stale || IsStaleToken(error)) && token.Refresh()) return stream_.Reopen();
  if (token.IsNewTokenRejected(error)) return Abandon(reason);
  const std::string& endpoint = stream_.endpoint();
  End(id,
      response.compact_revision() > 0 ? Compacted(response.compact_revision(), endpoint)
                                      : RejectionOf(reason, endpoint),
      response);
}

void WatchSet::Deliver(Id id, pb::WatchResponse response) {
  Watch& watch = watches_.at(id);
  const std::int64_t repeated = watch.cursor.repeated_events();
  absl::StatusOr<std::optional<pb::WatchResponse>> whole = watch.cursor.OnResponse(std::move(response));
  repeated_ += watch.cursor.repeated_events() - repeated;
  if (!whole.ok()) return End(id, whole.status());
  if (!whole->has_value()) return;
  const bool was_requested = (*whole)->watch_id() == kAllWatches;
  if ((*whole)->events().empty() && !watch.options.progress_notify && !was_requested) return;
  updates_.push_back(
      {.id = id, .resume_revision = watch.cursor.resume_revision(), .response = **std::move(whole)});
}

void WatchSet::End(Id id, absl::Status status, pb::WatchResponse cancellation) {
  CAIRN_ASSERT(!status.ok(), "watch {} ends without a cause", id);
  updates_.push_back({.id = id,
                      .kind = Kind::kEnded,
                      .resume_revision = watches_.at(id).cursor.resume_revision(),
                      .response = std::move(cancellation),
                      .status = std::move(status)});
  Remove(id);
}

void WatchSet::Abandon(const std::string& cause) {
  is_served_ = false;
  stream_.Abandon(cause);
}

}  // namespace cairn::kv::client
