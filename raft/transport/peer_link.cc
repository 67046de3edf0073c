#include "raft/transport/peer_link.h"

#include <utility>
#include <variant>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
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
  const auto* core = std::get_if<RaftMessage>(&message);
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
    if (stream_ != nullptr && queue_.Push(message) != SendQueue::Pushed::kFull) return;
    Drop(std::move(message), lost);
  }
  Report(std::move(lost));
}

void PeerLink::Drop(PeerMessage message, Lost& lost) {
  Add(messages_dropped_);
  if (IsAppend(message) && !std::exchange(unreachable_reported_, true)) lost.unreachable = true;
  if (const auto* forwarded = std::get_if<ForwardedProposals>(&message)) {
    lost.rejections.emplace_back(RejectionOf(*forwarded));
  }
}

void PeerLink::DropPacer(Lost& lost) {
  if (!pacer_) return;
  for (const PeerMessage& message : pacer_->unfinished()) Drop(message, lost);
  pacer_.reset();
}

void PeerLink::Report(Lost lost) const {
  if (environment_.events == nullptr) return;
  if (lost.unreachable) environment_.events->OnPeerUnreachable(id_);
  if (!lost.rejections.empty()) environment_.events->OnPeerMessages(id_, std::move(lost.rejections));
}

void PeerLink::Flush() {
  while (WriteFrame()) {
  }
}

bool PeerLink::WriteFrame() {
  Frame frame;
  std::shared_ptr<ByteStream> stream;
  RoundTripMeter::Clock::time_point now;
  {
    absl::MutexLock lock(&mu_);
    if (stream_ == nullptr) return false;
    const bool is_due = pacer_->has_output() || owes_ping_ || owes_pong_ || owes_keepalive_;
    if (!is_due || !stream_->ClaimWrite()) return false;
    stream = stream_;
    now = RoundTripMeter::Clock::now();
    if (WasSilent(now)) doubted_until_ = now + environment_.options.silence_timeout / 8;
    last_write_ = now;
    wrote_ = !std::exchange(owes_keepalive_, false);
    const std::size_t queued = queue_.size();
    if (owes_ping_ || owes_pong_) {
      // This ping and pong travel alone, so that they are not taken for those of the RoundTripMeter.
      if (std::exchange(owes_ping_, false)) frame.ping = 1;
      if (std::exchange(owes_pong_, false)) frame.pong = Frame::Pong{.ping = 1};
    } else {
      pacer_->Fill(frame, now);
    }
    Add(messages_sent_, queued - queue_.size());
    if (unreachable_reported_ && queue_.below_low_water()) unreachable_reported_ = false;
  }
  if (!frame.messages.empty()) round_trip_.OnSend(frame, now);
  const grpc::ByteBuffer buffer = EncodeFrame(frame);
  Add(frames_sent_);
  CountSent(buffer.Length());
  return stream->WriteInline(buffer);
}

std::shared_ptr<ByteStream> PeerLink::Attach(std::shared_ptr<ByteStream> stream, const Hello& hello) {
  Add(opened_);
  round_trip_.Restart();
  Lost lost{.unreachable = true, .rejections = {}};
  std::shared_ptr<ByteStream> old;
  {
    absl::MutexLock lock(&mu_);
    DropPacer(lost);
    unreachable_reported_ = false;
    old = std::exchange(stream_, std::move(stream));
    run_ = hello.run;
    last_write_ = doubted_until_ = StreamPacer::Clock::now();
    pacer_.emplace(queue_, environment_.options.queue_delay);
  }
  // Messages sent on the old stream may be lost.
  if (old != nullptr) Report(std::move(lost));
  return old;
}

bool PeerLink::Detach(const ByteStream& stream) {
  Lost lost;
  std::shared_ptr<ByteStream> old;
  {
    absl::MutexLock lock(&mu_);
    if (stream_.get() != &stream) return false;
    old = std::exchange(stream_, nullptr);
    // Sent messages may be lost too, so the core must probe the peer's log.
    lost.unreachable = true;
    unreachable_reported_ = true;
    DropPacer(lost);
    for (PeerMessage& message : queue_.TakeAll()) Drop(std::move(message), lost);
  }
  Add(broken_);
  Report(std::move(lost));
  return true;
}

void PeerLink::Receive(const ByteStream& stream, Frame frame, std::size_t bytes) {
  Add(frames_received_);
  Add(messages_received_, frame.messages.size());
  CountReceived(bytes);
  const auto now = RoundTripMeter::Clock::now();
  if (frame.pacing != Frame::Pacing()) {
    absl::ReleasableMutexLock lock(&mu_);
    // The counts of a replaced stream mean nothing on its successor.
    const bool is_due = stream_.get() == &stream && pacer_->OnReceived(frame.pacing, now);
    lock.Release();
    if (is_due) Flush();
  }
  if (frame.messages.empty()) {
    if (frame.ping) Owe(&PeerLink::owes_pong_);
    return;
  }
  if (const auto round_trip = round_trip_.OnReceive(frame, now)) {
    absl::MutexLock lock(&mu_);
    if (pacer_) pacer_->OnRoundTrip(*round_trip, now);
  }
  environment_.events->OnPeerMessages(id_, std::move(frame.messages));
}

void PeerLink::Ping() { Owe(&PeerLink::owes_ping_); }

void PeerLink::KeepAlive() {
  {
    absl::MutexLock lock(&mu_);
    if (std::exchange(wrote_, false)) return;
  }
  Owe(&PeerLink::owes_keepalive_);
}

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

// After a pause of this process, the peer may have ended the stream for its silence, and that end may still
// be unread. A proposal that was written to it would have an unknown outcome, so none is taken for a moment.
bool PeerLink::WasSilent(StreamPacer::Clock::time_point now) const {
  return now - last_write_ > environment_.options.silence_timeout * 3 / 4;
}

PeerPort::Link PeerLink::load() const {
  absl::MutexLock lock(&mu_);
  if (stream_ == nullptr) return {};
  const auto now = StreamPacer::Clock::now();
  const bool is_doubted = now < doubted_until_ || WasSilent(now);
  return {
      .budget = is_doubted ? 0 : pacer_->budget(), .congested = pacer_->IsCongested(now), .connected = true};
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
