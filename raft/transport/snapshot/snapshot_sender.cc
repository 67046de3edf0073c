#include "raft/transport/snapshot/snapshot_sender.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "raft/base/probe.h"
#include "raft/base/status.h"
#include "raft/transport/channel.h"
#include "raft/transport/snapshot/idle_timer.h"
#include "raft/transport/stream_pacer.h"

namespace cairn::raft {
namespace {

// The minimum, however low the rate limit.
constexpr std::uint64_t kChunksPerIdleTimeout = 4;

bool IsFurther(const SnapshotSink::Position& one, const SnapshotSink::Position& other) {
  return std::tie(one.file, one.offset) > std::tie(other.file, other.offset);
}

}  // namespace

// One snapshot transfer to one peer, across all its attempts.
class SnapshotSender::Transfer final : public std::enable_shared_from_this<Transfer> {
 public:
  Transfer(SnapshotSender& sender, NodeId to, Term term) : sender_(sender), to_(to), term_(term) {}

  [[nodiscard]] NodeId to() const { return to_; }

  void Start() {
    if (!sender_.environment_.hooks.open_snapshot) return Fail("this member has no snapshots");
    absl::StatusOr<std::unique_ptr<SnapshotSource>> source = sender_.environment_.hooks.open_snapshot();
    if (!source.ok()) return Fail(MessageOf(source.status()));
    source_ = *std::move(source);
    Attempt();
  }

  // Ends the transfer without reporting a result.
  void Abandon() { End(); }

  // Fails the transfer, unless it has ended or the receiver has confirmed it.
  void Abort() {
    if (ended_ || stage_ == Stage::kReceived) return;
    Fail("cancelled");
  }

 private:
  // One stream. A separate object, because the end of one attempt may come after the next has begun.
  struct AttemptEvents final : StreamEvents {
    explicit AttemptEvents(std::shared_ptr<Transfer> owner) : transfer(std::move(owner)) {}
    void OnOpened() override { transfer->OnOpened(); }
    void OnRead(const grpc::ByteBuffer& message) override { transfer->OnRead(message); }
    void OnWritten() override { transfer->OnWritten(); }
    void OnEnded(const grpc::Status& status) override { transfer->OnEnded(status); }
    const std::shared_ptr<Transfer> transfer;
  };

  void Attempt() {
    if (ended_) return;
    const std::vector<std::string> targets = sender_.peers_.Targets(to_);
    if (targets.empty()) return Fail("it is not a peer any more, or has no address");
    const std::string& target = targets[static_cast<std::size_t>(attempts_made_++) % targets.size()];
    stage_ = Stage::kAwaitingResume;
    delayed_ = false;
    writing_ = false;
    empty_sent_ = false;
    timed_out_ = false;
    window_.reset();
    --attempts_left_;
    stream_ = DialledStream::Start(
        sender_.loop_, DialPeer(target, sender_.environment_.options, Http2Pings::kNo), kSnapshotMethod,
        DialledStream::Wait::kNo, std::make_shared<AttemptEvents>(shared_from_this()));
    StartIdleTimer(sender_.environment_.options.snapshot_idle_timeout);
  }

  // Restarts the current attempt's idle timeout.
  void StartIdleTimer(std::chrono::milliseconds limit) {
    idle_timer_.Start(limit, [this] {
      CAIRN_PROBE("snapshot_receiver_silent");
      timed_out_ = true;
      stream_->Cancel();
    });
  }

  void OnOpened() {
    if (ended_) return;
    idle_timer_.Touch();
    Write(SnapshotBegin{.hello = MakeHello(sender_.environment_.self, to_),
                        .term = term_,
                        .meta = source_->meta(),
                        .manifest = source_->manifest()});
    stream_->Read();
  }

  void OnRead(const grpc::ByteBuffer& message) {
    if (ended_) return;
    idle_timer_.Touch();
    absl::StatusOr<SnapshotPart> part = DecodeSnapshotPart(message);
    if (part.ok() && std::holds_alternative<SnapshotResume>(*part) && stage_ == Stage::kAwaitingResume) {
      at_ = std::get<SnapshotResume>(*part).from;
      if (IsInside(at_)) {
        // Only the receiver's position counts as progress: it may fail on the same sent chunk every time.
        if (IsFurther(at_, furthest_)) {
          furthest_ = at_;
          attempts_left_ = sender_.environment_.options.snapshot_attempts - 1;  // Minus this attempt.
        }
        if (at_ != SnapshotSink::Position{})
          sender_.counters_.resumes.fetch_add(1, std::memory_order_relaxed);
        stage_ = Stage::kSending;
        window_.emplace(sender_.environment_.options.queue_delay);
        if (!std::exchange(begin_logged_, true)) Log("sending");
        stream_->Read();
        return SendNext();
      }
    }
    if (part.ok() && std::holds_alternative<SnapshotReceipt>(*part) && window_) {
      window_->OnReceipt(std::get<SnapshotReceipt>(*part).bytes, SendWindow::Clock::now());
      stream_->Read();
      return SendNext();
    }
    if (part.ok() && std::holds_alternative<SnapshotReceived>(*part) && stage_ == Stage::kEnded) {
      stage_ = Stage::kReceived;
    }
    stream_->Cancel();
  }

