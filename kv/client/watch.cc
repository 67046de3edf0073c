#include "kv/client/watch.h"

#include "kv/client/connect_diagnosis.h"
#include "kv/client/failure.h"
#include "kv/client/resuming_stream.h"
#include "kv/client/watch_cursor.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;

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

Watcher::Watcher(Endpoints& endpoints, WatchOptions options)
    : endpoints_(endpoints),
      options_(std::move(options)),
      cursor_(std::make_unique<WatchCursor>(options_.start_revision)),
      stream_(std::make_unique<ResumingStream<pb::WatchRequest, pb::WatchResponse>>(
          endpoints, options_.first,
          [](const auto& channel, auto* context, auto* queue) {
            return pb::Watch::NewStub(channel)->PrepareAsyncWatch(context, queue);
          })),
      first_open_by_(std::chrono::steady_clock::now() + options_.first_open_timeout) {}

Watcher::~Watcher() = default;

std::int64_t Watcher::next_revision() const { return cursor_->resume_revision(); }
std::int64_t Watcher::failures() const { return stream_->failovers(); }
std::int64_t Watcher::repeated_events() const { return cursor_->repeated_events(); }

void Watcher::Stop() {
  stopped_ = true;
  stream_->Wake();
}

void Watcher::RequestProgress() {
  progress_wanted_ = true;
  stream_->Wake();
}

absl::Status Watcher::End(absl::Status status) {
  stream_->Close();
  ended_ = std::move(status);
  return *ended_;
}

absl::StatusOr<pb::WatchResponse> Watcher::Next(milliseconds time) {
  const SteadyTime deadline = std::chrono::steady_clock::now() + time;
  while (true) {
    CAIRN_RETURN_IF_ERROR(DoWhatIsDue());
    const absl::StatusOr<StreamEvent> event =
        stream_->Poll(streams_confirmed_ == 0 ? std::min(deadline, first_open_by_) : deadline, OpenTimeout());
    if (!event.ok()) return End(event.status());
    if (*event == StreamEvent::kRejected) return End(stream_->failure());
    if (*event == StreamEvent::kOpened) Create();
    if (*event == StreamEvent::kBroken && ErrorOf(stream_->failure()) == ServerError::kLearner)
      rejection_ = stream_->failure();
    if (*event == StreamEvent::kResponse) {
      if (auto result = OnResponse(std::move(stream_->response()))) return *std::move(result);
    }
    if (*event == StreamEvent::kTimeout && std::chrono::steady_clock::now() >= deadline)
      return absl::DeadlineExceededError("no event in time");
  }
}

absl::Status Watcher::DoWhatIsDue() {
  if (ended_.has_value()) return *ended_;
  if (stopped_) return End(absl::CancelledError("the watch was stopped"));
  if (streams_confirmed_ == 0 && std::chrono::steady_clock::now() > first_open_by_) {
    if (!rejection_.ok()) return End(rejection_);
    return End(WithTlsCause(
        endpoints_, ToStatus({.code = absl::StatusCode::kUnavailable,
                              .message = std::string(MessageOf(stream_->failure())),
                              .endpoint = EndpointOf(stream_->failure()),
                              .advice = "check that a node is running there, or name another endpoint"})));
  }
  if (is_confirmed_ && stream_->is_writable() && progress_wanted_.exchange(false)) {
    pb::WatchRequest request;
    request.mutable_progress_request();
    stream_->Write(request);
  }
  return absl::OkStatus();
}

milliseconds Watcher::OpenTimeout() const {
  if (streams_confirmed_ > 0 || endpoints_.size() == 1) return options_.open_timeout;
  // Leaves time for a third member if two hang.
  return std::min(options_.open_timeout, std::max(options_.first_open_timeout / 5 * 2, milliseconds(1000)));
}

void Watcher::Create() {
  is_confirmed_ = false;
  cursor_->OnStreamStart();
  pb::WatchRequest request;
  pb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(options_.key);
  create.set_range_end(options_.range_end);
  create.set_start_revision(cursor_->resume_revision());
  create.set_prev_kv(options_.prev_kv);
  // Notifications keep the cursor of a quiet watch ahead of any retention above their interval.
  create.set_progress_notify(true);
  create.set_fragment(true);  // Large responses come in pieces; the cursor joins them.
  stream_->Write(request);
  stream_->Await(OpenTimeout());
}

std::optional<absl::StatusOr<pb::WatchResponse>> Watcher::OnResponse(pb::WatchResponse response) {
  constexpr std::int64_t kAllWatches = -1;  // The ID in the response to RequestProgress().
  if (response.canceled()) return OnCancelled(response);
  if (response.created()) {
    is_confirmed_ = true;
    ++streams_confirmed_;
    stream_->Succeeded();
    cursor_->OnCreated(response.header().revision());
    if (response.events().empty()) return std::nullopt;
  }
  if (!is_confirmed_) stream_->Await(OpenTimeout());
  absl::StatusOr<std::optional<pb::WatchResponse>> whole = cursor_->OnResponse(std::move(response));
  if (!whole.ok()) return End(whole.status());
  if (!whole->has_value()) return std::nullopt;
  const bool is_response = (*whole)->watch_id() == kAllWatches;
  if ((*whole)->events().empty() && !options_.progress_notify && !is_response) return std::nullopt;
  return **std::move(whole);
}

std::optional<absl::StatusOr<pb::WatchResponse>> Watcher::OnCancelled(const pb::WatchResponse& response) {
  const std::string& reason = response.cancel_reason();
  const ServerError error = ErrorOf(reason);
  CallToken& token = stream_->token();
  // etcd 3.4 reports a stale token on a new watch as "permission denied", so that is worth one login.
  const bool may_be_stale = !is_confirmed_ && !token.refreshed() && IsAuthRefusal(error);
  const bool refreshed = (may_be_stale || IsStaleToken(error)) && token.Refresh();
  if (refreshed || token.IsNewTokenRejected(error)) {
    refreshed ? stream_->Reopen() : stream_->Abandon(reason);
    return std::nullopt;
  }
  cancellation_ = response;
  const std::string& endpoint = stream_->endpoint();
  if (response.compact_revision() > 0) return End(Compacted(response.compact_revision(), endpoint));
  return End(RejectionOf(reason, endpoint));
}

}  // namespace cairn::kv::client
