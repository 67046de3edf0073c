#include "raft/transport/peer_link.h"

#include <utility>
#include <variant>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/sabotage.h"
#include "raft/transport/codec.h"

namespace cairn::raft {
namespace {

void Add(std::atomic<std::uint64_t>& counter, std::uint64_t n = 1) {
  counter.fetch_add(n, std::memory_order_relaxed);
}

std::uint64_t Get(const std::atomic<std::uint64_t>& counter) {
  return counter.load(std::memory_order_relaxed);
}

bool IsAppend(const PeerMessage& message) {
  const auto* core = std::get_if<Message>(&message);
  return core != nullptr && std::holds_alternative<AppendRequest>(core->body);
}

ForwardRejected RejectionOf(const ForwardedProposals& forwarded) {
  ForwardRejected rejected{.term = forwarded.term, .proposals = {}, .overloaded = true};
  rejected.proposals.reserve(forwarded.proposals.size());
  for (const auto& [id, payload] : forwarded.proposals) rejected.proposals.push_back(id);
  return rejected;
}

}  // namespace

PeerLink::PeerLink(NodeId id, const Environment& environment)
    : id_(id), environment_(environment), queue_(environment.options.max_queue_bytes) {}

void PeerLink::Send(PeerMessage message) {
  if (EstimateBytes(message) > environment_.options.max_message_bytes) {
    environment_.Log(
        Environment::Severity::kWarning,
        fmt::format("a message of about {} bytes to member {:x} is larger than the limit of {}; dropped",
                    EstimateBytes(message), id_, environment_.options.max_message_bytes));
    Lost lost;
    {
      absl::MutexLock lock(&mu_);
      Drop(std::move(message), lost);
    }
    return Report(std::move(lost));
  }
  Lost lost;
  {
    absl::MutexLock lock(&mu_);
    const SendQueue::Pushed pushed = stream_ == nullptr ? SendQueue::Pushed::kFull : queue_.Push(message);
    if (pushed == SendQueue::Pushed::kReplaced) Add(messages_replaced_);
    if (pushed != SendQueue::Pushed::kFull) return;
    Drop(std::move(message), lost);
  }
  Report(std::move(lost));
}

void PeerLink::Drop(PeerMessage message, Lost& lost) {
  Add(messages_dropped_);
  if (IsAppend(message) && !std::exchange(unreachable_reported_, true)) lost.unreachable = true;
  if (const auto* forwarded = std::get_if<ForwardedProposals>(&message);
      forwarded != nullptr && !Sabotaged("transport-drops-forwards")) {
    lost.rejections.emplace_back(RejectionOf(*forwarded));
  }
}

void PeerLink::Report(Lost lost) const {
  if (environment_.events == nullptr) return;
  if (lost.unreachable) environment_.events->OnPeerUnreachable(id_);
  if (!lost.rejections.empty()) environment_.events->OnPeerMessages(id_, std::move(lost.rejections));
}

void PeerLink::Flush() {
  while (WriteFrame()) {
    absl::MutexLock lock(&mu_);
    in_flight_ = false;
  }
}

bool PeerLink::WriteFrame() {
  Frame frame;
  std::shared_ptr<ByteStream> stream;
  {
    absl::MutexLock lock(&mu_);
    if (stream_ == nullptr || (queue_.empty() && !owes_ping_ && !owes_pong_) || !stream_->ClaimWrite())
      return false;
    stream = stream_;
    // These travel alone, so that they are not taken for those of the RoundTripMeter.
    if (std::exchange(owes_ping_, false)) frame.ping = 1;
    if (std::exchange(owes_pong_, false)) frame.pong = Frame::Pong{.ping = 1};
    if (!frame.ping && !frame.pong) frame.messages = queue_.Take(environment_.options.max_frame_bytes);
    in_flight_ = true;
    if (unreachable_reported_ && queue_.below_low_water()) unreachable_reported_ = false;
  }
  if (!frame.messages.empty()) round_trip_.OnSend(frame, RoundTripMeter::Clock::now());
  const grpc::ByteBuffer buffer = EncodeFrame(frame);
  Add(frames_sent_);
  Add(messages_sent_, frame.messages.size());
  Add(bytes_sent_, buffer.Length());
  return stream->WriteInline(buffer);
}

void PeerLink::Written() {
  {
    absl::MutexLock lock(&mu_);
    in_flight_ = false;
  }
  Flush();
}

std::shared_ptr<ByteStream> PeerLink::Attach(std::shared_ptr<ByteStream> stream, RunId run) {
  Add(opened_);
  round_trip_.Restart();
  std::shared_ptr<ByteStream> old;
  {
    absl::MutexLock lock(&mu_);
    unreachable_reported_ = false;
    if (std::exchange(in_flight_, false)) Add(frames_failed_);
    old = std::exchange(stream_, std::move(stream));
    run_ = run;
  }
  // Messages sent on the old stream may be lost.
  if (old != nullptr) Report({.unreachable = true, .rejections = {}});
  return old;
}

bool PeerLink::Detach(const ByteStream& stream) {
  Lost lost;
  std::shared_ptr<ByteStream> old;
  {
    absl::MutexLock lock(&mu_);
    if (stream_.get() != &stream) return false;
    old = std::exchange(stream_, nullptr);
    if (std::exchange(in_flight_, false)) Add(frames_failed_);
    // Sent messages may be lost too, so the core must probe the peer's log.
    lost.unreachable = !Sabotaged("transport-hides-a-break");
    unreachable_reported_ = true;
    for (PeerMessage& message : queue_.TakeAll()) Drop(std::move(message), lost);
  }
  Add(broken_);
  Report(std::move(lost));
  return true;
}

void PeerLink::Receive(Frame frame, std::size_t bytes) {
  Add(frames_received_);
  Add(messages_received_, frame.messages.size());
  Add(bytes_received_, bytes);
  if (frame.messages.empty()) {
    if (frame.ping) Owe(&PeerLink::owes_pong_);
    return;
  }
  round_trip_.OnReceive(frame, RoundTripMeter::Clock::now());
  environment_.events->OnPeerMessages(id_, std::move(frame.messages));
}

void PeerLink::Ping() { Owe(&PeerLink::owes_ping_); }

void PeerLink::Owe(bool PeerLink::* what) {
  {
    absl::MutexLock lock(&mu_);
    this->*what = true;
  }
  Flush();
}

bool PeerLink::connected() const {
  absl::MutexLock lock(&mu_);
  return stream_ != nullptr;
}

std::optional<RunId> PeerLink::connected_run() const {
  absl::MutexLock lock(&mu_);
  return stream_ != nullptr ? std::optional(run_) : std::nullopt;
}

PeerStats PeerLink::stats() const {
  const std::optional<RunId> run = connected_run();
  PeerStats stats{.id = id_,
                  .connected = run.has_value(),
                  .bytes_sent = Get(bytes_sent_),
                  .bytes_received = Get(bytes_received_),
                  .frames_sent = Get(frames_sent_),
                  .frames_received = Get(frames_received_),
                  .messages_sent = Get(messages_sent_),
                  .messages_received = Get(messages_received_),
                  .messages_dropped = Get(messages_dropped_),
                  .messages_replaced = Get(messages_replaced_),
                  .frames_failed = Get(frames_failed_),
                  .streams_opened = Get(opened_),
                  .streams_broken = Get(broken_),
                  .streams_rejected = Get(rejected_),
                  .queue_bytes = 0,
                  .round_trip = round_trip_.histogram(),
                  .run = run.value_or(RunId())};
  absl::MutexLock lock(&mu_);
  stats.queue_bytes = queue_.bytes();
  return stats;
}

}  // namespace cairn::raft
