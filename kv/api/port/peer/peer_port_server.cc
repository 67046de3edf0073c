#include "kv/api/port/peer/peer_port_server.h"

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "kv/api/port/http2/http2_server.h"
#include "kv/api/port/net/batch_scheduling.h"
#include "kv/api/port/net/event_loop.h"
#include "kv/api/protocol/call_stream.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/replica/runtime/inline_executor.h"
#include "raft/thread/thread.h"
#include "raft/transport/grpc/incoming_call.h"

namespace cairn::kv::api {
namespace {

constexpr std::chrono::milliseconds kPeerTick{500};  // For keepalives and deadlines.
// A pass delivers one message of each stream. The replica takes its turn after at most this many.
constexpr int kPassesPerRound = 32;

// The thread of the peer port. One mutex guards its connections, so that another thread can write a frame
// without waking this one. The transport is never called under that mutex, and no other thread waits for it.
class PeerLoop {
 public:
  PeerLoop(Http2Port& port, CallReceiver& receiver);
  ~PeerLoop();  // REQUIRES: no call is open.

  // Runs `job` under the mutex: at once on the loop's thread, otherwise later. REQUIRES: not under the mutex.
  void Run(EventLoop::Job job);
  // If the mutex is free: runs `write`, sends the output and runs `sent`, all on this thread.
  [[nodiscard]] bool TrySend(absl::FunctionRef<void()> write, absl::FunctionRef<void()> sent);

  // Under the mutex. `job` runs on the loop's thread without it, in order.
  void Defer(EventLoop::Job job) { deferred_.push_back(std::move(job)); }
  [[nodiscard]] Http2Server& http2() { return http2_; }

 private:
  void Loop();
  // Waits for events until `deadline`, unless there is work, and handles them.
  void Poll(EventLoop::Clock::time_point deadline);
  [[nodiscard]] bool IsOwnThread() const { return std::this_thread::get_id() == polling_thread_; }
  [[nodiscard]] bool HasWork() const { return http2_.has_turns() || !deferred_.empty(); }
  [[nodiscard]] bool IsBusy();  // Takes the mutex.
  void RunTurns();

