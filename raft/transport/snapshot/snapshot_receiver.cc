#include "raft/transport/snapshot/snapshot_receiver.h"

#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"
#include "raft/transport/snapshot/idle_timer.h"

namespace cairn::raft {
namespace {

// Limits incoming streams. One admitted stream has the sink; the other admitted ones are closing.
constexpr std::size_t kMaxStreams = 32;

// Limits the calls that wait while the loop is blocked.
constexpr std::size_t kMaxArriving = 64;

// Limits streams that await a hello. A new one evicts the oldest, as in peers.cc.
constexpr std::size_t kMaxUnidentifiedSenders = 16;

// Limits the first message, whose sender is not yet identified. A manifest is only a list of files.
constexpr std::size_t kMaxBeginBytes = 1 << 20;

}  // namespace

class SnapshotReceiver::Incoming final : public StreamEvents, public std::enable_shared_from_this<Incoming> {
 public:
  static void Accept(SnapshotReceiver& receiver, std::shared_ptr<IncomingCall> call) {
    const std::shared_ptr<Incoming> incoming(new Incoming(receiver));
    const auto stream = std::make_shared<AcceptedStream>(receiver.loop_, incoming, std::move(call));
    incoming->stream_ = stream;
    stream->Open();
  }

  [[nodiscard]] Term term() const { return term_; }

  // Releases the sink for a newer stream.
  void Abandon() {
    sink_.reset();
    stream_->Cancel();
  }

  void Cancel() { stream_->Cancel(); }

 private:
  explicit Incoming(SnapshotReceiver& receiver) : receiver_(receiver) {}

  void OnOpened() override {
    timer_ = receiver_.loop_.After(receiver_.environment_.options.hello_timeout, [self = weak_from_this()] {
      if (const auto incoming = self.lock()) {
        incoming->timer_.reset();
        incoming->Cancel();
      }
    });
    receiver_.OnAccepted(shared_from_this());
    stream_->Read();
  }

  void OnRead(const grpc::ByteBuffer& message) override {
    if (!begun_ && message.Length() > kMaxBeginBytes) {
      return Reject(
          absl::FailedPreconditionError("the first message is too long for a snapshot's beginning"));
    }
    absl::StatusOr<SnapshotPart> part = DecodeSnapshotPart(message);
    const absl::Status handled = part.ok() ? Handle(*part) : part.status();
    if (!handled.ok()) Reject(handled);
    idle_timer_.Touch();  // After handling, so that local work does not count as idle time.
  }

  absl::Status Handle(SnapshotPart& part) {
    if (!begun_) {
      auto* begin = std::get_if<SnapshotBegin>(&part);
      if (begin == nullptr)
        return absl::FailedPreconditionError("the first message does not begin a snapshot");
      return Begin(*begin);
    }
    if (sink_ == nullptr) return absl::AbortedError("the snapshot was abandoned");
    if (const auto* chunk = std::get_if<SnapshotChunk>(&part)) return Take(*chunk);
    if (std::holds_alternative<SnapshotEnd>(part)) return Finish();
    return absl::FailedPreconditionError("a message that does not belong into a snapshot");
  }

  absl::Status Begin(const SnapshotBegin& begin) {
    if (timer_) receiver_.loop_.Cancel(*std::exchange(timer_, std::nullopt));
    begun_ = true;
    absl::StatusOr<std::shared_ptr<PeerLink>> link = receiver_.peers_.Admit(begin.hello);
    if (!link.ok()) {
      receiver_.peers_.ReportRejectedStream(std::string(MessageOf(link.status())));
      return link.status();
    }
    receiver_.OnIdentified(shared_from_this());
    from_ = begin.hello.member;
    term_ = begin.term;
    idle_timer_.Start(receiver_.environment_.options.snapshot_idle_timeout, [this] { OnIdleTimeout(); });
    if (!receiver_.MakeCurrent(shared_from_this())) {
      return absl::AbortedError("a snapshot of a later term is coming in");
    }
    if (!receiver_.environment_.hooks.receive_snapshot) {
      return absl::FailedPreconditionError("this node takes no snapshots");
    }
    CAIRN_ASSIGN_OR_RETURN(sink_, receiver_.environment_.hooks.receive_snapshot(begin.meta, begin.manifest));
    receiver_.LogBegin(from_, begin.meta.last.index);
    Write(SnapshotResume{.from = sink_->next()});
    stream_->Read();
    return absl::OkStatus();
  }

  // The sender has vanished, and its sink would block the next transfer; or it does not read the response.
  void OnIdleTimeout() {
    CAIRN_PROBE("snapshot_sender_silent");
    if (!received_) {
      receiver_.environment_.Log(
          Environment::Severity::kWarning,
          fmt::format("a snapshot from member {:x} was aborted: the sender went idle", from_));
    }
    Cancel();
  }

