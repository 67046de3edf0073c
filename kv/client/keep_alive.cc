#include "kv/client/keep_alive.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "kv/client/failure.h"
#include "kv/client/lease.h"
#include "kv/client/require_leader.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

SteadyTime Now() { return std::chrono::steady_clock::now(); }

}  // namespace

// One stream at one endpoint.
struct KeepAlive::Stream {
  BidiStream<pb::LeaseKeepAliveRequest, pb::LeaseKeepAliveResponse> rpc;
  bool started = false;
  bool cancelled = false;  // Cancelled; waiting for its status.
  SteadyTime start_by;     // Deadline for the stream to start.
};

KeepAlive::KeepAlive(Endpoints& endpoints, KeepAliveOptions options, KeepAliveCallbacks callbacks)
    : endpoints_(endpoints),
      options_(options),
      callbacks_(std::move(callbacks)),
      schedule_(Now(), options_.life, options_.answer_timeout),
      rotation_(endpoints.size(), options_.first.value_or(endpoints.Order().front()), Now(),
                reinterpret_cast<std::uintptr_t>(this)),
      troubled_endpoint_(rotation_.endpoint()),
      thread_([this] { Run(); }) {}

KeepAlive::~KeepAlive() {
  Stop();
  CloseQueue(wake_, queue_);
}

void KeepAlive::Stop() {
  stopped_ = true;
  // Concurrent callers block here until the thread is joined.
  std::call_once(stop_once_, [this] {
    CAIRN_ASSERT(std::this_thread::get_id() != thread_.get_id(), "a callback cannot wait for itself");
    wake_.Set(&queue_, std::chrono::system_clock::now(), ToPointer(StreamTag::kWoken));
    thread_.join();
  });
}

void KeepAlive::Run() {
  const absl::Status end = Renew();
  if (stream_ != nullptr) stream_->rpc.Close(queue_);
  stream_.reset();
  if (callbacks_.ended) callbacks_.ended(end);
}

absl::Status KeepAlive::Renew() {
  while (!stopped_) {
    CAIRN_RETURN_IF_ERROR(DoWhatIsDue(Now()));
    void* pointer = nullptr;
    bool ok = false;
    const grpc::CompletionQueue::NextStatus got = queue_.AsyncNext(&pointer, &ok, ToSystem(NextDue()));
    CAIRN_ASSERT(got != grpc::CompletionQueue::SHUTDOWN, "the queue is shut down only by the destructor");
    if (got == grpc::CompletionQueue::TIMEOUT) {
      // Checked only with an empty queue, so that a response still counts if this thread was late.
      if (schedule_.IsOver(Now())) return Lost();
      continue;
    }
    const StreamTag tag = ToTag(pointer);
    if (tag == StreamTag::kWoken) continue;
    CAIRN_ASSERT(stream_ != nullptr, "tag {} without a stream", static_cast<int>(tag));
    stream_->rpc.OnTag(tag, ok);
    if (tag == StreamTag::kStarted && ok) {
      stream_->started = true;
      stream_->rpc.Read();
    }
    if (tag == StreamTag::kRead && ok) {
      if (absl::Status status = OnAnswer(); !status.ok()) return status;
    }
    if (stream_->rpc.ended()) CAIRN_RETURN_IF_ERROR(OnStreamEnd());
  }
  return absl::OkStatus();
}

absl::Status KeepAlive::DoWhatIsDue(SteadyTime now) {
  if (schedule_.IsOver(now)) return absl::OkStatus();
  if (stream_ == nullptr) return now >= rotation_.open_at() ? Open(now) : absl::OkStatus();
  if (stream_->cancelled || stream_->rpc.broken()) return absl::OkStatus();
  if (!stream_->started) {
    if (now >= stream_->start_by) GiveUp("the node did not accept the stream in time");
  } else if (now >= schedule_.answer_due()) {
    GiveUp("the node did not respond in time");
  } else if (now >= schedule_.next_request() && !stream_->rpc.writing()) {
    Ask(now);
  }
  return absl::OkStatus();
}

SteadyTime KeepAlive::NextDue() const {
  SteadyTime time = schedule_.deadline();
  if (stream_ == nullptr) {
    time = std::min(time, rotation_.open_at());
  } else if (!stream_->cancelled && !stream_->rpc.broken()) {
    if (!stream_->started) {
      time = std::min(time, stream_->start_by);
    } else {
      time = std::min(time, schedule_.answer_due());
      // A response may complete before the write of its request.
      if (!stream_->rpc.writing()) time = std::min(time, schedule_.next_request());
    }
  }
  return time;
}

