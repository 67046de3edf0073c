#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/async_stream.h>

#include <algorithm>
#include <chrono>
#include <memory>

#include "kv/client/retry.h"

namespace cairn::kv::client {

// Receives a streamed response on the calling thread. `silence` is the timeout of each step; the total time
// is unlimited. It holds one part at a time, so a slow consumer puts backpressure on the server.
template <typename Part>
class Download {
 public:
  // Makes the call with the context of the download, without starting it.
  using Prepare =
      absl::FunctionRef<std::unique_ptr<grpc::ClientAsyncReader<Part>>(grpc::CompletionQueue* queue)>;
  // An error ends the download.
  using Take = absl::FunctionRef<absl::Status(const Part& part)>;

  // `context` must outlive it. The first part must also come before `first_part_by`.
  Download(grpc::ClientContext& context, std::chrono::milliseconds silence,
           std::chrono::system_clock::time_point first_part_by = std::chrono::system_clock::time_point::max())
      : context_(context), silence_(Bounded(silence)), deadline_(first_part_by) {}
  ~Download() {
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }
  Download(const Download&) = delete;
  Download& operator=(const Download&) = delete;

  // Call once. Returns the error of `take`, if any. Otherwise status() holds the stream's result.
  absl::Status Run(Prepare prepare, Take take) {
    const std::unique_ptr<grpc::ClientAsyncReader<Part>> stream = prepare(&queue_);
    stream->StartCall(this);
    bool more = Await();
    absl::Status taken;
    Part part;
    while (more) {
      stream->Read(&part, this);
      more = Await();
      if (!more) break;
      deadline_ = std::chrono::system_clock::time_point::max();
      taken = take(part);
      if (taken.ok()) continue;
      context_.TryCancel();
      more = false;
    }
    stream->Finish(&status_, this);
    Await();
    return taken;
  }

  [[nodiscard]] const grpc::Status& status() const { return status_; }
  [[nodiscard]] bool fell_silent() const { return fell_silent_; }

 private:
  // Waits for the operation in flight. Returns false if it failed, which ends the stream.
  bool Await() {
    void* tag = nullptr;
    bool ok = false;
    const auto deadline = std::min(deadline_, std::chrono::system_clock::now() + silence_);
    if (queue_.AsyncNext(&tag, &ok, deadline) == grpc::CompletionQueue::GOT_EVENT) return ok;
    fell_silent_ = true;
    context_.TryCancel();  // Completes the operation.
    queue_.Next(&tag, &ok);
    return false;
  }

  grpc::ClientContext& context_;
  const std::chrono::milliseconds silence_;
  std::chrono::system_clock::time_point deadline_;
  grpc::CompletionQueue queue_;
  grpc::Status status_;
  bool fell_silent_ = false;
};

}  // namespace cairn::kv::client