  [[nodiscard]] bool IsInside(const SnapshotSink::Position& at) const {
    const auto& files = source_->files();
    if (at.file == files.size()) return at.offset == 0;
    return at.file < files.size() && at.offset <= files[at.file].size;
  }

  void OnWritten() {
    writing_ = false;
    idle_timer_.Touch();
    SendNext();
  }

  // Sends the next chunk or the end. Called once the receiver's position is known, and after each write and
  // receipt.
  void SendNext() {
    if (ended_ || delayed_ || writing_ || stage_ != Stage::kSending) return;
    SkipFinishedFiles();
    if (at_.file == source_->files().size()) {
      // The long timeout is for the verification, so it must not cover chunks in flight.
      if (window_->in_flight() > 0 || !stream_->ClaimWrite()) return;
      stage_ = Stage::kEnded;
      StartIdleTimer(sender_.environment_.options.snapshot_finish_timeout);
      return stream_->Write(EncodeSnapshotPart(SnapshotEnd{}), ByteStream::Last::kYes);
    }
    const std::uint64_t left = source_->files()[at_.file].size - at_.offset;
    std::size_t length = std::min<std::uint64_t>(left, sender_.MaxChunkBytes());
    if (!window_->is_open()) return;
    length = std::min(length, window_->piece_bytes());
    const std::chrono::milliseconds wait = sender_.Throttle(length);
    if (wait.count() == 0) return SendChunk(length);
    delayed_ = true;
    sender_.loop_.After(wait, [self = shared_from_this(), length, attempt = attempts_made_] {
      if (self->ended_ || self->attempts_made_ != attempt) return;
      self->delayed_ = false;
      self->idle_timer_.Touch();  // Throttling is not the receiver's idle time.
      if (self->stage_ == Stage::kSending) self->SendChunk(length);
    });
  }

  void SkipFinishedFiles() {
    const auto& files = source_->files();
    // An empty file is sent as an empty chunk, so that the receiver creates it.
    while (at_.file < files.size() && at_.offset == files[at_.file].size && (at_.offset > 0 || empty_sent_)) {
      at_ = {.file = at_.file + 1, .offset = 0};
      empty_sent_ = false;
    }
  }

  void SendChunk(std::size_t length) {
    if (ended_ || stream_ == nullptr || !stream_->ClaimWrite()) return;
    std::string bytes;
    const absl::Status read = source_->Read(at_.file, at_.offset, length, bytes);
    if (!read.ok() || bytes.size() != length) {
      // A claimed write must be used. This message is invalid from a sender, and ends the stream.
      stream_->Write(EncodeSnapshotPart(SnapshotReceived{}), ByteStream::Last::kYes);
      return Fail(read.ok() ? "a file is shorter than it was" : MessageOf(read));
    }
    const SnapshotChunk chunk{.at = at_, .bytes = Payload::FromString(std::move(bytes))};
    at_.offset += length;
    empty_sent_ = length == 0;
    sender_.counters_.bytes.fetch_add(length, std::memory_order_relaxed);
    if (const auto link = sender_.peers_.Find(to_)) link->CountSent(length);
    window_->OnSent(length, SendWindow::Clock::now());  // Every chunk gets a receipt.
    writing_ = true;
    stream_->Write(EncodeSnapshotPart(chunk));
  }

  void Write(const SnapshotPart& part) {
    if (stream_->ClaimWrite()) stream_->Write(EncodeSnapshotPart(part));
  }

  void OnEnded(const grpc::Status& status) {
    stream_.reset();
    idle_timer_.Stop();
    if (ended_) return;
    if (stage_ == Stage::kReceived) {
      ended_ = true;
      Log("sent");
      sender_.counters_.sent.fetch_add(1, std::memory_order_relaxed);
      return sender_.OnDone(*this, source_->meta().last.index);
    }
    last_error_ = timed_out_ ? "the receiver went idle" : Printable(status.error_message());
    if (status.error_code() == grpc::StatusCode::FAILED_PRECONDITION) return Fail(last_error_);
    if (attempts_left_ <= 0) return Fail(last_error_);
    CAIRN_PROBE("snapshot_attempt_repeated");
    sender_.loop_.After(sender_.environment_.options.snapshot_retry_pause,
                        [self = shared_from_this()] { self->Attempt(); });
  }

  // Stops sending and releases the checkpoint, which may be large.
  void End() {
    ended_ = true;
    idle_timer_.Stop();
    if (stream_ != nullptr) stream_->Cancel();
    source_.reset();
  }

  // Logs the start or end of the whole transfer.
  void Log(std::string_view what) {
    sender_.environment_.Log(
        Environment::Severity::kInfo,
        fmt::format("{} member {:x} the snapshot at index {}", what, to_, source_->meta().last.index));
  }