  absl::Status Take(const SnapshotChunk& chunk) {
    if (const auto link = receiver_.peers_.Find(from_)) link->CountReceived(chunk.bytes.size());
    // The receipt precedes the write, since it measures the path.
    chunk_bytes_ += chunk.bytes.size();
    Write(SnapshotReceipt{.bytes = chunk_bytes_});
    // The sink may already have skipped an empty file.
    const bool passed_empty_file = chunk.bytes.empty() && chunk.at != sink_->next();
    if (!passed_empty_file) {
      if (chunk.at != sink_->next()) {
        return absl::AbortedError(fmt::format("bytes of file {} at {} where file {} at {} goes on",
                                              chunk.at.file, chunk.at.offset, sink_->next().file,
                                              sink_->next().offset));
      }
      CAIRN_RETURN_IF_ERROR(sink_->Write(chunk.at, chunk.bytes.bytes()));
      receiver_.counters_.bytes.fetch_add(chunk.bytes.size(), std::memory_order_relaxed);
    }
    stream_->Read();
    return absl::OkStatus();
  }

  absl::Status Finish() {
    CAIRN_RETURN_IF_ERROR(sink_->Finish());
    received_ = true;
    receiver_.counters_.received.fetch_add(1, std::memory_order_relaxed);
    receiver_.environment_.Log(
        Environment::Severity::kInfo,
        fmt::format("received the snapshot at index {} from member {:x}", sink_->meta().last.index, from_));
    receiver_.environment_.events->OnSnapshotReceived(from_, term_, std::move(sink_));
    Write(SnapshotReceived{});
    return absl::OkStatus();
  }

  void Reject(const absl::Status& why) {
    const auto code =
        static_cast<grpc::StatusCode>(why.code());  // gRPC's codes and Abseil's are the same numbers.
    stream_->Finish(grpc::Status(code, std::string(MessageOf(why))));
  }

  // Only a receipt can be waiting when another response comes, and that one supersedes it.
  void Write(const SnapshotPart& part) {
    if (stream_->ClaimWrite()) return stream_->Write(EncodeSnapshotPart(part));
    waiting_ = part;
  }

  void OnWritten() override {
    if (waiting_) return Write(*std::exchange(waiting_, std::nullopt));
    if (received_) stream_->Finish(grpc::Status::OK);
  }

  void OnEnded(const grpc::Status& /*status*/) override {
    if (timer_) receiver_.loop_.Cancel(*std::exchange(timer_, std::nullopt));
    idle_timer_.Stop();
    sink_.reset();
    receiver_.OnClosed(shared_from_this());
  }

  SnapshotReceiver& receiver_;
  std::shared_ptr<ByteStream> stream_;
  std::optional<CompletionLoop::Timer> timer_;  // Cancels a stream that does not begin in time.
  IdleTimer idle_timer_{receiver_.loop_};       // Cancels a stream that stalls later.
  bool begun_ = false;
  bool received_ = false;
  std::uint64_t chunk_bytes_ = 0;
  std::optional<SnapshotPart> waiting_;  // For the end of the write in flight.
  NodeId from_;
  Term term_;
  std::unique_ptr<SnapshotSink> sink_;  // Set from Begin() until Finish().
};

absl::Status SnapshotReceiver::Accept(std::shared_ptr<IncomingCall> call) {
  if (arriving_ >= kMaxArriving) return absl::UnavailableError("too many snapshots wait to be received");
  ++arriving_;
  loop_.Post([this, call = std::move(call)] {
    --arriving_;
    Incoming::Accept(*this, call);
  });
  return absl::OkStatus();
}

void SnapshotReceiver::OnAccepted(const std::shared_ptr<Incoming>& incoming) {
  streams_.insert(incoming);
  unidentified_.push_back(incoming);
  if (closed_ || streams_.size() > kMaxStreams) incoming->Cancel();
  if (unidentified_.size() > kMaxUnidentifiedSenders) {
    CAIRN_PROBE("snapshot_stranger_pushed_out");
    unidentified_.front()->Cancel();
    unidentified_.pop_front();
  }
}

void SnapshotReceiver::OnIdentified(const std::shared_ptr<Incoming>& incoming) {
  std::erase(unidentified_, incoming);
}

bool SnapshotReceiver::MakeCurrent(const std::shared_ptr<Incoming>& incoming) {
  if (current_ != nullptr) {
    if (current_->term() > incoming->term()) return false;
    current_->Abandon();
  }
  current_ = incoming;
  return true;
}

void SnapshotReceiver::LogBegin(NodeId from, Index index) {
  if (std::exchange(last_logged_, std::pair(from, index)) == std::pair(from, index)) return;
  environment_.Log(Environment::Severity::kInfo,
                   fmt::format("receiving the snapshot at index {} from member {:x}", index, from));
}

void SnapshotReceiver::OnClosed(const std::shared_ptr<Incoming>& incoming) {
  streams_.erase(incoming);
  std::erase(unidentified_, incoming);
  if (current_ == incoming) current_.reset();
}

void SnapshotReceiver::Close() {
  closed_ = true;
  for (const auto& incoming : streams_) incoming->Cancel();
}

}  // namespace cairn::raft
