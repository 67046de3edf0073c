#pragma once

#include <grpcpp/alarm.h>
#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/async_stream.h>

#include <chrono>
#include <cstdint>
#include <memory>

#include "kv/client/retry.h"
#include "raft/base/assert.h"

namespace cairn::kv::client {

// Completion queue tags. A queue serves one stream at a time, and an alarm that wakes the polling thread.
enum class StreamTag : std::intptr_t { kStarted = 1, kWritten, kRead, kFinished, kWoken };

inline void* ToPointer(StreamTag tag) { return reinterpret_cast<void*>(static_cast<std::intptr_t>(tag)); }
inline StreamTag ToTag(void* pointer) {
  return static_cast<StreamTag>(reinterpret_cast<std::intptr_t>(pointer));
}

// gRPC's deadlines use the system clock.
inline std::chrono::system_clock::time_point ToSystem(SteadyTime time) {
  return std::chrono::system_clock::now() + std::chrono::duration_cast<std::chrono::system_clock::duration>(
                                                time - std::chrono::steady_clock::now());
}

// Drains the queue so that it can be destroyed. REQUIRES: no stream uses it.
inline void CloseQueue(grpc::Alarm& wake, grpc::CompletionQueue& queue) {
  wake.Cancel();
  queue.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (queue.Next(&tag, &ok)) {
  }
}

// A bidirectional stream on a completion queue. It may be destroyed only with no operation in flight. A
// failed operation breaks the stream and requests its status. Not thread-safe; the owner polls the queue.
template <typename Request, typename Response>
class BidiStream {
 public:
  using Rpc = grpc::ClientAsyncReaderWriter<Request, Response>;

  BidiStream() = default;
  ~BidiStream() { CAIRN_ASSERT(pending_ == 0, "{} operations are in the queue", pending_); }

  BidiStream(const BidiStream&) = delete;
  BidiStream& operator=(const BidiStream&) = delete;

  // For metadata, before Start().
  grpc::ClientContext& context() { return context_; }

  // REQUIRES: `rpc` was prepared with context().
  void Start(std::unique_ptr<Rpc> rpc) {
    rpc_ = std::move(rpc);
    rpc_->StartCall(ToPointer(StreamTag::kStarted));
    ++pending_;
  }
  // REQUIRES: the stream has started and is not broken, and no write is in flight.
  void Write(const Request& request) {
    CAIRN_ASSERT(!writing_, "gRPC takes one write at a time");
    rpc_->Write(request, ToPointer(StreamTag::kWritten));
    writing_ = true;
    ++pending_;
  }
  // incoming() holds the message once kRead completes. REQUIRES: the stream has started, and no read is in
  // flight or has failed.
  void Read() {
    if constexpr (kHasHeader) incoming_.mutable_header()->set_revision(kUnread);
    rpc_->Read(&incoming_, ToPointer(StreamTag::kRead));
    ++pending_;
  }
  // Makes the operations in flight fail soon.
  void Cancel() { context_.TryCancel(); }

  // Call for every completion except kWoken.
  void OnTag(StreamTag tag, bool ok) {
    --pending_;
    if (tag == StreamTag::kWritten) writing_ = false;
    if (tag == StreamTag::kFinished) {
      finished_ = true;
    } else if (!ok) {
      // The server has not ended the stream, so no status would come.
      if (tag == StreamTag::kRead && ReadMalformedMessage()) Cancel();
      Finish();
    }
  }

  // Cancels the stream and waits for its end. Drops alarms that fire meanwhile.
  void Close(grpc::CompletionQueue& queue) {
    Cancel();
    while (!ended()) {
      if (pending_ == 0) Finish();
      void* pointer = nullptr;
      bool ok = false;
      const bool got = queue.Next(&pointer, &ok);
      CAIRN_ASSERT(got, "the queue was shut down before its stream ended");
      if (ToTag(pointer) != StreamTag::kWoken) OnTag(ToTag(pointer), ok);
    }
  }

  Response& incoming() { return incoming_; }
  bool writing() const { return writing_; }
  bool broken() const { return finishing_; }
  // Whether no operation is in flight and status() is final.
  bool ended() const { return finished_ && pending_ == 0; }
  const grpc::Status& status() const { return status_; }

 private:
  static constexpr bool kHasHeader = requires(Response response) { response.header().revision(); };
  static constexpr std::int64_t kUnread = -1;

  // A read fails alike at the end of the stream and on a parse error, but only parsing clears the message.
  bool ReadMalformedMessage() const {
    if constexpr (kHasHeader) return incoming_.header().revision() != kUnread;
    return false;
  }

  void Finish() {
    if (finishing_) return;
    finishing_ = true;
    rpc_->Finish(&status_, ToPointer(StreamTag::kFinished));
    ++pending_;
  }

  grpc::ClientContext context_;
  std::unique_ptr<Rpc> rpc_;
  Response incoming_;
  grpc::Status status_;
  int pending_ = 0;         // Operations in flight.
  bool writing_ = false;    // A write is among them.
  bool finishing_ = false;  // The status was requested.
  bool finished_ = false;   // The status has arrived.
};

}  // namespace cairn::kv::client