  void Fail(std::string_view why) {
    End();
    sender_.environment_.Log(Environment::Severity::kWarning,
                             fmt::format("gave up sending a snapshot to member {:x}: {}", to_, why));
    sender_.counters_.failures.fetch_add(1, std::memory_order_relaxed);
    sender_.OnDone(*this, std::nullopt);
  }

  enum class Stage : std::uint8_t { kAwaitingResume, kSending, kEnded, kReceived };

  SnapshotSender& sender_;
  const NodeId to_;
  const Term term_;
  std::unique_ptr<SnapshotSource> source_;  // Null before Start() and after End().
  std::shared_ptr<ByteStream> stream_;
  std::optional<SendWindow> window_;      // Of stream_, once the receiver has responded.
  IdleTimer idle_timer_{sender_.loop_};   // Runs while stream_ is open.
  Stage stage_ = Stage::kAwaitingResume;  // Progress of the current attempt.
  SnapshotSink::Position at_;             // The next position to send.
  bool empty_sent_ = false;               // The empty file at at_ has been sent.
  bool delayed_ = false;                  // The throttle holds the next chunk.
  bool writing_ = false;                  // A chunk is being written.
  bool timed_out_ = false;                // idle_timer_ cancelled stream_.
  bool ended_ = false;                    // The transfer has ended; later events are ignored.
  bool begin_logged_ = false;
  int attempts_made_ = 0;
  SnapshotSink::Position furthest_;                                     // The receiver's highest position.
  int attempts_left_ = sender_.environment_.options.snapshot_attempts;  // Reset on progress.
  std::string last_error_;
};

void SnapshotSender::Begin(NodeId to, Term term) {
  loop_.Post([this, to, term] { Enqueue({.to = to, .term = term}); });
}

void SnapshotSender::Enqueue(Waiting next) {
  if (closed_) return;
  std::erase_if(waiting_, [&](const Waiting& waiting) { return waiting.to == next.to; });
  if (const auto old = running_.find(next.to); old != running_.end()) {
    old->second->Abandon();
    running_.erase(old);
  }
  waiting_.push_back(next);
  StartNext();
}

void SnapshotSender::Cancel(NodeId to) {
  loop_.Post([this, to] { Abort(to); });
}

void SnapshotSender::Abort(NodeId to) {
  if (closed_) return;
  if (std::erase_if(waiting_, [&](const Waiting& waiting) { return waiting.to == to; }) > 0) {
    return environment_.events->OnSnapshotSent(to, std::nullopt);
  }
  if (const auto found = running_.find(to); found != running_.end()) {
    const std::shared_ptr<Transfer> transfer = found->second;  // OnDone() erases it from running_.
    transfer->Abort();
  }
}

void SnapshotSender::StartNext() {
  while (!waiting_.empty() && running_.size() < environment_.options.max_outgoing_snapshots) {
    const Waiting next = waiting_.front();
    waiting_.pop_front();
    const auto transfer = std::make_shared<Transfer>(*this, next.to, next.term);
    running_[next.to] = transfer;
    transfer->Start();
  }
}

void SnapshotSender::OnDone(Transfer& transfer, std::optional<Index> index) {
  const auto running = running_.find(transfer.to());
  if (closed_ || running == running_.end() || running->second.get() != &transfer) return;
  environment_.events->OnSnapshotSent(transfer.to(), index);
  // Deferred, because the transfer itself and perhaps StartNext() are on the stack.
  loop_.Post([this, done = std::move(running->second)] { StartNext(); });
  running_.erase(running);
}

std::chrono::milliseconds SnapshotSender::Throttle(std::size_t bytes) {
  const std::uint64_t rate = environment_.options.snapshot_bytes_per_second;
  if (rate == 0) return {};
  const auto now = CompletionLoop::Clock::now();
  const auto start = std::max(now, next_send_at_);
  next_send_at_ = start + std::chrono::microseconds(bytes * 1'000'000 / rate);
  return std::chrono::ceil<std::chrono::milliseconds>(start - now);
}

std::size_t SnapshotSender::MaxChunkBytes() const {
  const TransportOptions& options = environment_.options;
  if (options.snapshot_bytes_per_second == 0) return options.snapshot_chunk_bytes;
  const std::uint64_t per_timeout = options.snapshot_bytes_per_second *
                                    static_cast<std::uint64_t>(options.snapshot_idle_timeout.count()) / 1000;
  const std::uint64_t allowed = per_timeout / (kChunksPerIdleTimeout * options.max_outgoing_snapshots);
  return std::clamp<std::uint64_t>(allowed, 1, options.snapshot_chunk_bytes);
}

void SnapshotSender::Close() {
  closed_ = true;
  waiting_.clear();
  for (const auto& [to, transfer] : running_) transfer->Abandon();
  running_.clear();
}

}  // namespace cairn::raft