  std::mutex mutex_;
  EventLoop events_{&mutex_};
  Http2Server http2_;
  std::vector<EventLoop::Job> deferred_;
  // The loop's thread is `thread_`, or a stand-in while `thread_` applies a slow batch.
  std::atomic<std::thread::id> polling_thread_;
  // The loop's thread only.
  std::vector<EventLoop::Job> running_;
  EventLoop::Clock::time_point next_tick_ = EventLoop::Clock::now() + kPeerTick;
  bool has_events_ = false;
  bool ending_ = false;
  Thread thread_;  // Last.
};

PeerLoop::PeerLoop(Http2Port& port, CallReceiver& receiver)
    : http2_(port, events_, receiver), thread_("cairn-peer-port", [this] { Loop(); }) {}

PeerLoop::~PeerLoop() {
  events_.Post([this] { ending_ = true; });
  thread_.Stop();
}

void PeerLoop::Run(EventLoop::Job job) {
  if (!IsOwnThread()) return events_.Post(std::move(job));
  const std::lock_guard lock(mutex_);
  job();
}

bool PeerLoop::TrySend(absl::FunctionRef<void()> write, absl::FunctionRef<void()> sent) {
  std::unique_lock lock(mutex_, std::try_to_lock);
  if (!lock) return false;
  // Other threads must not do the work of other connections, such as receiving a snapshot.
  if (!IsOwnThread() && http2_.has_turns()) return false;
  write();
  http2_.RunTurns();
  sent();
  const bool wakes = HasWork() && !IsOwnThread();
  lock.unlock();
  if (wakes) events_.Post([] {});
  return true;
}

void PeerLoop::RunTurns() {
  for (int pass = 0; pass < kPassesPerRound; ++pass) {
    {
      const std::lock_guard lock(mutex_);
      http2_.RunTurns();
      running_.swap(deferred_);
    }
    if (running_.empty()) return;
    for (EventLoop::Job& job : running_) job();
    running_.clear();
  }
}

bool PeerLoop::IsBusy() {
  const std::lock_guard lock(mutex_);
  return has_events_ || HasWork();
}

void PeerLoop::Poll(EventLoop::Clock::time_point deadline) {
  polling_thread_ = std::this_thread::get_id();
  if (!IsBusy()) events_.RunOneUntil(std::min(deadline, next_tick_));
  // Before the poll, so that a pause of this thread does not count as a peer's silence.
  const auto now = EventLoop::Clock::now();
  has_events_ = events_.RunReady();
  RunTurns();
  if (now < next_tick_) return;
  const std::lock_guard lock(mutex_);
  http2_.Tick(now);
  next_tick_ = now + kPeerTick;
}

void PeerLoop::Loop() {
  raft::InlineExecutor executor([this](std::chrono::milliseconds max_wait) {
    Poll(EventLoop::Clock::now() + max_wait);
    polling_thread_ = std::thread::id();  // Its next job must wake the loop.
  });
  BatchScheduling scheduling;
  while (!ending_ || IsBusy()) {
    Poll(next_tick_);
    executor.TakeTurn();
    executor.RunBlockingWork();
    scheduling();
  }
}

// Presents a CallStream to the transport's threads. It keeps itself alive until the stream closes.
class PeerCall final : public raft::IncomingCall,
                       public CallStream::Handler,
                       public std::enable_shared_from_this<PeerCall> {
 public:
  static std::shared_ptr<PeerCall> Begin(PeerLoop& loop, CallStream& stream, CallContext context);

  [[nodiscard]] const std::string& method() const override { return method_; }
  [[nodiscard]] std::chrono::system_clock::time_point deadline() const override;
  void Read(grpc::ByteBuffer& message, raft::CompletionTag& tag) override;
  void Write(const grpc::ByteBuffer& message, raft::CompletionTag& tag) override;
  [[nodiscard]] bool WriteInline(const grpc::ByteBuffer& message, raft::CompletionTag& tag) override;
  void Finish(const grpc::Status& status, raft::CompletionTag& tag) override;
  void Cancel() override;
  void Reject(absl::Status status);

 private:
  PeerCall(PeerLoop& loop, CallStream& stream, CallContext context)
      : loop_(loop), method_(std::move(context.path)), deadline_(context.deadline), stream_(&stream) {}

  // These methods and the mutable fields are used under the loop's mutex.
  void OnMessage(const Bytes& message) override;
  void OnHalfClosed() override { Complete(read_, false); }
  void OnBadMessage(const absl::Status& reason) override;
  void OnWritten() override;
  void OnClosed(bool cancelled) override;
  // False, with `tag` failed, if the stream has closed.
  [[nodiscard]] bool Start(raft::CompletionTag*& operation, raft::CompletionTag& tag);
  void Complete(raft::CompletionTag*& operation, bool ok);
  void FinishOnce(const absl::Status& status);

  PeerLoop& loop_;
  const std::string method_;
  const std::chrono::steady_clock::time_point deadline_;
  CallStream* stream_;  // Null once closed.
  std::shared_ptr<PeerCall> keep_;
  grpc::ByteBuffer* destination_ = nullptr;
  raft::CompletionTag* read_ = nullptr;
  raft::CompletionTag* write_ = nullptr;
  raft::CompletionTag* finish_ = nullptr;
  bool* written_inline_ = nullptr;  // During WriteInline().
  bool finished_ = false;
};

EncodedMessage PiecesOf(const grpc::ByteBuffer& message) {
  const auto slices = std::make_shared<std::vector<grpc::Slice>>();
  if (!message.Dump(slices.get()).ok()) return {};  // A buffer that was never filled.
  EncodedMessage pieces;
  pieces.reserve(slices->size());
  for (const grpc::Slice& slice : *slices)
    pieces.push_back({.owner = slices, .view = {reinterpret_cast<const char*>(slice.begin()), slice.size()}});
  return pieces;
}

grpc::ByteBuffer BufferOf(const Bytes& message) {
  const grpc::Slice slice(
      const_cast<char*>(message.view.data()), message.view.size(),
      [](void* owner) { delete static_cast<Bytes*>(owner); }, new Bytes(message));
  return {&slice, 1};
}

std::shared_ptr<PeerCall> PeerCall::Begin(PeerLoop& loop, CallStream& stream, CallContext context) {
  std::shared_ptr<PeerCall> call(new PeerCall(loop, stream, std::move(context)));
  call->keep_ = call;
  return call;
}

std::chrono::system_clock::time_point PeerCall::deadline() const {
  if (deadline_ == std::chrono::steady_clock::time_point::max())
    return std::chrono::system_clock::time_point::max();
  return std::chrono::system_clock::now() + (deadline_ - std::chrono::steady_clock::now());
}

void PeerCall::Read(grpc::ByteBuffer& message, raft::CompletionTag& tag) {
  loop_.Run([self = shared_from_this(), &message, &tag] {
    self->destination_ = &message;
    if (self->Start(self->read_, tag)) self->stream_->Read();
  });
}

void PeerCall::Write(const grpc::ByteBuffer& message, raft::CompletionTag& tag) {
  loop_.Run([self = shared_from_this(), pieces = PiecesOf(message), &tag]() mutable {
    if (self->Start(self->write_, tag)) self->stream_->Write(std::move(pieces));
  });
}

bool PeerCall::WriteInline(const grpc::ByteBuffer& message, raft::CompletionTag& tag) {
  bool written = false;
  const auto write = [&] {
    written_inline_ = &written;
    if (Start(write_, tag)) stream_->Write(PiecesOf(message));
  };
  if (!loop_.TrySend(write, [this] { written_inline_ = nullptr; })) Write(message, tag);
  return written;
}

void PeerCall::Finish(const grpc::Status& status, raft::CompletionTag& tag) {
  loop_.Run([self = shared_from_this(), status, &tag] {
    if (self->Start(self->finish_, tag))
      self->FinishOnce({static_cast<absl::StatusCode>(status.error_code()), status.error_message()});
  });
}

void PeerCall::Cancel() {
  loop_.Run([self = shared_from_this()] {
    if (self->stream_ != nullptr) self->stream_->Cancel();
  });
}

void PeerCall::Reject(absl::Status status) {
  loop_.Run([self = shared_from_this(), status = std::move(status)] { self->FinishOnce(status); });
}

void PeerCall::FinishOnce(const absl::Status& status) {
  if (stream_ != nullptr && !std::exchange(finished_, true)) stream_->Finish(status);
}

bool PeerCall::Start(raft::CompletionTag*& operation, raft::CompletionTag& tag) {
  CAIRN_ASSERT(operation == nullptr, "two operations of one kind are in flight");
  operation = &tag;
  if (stream_ == nullptr) Complete(operation, false);
  return stream_ != nullptr;
}

void PeerCall::Complete(raft::CompletionTag*& operation, bool ok) {
  if (operation != nullptr) loop_.Defer([tag = std::exchange(operation, nullptr), ok] { tag->Complete(ok); });
}

void PeerCall::OnMessage(const Bytes& message) {
  BufferOf(message).Swap(destination_);
  Complete(read_, true);
}

void PeerCall::OnBadMessage(const absl::Status& reason) {
  FinishOnce(reason);
  Complete(read_, false);
}

void PeerCall::OnWritten() {
  if (written_inline_ == nullptr) return Complete(write_, true);
  write_ = nullptr;
  *written_inline_ = true;
}

void PeerCall::OnClosed(bool cancelled) {
  const std::shared_ptr<PeerCall> alive = std::move(keep_);
  stream_ = nullptr;
  Complete(read_, false);
  Complete(write_, false);
  Complete(finish_, !cancelled);
}

// A member needs one peer stream and a few unary calls.
constexpr std::uint32_t kMaxPeerStreams = 64;
// Enough for the largest message from each of nine members at once, in buffers of twice its size. Nothing
// moves to files, since the thread that carries heartbeats must not wait for a disk.
std::size_t PeerMemoryFor(std::size_t max_message_bytes) { return (64 << 20) + 18 * max_message_bytes; }

class Http2PeerServer final : public PeerPortServer, private CallReceiver {
 public:
  Http2PeerServer(Options options, std::unique_ptr<Acceptor> acceptor)
      : options_(std::move(options)), acceptor_(std::move(acceptor)) {
    acceptor_->Start(
        [this](AcceptedConnection accepted) {
          loop_.Run(
              [this, accepted = std::move(accepted)]() mutable { loop_.http2().Add(std::move(accepted)); });
        },
        [](const AcceptedConnection& /*http1*/) {});
  }
  ~Http2PeerServer() override { Close(); }

