#include "kv/client/keep_alive.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "kv/client/failure.h"
#include "kv/client/keep_alive_schedule.h"
#include "kv/client/lease.h"
#include "kv/client/resuming_stream.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::client {

KeepAlive::KeepAlive(Endpoints& endpoints, KeepAliveOptions options, KeepAliveCallbacks callbacks)
    : options_(options),
      callbacks_(std::move(callbacks)),
      schedule_(std::make_unique<KeepAliveSchedule>(std::chrono::steady_clock::now(), options_.life,
                                                    options_.answer_timeout)),
      stream_(std::make_unique<ResumingStream<pb::LeaseKeepAliveRequest, pb::LeaseKeepAliveResponse>>(
          endpoints, options_.first,
          [](const auto& channel, auto* context, auto* queue) {
            return pb::Lease::NewStub(channel)->PrepareAsyncLeaseKeepAlive(context, queue);
          })),
      thread_([this] {
        const absl::Status end = Renew();
        stream_->Close();
        if (callbacks_.ended) callbacks_.ended(end);
      }) {}

KeepAlive::~KeepAlive() { Stop(); }

void KeepAlive::Stop() {
  stopped_ = true;
  // Concurrent callers block here until the thread is joined.
  std::call_once(stop_once_, [this] {
    CAIRN_ASSERT(std::this_thread::get_id() != thread_.get_id(), "a callback cannot wait for itself");
    stream_->Wake();
    thread_.join();
  });
}

absl::Status KeepAlive::Renew() {
  while (!stopped_) {
    const SteadyTime now = std::chrono::steady_clock::now();
    if (stream_->is_writable() && now >= schedule_->next_request() && !schedule_->IsOver(now)) {
      schedule_->OnSent(now);  // `now` was read before the request is sent, which errs on the safe side.
      pb::LeaseKeepAliveRequest request;
      request.set_id(options_.lease);
      stream_->Write(request);
      stream_->Await(schedule_->patience());
    }
    const SteadyTime due = std::min(schedule_->deadline(),
                                    stream_->is_writable() ? schedule_->next_request() : SteadyTime::max());
    // A slow login must not delay the report that the lease is lost.
    const auto life = std::chrono::duration_cast<std::chrono::milliseconds>(schedule_->deadline() - now);
    CAIRN_ASSIGN_OR_RETURN(const StreamEvent event,
                           stream_->Poll(due, std::min(schedule_->patience(), life)));
    const absl::Status& failure = stream_->failure();
    if (event == StreamEvent::kResponse) CAIRN_RETURN_IF_ERROR(OnAnswer());
    if (event == StreamEvent::kRejected && IsAuthRefusal(ErrorOf(failure))) return failure;
    const bool has_ended = event == StreamEvent::kBroken || event == StreamEvent::kRejected;
    if (has_ended) schedule_->OnStreamEnd();
    // Not checked while a response may be in the queue, which still counts if this thread was late.
    if ((has_ended || event == StreamEvent::kTimeout) &&
        schedule_->IsOver(std::chrono::steady_clock::now())) {
      return ToStatus({.code = absl::StatusCode::kUnavailable,
                       .message = fmt::format("lease {:016x} was not renewed in time: {}", options_.lease,
                                              MessageOf(failure)),
                       .endpoint = EndpointOf(failure),
                       .advice = "check that a majority of the nodes is running, or name another endpoint"});
    }
  }
  return absl::OkStatus();
}

absl::Status KeepAlive::OnAnswer() {
  const pb::LeaseKeepAliveResponse& response = stream_->response();
  if (!schedule_->asked() || response.id() != options_.lease) {
    stream_->Abandon("the node sent an unexpected response");
    return absl::OkStatus();
  }
  if (response.ttl() <= 0) return ToStatus(LeaseNotFound(), stream_->endpoint());
  schedule_->OnAnswer(std::chrono::seconds(response.ttl()));
  stream_->Succeeded();
  if (callbacks_.answered) callbacks_.answered(response);
  return absl::OkStatus();
}

}  // namespace cairn::kv::client