absl::Status KeepAlive::Open(SteadyTime now) {
  stream_ = std::make_unique<Stream>();
  grpc::ClientContext& context = stream_->rpc.context();
  // A member without a leader then ends the stream, which triggers failover.
  RequireLeader(context);
  // A slow login must not delay the report that the lease is lost.
  const auto life = std::chrono::duration_cast<std::chrono::milliseconds>(schedule_.deadline() - now);
  const grpc::Status login =
      token_.Attach(rotation_.endpoint(), std::min(schedule_.patience(), life), context);
  if (!login.ok()) {
    stream_.reset();
    if (IsFinalLoginFailure(login)) return ToStatus(login, endpoints_.name(rotation_.endpoint()));
    Remember(login.error_message());
    FailOver();
    return absl::OkStatus();
  }
  stream_->start_by = Now() + endpoints_.PrepareStream(rotation_.endpoint(), context, schedule_.patience(),
                                                       rotation_.patience());
  stream_->rpc.Start(pb::Lease::NewStub(endpoints_.channel(rotation_.endpoint()))
                         ->PrepareAsyncLeaseKeepAlive(&context, &queue_));
  return absl::OkStatus();
}

void KeepAlive::Ask(SteadyTime now) {
  // `now` was read before the request is sent, which errs on the safe side.
  schedule_.OnSent(now);
  pb::LeaseKeepAliveRequest request;
  request.set_id(options_.lease);
  stream_->rpc.Write(request);
}

absl::Status KeepAlive::OnAnswer() {
  pb::LeaseKeepAliveResponse response;
  response.Swap(&stream_->rpc.incoming());
  stream_->rpc.Read();  // Even if broken: the status follows all earlier messages.
  if (!schedule_.asked() || response.id() != options_.lease) {
    GiveUp("the node sent an unexpected response");
    return absl::OkStatus();
  }
  if (response.ttl() <= 0) {
    const grpc::Status not_found = LeaseNotFound();
    return ToStatus({.code = static_cast<absl::StatusCode>(not_found.error_code()),
                     .message = not_found.error_message(),
                     .endpoint = endpoints_.name(rotation_.endpoint())});
  }
  schedule_.OnAnswer(std::chrono::seconds(response.ttl()));
  endpoints_.Succeeded(rotation_.endpoint());
  rotation_.Succeeded();
  token_.Accepted();
  if (callbacks_.answered) callbacks_.answered(response);
  return absl::OkStatus();
}

absl::Status KeepAlive::OnStreamEnd() {
  const grpc::Status status = stream_->rpc.status();
  // If GiveUp() cancelled the stream, it has already recorded the reason.
  if (!stream_->cancelled) Remember(status.ok() ? "the server ended the stream" : status.error_message());
  stream_.reset();
  schedule_.OnStreamEnd();
  const std::string error = status.error_message();
  if (token_.MaybeRefresh(error)) return absl::OkStatus();
  if (IsAuthRefusal(error) && !token_.IsNewTokenRejected(error))
    return ToStatus(status, endpoints_.name(rotation_.endpoint()));
  FailOver();
  return absl::OkStatus();
}

void KeepAlive::FailOver() {
  endpoints_.Failed(rotation_.endpoint());
  rotation_.Failed(Now());
}

void KeepAlive::GiveUp(std::string trouble) {
  Remember(std::move(trouble));
  stream_->cancelled = true;
  stream_->rpc.Cancel();
}

void KeepAlive::Remember(std::string trouble) {
  last_trouble_ = std::move(trouble);
  troubled_endpoint_ = rotation_.endpoint();
}

absl::Status KeepAlive::Lost() const {
  return ToStatus({.code = absl::StatusCode::kUnavailable,
                   .message = fmt::format("lease {:016x} was not renewed in time: {}", options_.lease,
                                          last_trouble_.empty() ? "no response" : last_trouble_),
                   .endpoint = endpoints_.name(troubled_endpoint_),
                   .advice = "check that a majority of the nodes is running, or name another endpoint"});
}

}  // namespace cairn::kv::client
