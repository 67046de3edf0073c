#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/async_stream.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/status.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "raft/transport/grpc/completion_loop.h"
#include "raft/transport/grpc/incoming_call.h"

namespace cairn::raft {

// A stream's callbacks. They run in a loop turn, with no other lock held.
class StreamEvents {
 public:
  virtual ~StreamEvents() = default;

  // The call has started. No read or write is allowed earlier.
  virtual void OnOpened() = 0;
  virtual void OnRead(const grpc::ByteBuffer& message) = 0;
  virtual void OnWritten() = 0;
  // The last callback, called exactly once, with the server's status or a transport error.
  virtual void OnEnded(const grpc::Status& status) = 0;
};

// One bidirectional gRPC call carrying raw messages, seen from either end, with at most one read and one
// write in flight. It keeps itself and its listener alive until OnEnded().
class ByteStream : public std::enable_shared_from_this<ByteStream> {
 public:
  virtual ~ByteStream();
  ByteStream(const ByteStream&) = delete;
  ByteStream& operator=(const ByteStream&) = delete;

  // Starts a read; a no-op once the stream is ending. Loop turn only. REQUIRES: no read is in flight.
  void Read();
  // Like Read(), but the read starts after the next WriteInline() or in StartDeferredRead(). Dialled streams
  // only.
  void DeferRead() { read_deferred_.store(true); }
  bool StartDeferredRead();  // False if none is left to start. Any thread.

  // Reserves the next write; after true, the caller must Write(). False while a write is in flight or the
  // stream is ending. Any thread.
  [[nodiscard]] bool ClaimWrite() ABSL_LOCKS_EXCLUDED(mu_);

  // Any thread. Last::kYes half-closes a dialled stream. REQUIRES: a successful ClaimWrite().
  enum class Last : bool { kNo, kYes };
  void Write(const grpc::ByteBuffer& message, Last last = Last::kNo);
  // Like Write(), but true means that the write is complete: no OnWritten() follows, which saves a wake-up.
  [[nodiscard]] bool WriteInline(const grpc::ByteBuffer& message) ABSL_LOCKS_EXCLUDED(mu_);

  // The stream ends as soon as possible. Any thread.
  void Cancel() ABSL_LOCKS_EXCLUDED(mu_);

  // Accepted streams: ends with this status, after the write in flight. In the loop's turn.
  void Finish(const grpc::Status& status) ABSL_LOCKS_EXCLUDED(mu_);

 protected:
  ByteStream(CompletionLoop& loop, std::shared_ptr<StreamEvents> events);

  struct Operation final : CompletionTag {
    using Handler = void (ByteStream::*)(bool ok);
    Operation(ByteStream& owner, Handler handler) : stream(owner), handle(handler) {}
    void Complete(bool ok) override;
    // Returns the gRPC tag, and keeps the stream alive until the operation completes.
    CompletionTag* Arm();
    std::shared_ptr<ByteStream> Disarm();
    ByteStream& stream;
    const Handler handle;
    std::shared_ptr<ByteStream> keep;
    // Makes gRPC's synchronisation between the starting and completing threads visible to ThreadSanitizer.
    std::atomic<bool> in_flight{false};
  };

  // The tag of the operation that opens the call; in flight from the beginning.
  CompletionTag* ArmOpen() { return open_.Arm(); }
  void HandleOpen(bool ok);
  [[nodiscard]] CompletionLoop& loop() const { return loop_; }
  // Registers the stream's I/O with the loop until destruction. Call once.
  void BeginIo();

 private:
  virtual void StartRead(grpc::ByteBuffer* message, CompletionTag* tag) = 0;
  virtual void StartWrite(const grpc::ByteBuffer& message, Last last, CompletionTag* tag) = 0;
  virtual bool StartInlineWrite(const grpc::ByteBuffer& message, CompletionTag* tag) = 0;
  // `status`: to send (accepted) or to fill in (dialled).
  virtual void StartFinish(grpc::Status* status, CompletionTag* tag) = 0;
  virtual void TryCancel() = 0;
  [[nodiscard]] virtual bool is_accepted() const = 0;