  void Close() final {
    acceptor_->Stop();
    std::packaged_task<void()> report([] {});
    const std::future<void> closed = report.get_future();
    loop_.Run([this, &report] {
      loop_.http2().RunTurns();  // Sends what is ready.
      loop_.http2().CloseAll();
      loop_.Defer(std::move(report));
    });
    closed.wait();
  }

  [[nodiscard]] const std::vector<std::uint16_t>& ports() const override { return acceptor_->ports(); }

 private:
  CallStream::Handler& BeginCall(CallStream& stream, CallContext&& context) override {
    const std::shared_ptr<PeerCall> call = PeerCall::Begin(loop_, stream, std::move(context));
    loop_.Defer([this, call] {
      if (absl::Status status = options_.accept(call); !status.ok()) call->Reject(std::move(status));
    });
    return *call;
  }

  const Options options_;
  const std::unique_ptr<Acceptor> acceptor_;
  SpillFiles no_files_{0};
  RejectionRecord rejections_;
  Http2Port port_{.http = nullptr,
                  .methods = nullptr,
                  .files = no_files_,
                  .rejections = rejections_,
                  .max_message_bytes = options_.max_message_bytes,
                  .max_streams = kMaxPeerStreams,
                  .memory_bytes = PeerMemoryFor(options_.max_message_bytes),
                  .ping_interval_min = {},
                  .keepalive_interval = options_.keepalive_interval,
                  .keepalive_timeout = options_.keepalive_timeout};
  PeerLoop loop_{port_, *this};
};

}  // namespace

absl::StatusOr<std::unique_ptr<PeerPortServer>> PeerPortServer::Start(Options options) {
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<Acceptor> acceptor, Acceptor::Bind(options.acceptor));
  return std::make_unique<Http2PeerServer>(std::move(options), std::move(acceptor));
}

}  // namespace cairn::kv::api