  void HandleRead(bool ok);
  void HandleWrite(bool ok);
  void HandleFinish(bool ok);
  // Advances shutdown: starts Finish, drains unread messages, and calls OnEnded() once nothing is in flight.
  void Advance() ABSL_LOCKS_EXCLUDED(mu_);
  void BeginEnd() ABSL_LOCKS_EXCLUDED(mu_);

  CompletionLoop& loop_;
  std::shared_ptr<StreamEvents> events_;  // Until OnEnded().
  bool io_ = false;

  Operation open_{*this, &ByteStream::HandleOpen};
  Operation read_{*this, &ByteStream::HandleRead};
  Operation write_{*this, &ByteStream::HandleWrite};
  Operation finish_{*this, &ByteStream::HandleFinish};
  grpc::ByteBuffer incoming_;
  grpc::Status status_;
  std::atomic<bool> read_deferred_{false};

  absl::Mutex mu_;
  bool opening_ ABSL_GUARDED_BY(mu_) = true;
  bool reading_ ABSL_GUARDED_BY(mu_) = false;
  bool writing_ ABSL_GUARDED_BY(mu_) = false;
  bool ending_ ABSL_GUARDED_BY(mu_) =
      false;  // No new read or write; Finish as soon as no write is in flight.
  bool finishing_ ABSL_GUARDED_BY(mu_) = false;  // Finish is in flight or done.
  bool finished_ ABSL_GUARDED_BY(mu_) = false;
  bool read_all_ ABSL_GUARDED_BY(mu_) = false;  // No message will come any more.
  bool reported_ ABSL_GUARDED_BY(mu_) = false;
};

// The client side of a stream. OnOpened() is called once the call's headers are sent.
class DialledStream final : public ByteStream {
 public:
  // Whether to wait for a connection (gRPC's wait-for-ready) or fail fast.
  enum class Wait : bool { kNo, kYes };

  static std::shared_ptr<DialledStream> Start(CompletionLoop& loop,
                                              const std::shared_ptr<grpc::Channel>& channel,
                                              const std::string& method, Wait wait,
                                              std::shared_ptr<StreamEvents> events);

 private:
  using ByteStream::ByteStream;
  void StartRead(grpc::ByteBuffer* message, CompletionTag* tag) override { call_->Read(message, tag); }
  void StartWrite(const grpc::ByteBuffer& message, Last last, CompletionTag* tag) override;
  bool StartInlineWrite(const grpc::ByteBuffer& message, CompletionTag* tag) override;
  void StartFinish(grpc::Status* status, CompletionTag* tag) override { call_->Finish(status, tag); }
  void TryCancel() override { context_.TryCancel(); }
  [[nodiscard]] bool is_accepted() const override { return false; }

  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> call_;
};

// The server side of a stream.
class AcceptedStream final : public ByteStream {
 public:
  AcceptedStream(CompletionLoop& loop, std::shared_ptr<StreamEvents> events,
                 std::shared_ptr<IncomingCall> call)
      : ByteStream(loop, std::move(events)), call_(std::move(call)) {}

  void Open() { HandleOpen(true); }  // Calls OnOpened(). Once, in a loop turn.
  [[nodiscard]] const IncomingCall& call() const { return *call_; }

 private:
  void StartRead(grpc::ByteBuffer* message, CompletionTag* tag) override { call_->Read(*message, *tag); }
  void StartWrite(const grpc::ByteBuffer& message, Last /*last*/, CompletionTag* tag) override {
    call_->Write(message, *tag);
  }
  bool StartInlineWrite(const grpc::ByteBuffer& message, CompletionTag* tag) override {
    return call_->WriteInline(message, *tag);
  }
  void StartFinish(grpc::Status* status, CompletionTag* tag) override { call_->Finish(*status, *tag); }
  void TryCancel() override { call_->Cancel(); }
  [[nodiscard]] bool is_accepted() const override { return true; }

  const std::shared_ptr<IncomingCall> call_;
};

}  // namespace cairn::raft
