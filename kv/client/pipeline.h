#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "kv/client/bidi_stream.h"
#include "kv/client/client.h"
#include "kv/client/rotation.h"

namespace cairn::kv::client {

struct PipelineOptions {
  // Limits on the commands in flight. Send() blocks above them.
  std::size_t window = 4096;
  std::size_t window_bytes = std::size_t{4} << 20;
  // Fail over after this time without a response, or after half of `patience` while most members are slow.
  std::chrono::milliseconds silence{2000};
  // The pipeline fails after this time without a response from any member.
  std::chrono::milliseconds patience{15'000};
  CallOptions call = {};  // For opening the session.
};

// Pipelined puts, deletes and transactions. Commands are applied exactly once and in Send() order, even
// across failovers, and responses arrive in that order.
//
// A pipeline has no thread: Send() and Flush() do the I/O and call `on_answer`. Not thread-safe. The client
// must outlive it. On etcd, Open() returns Unimplemented.
class Pipeline {
 public:
  // `number` counts commands from 1. A non-zero code means that the command was rejected without effect;
  // later commands still run.
  using OnAnswer = std::function<void(std::uint64_t number, const v1::PipelineAnswer& answer)>;

  static absl::StatusOr<std::unique_ptr<Pipeline>> Open(Client& client, OnAnswer on_answer,
                                                        const PipelineOptions& options = {});
  // Abandons the commands in flight, which may still be applied.
  ~Pipeline();

  Pipeline(const Pipeline&) = delete;
  Pipeline& operator=(const Pipeline&) = delete;

  // Queues a command, and blocks while the window is full. An error ends the pipeline and leaves the outcome
  // of pending commands unknown.
  absl::Status Send(pb::RequestOp command);
  // Waits for all responses.
  absl::Status Flush();
  // Like Flush(), but returns early once the caller has more to send. `await_input` waits at most `wait` for
  // that, and returns whether it has.
  absl::Status FlushUnless(absl::FunctionRef<bool(std::chrono::milliseconds wait)> await_input);

  // The number of failovers.
  [[nodiscard]] std::int64_t resumptions() const { return resumptions_; }

 private:
  using Rpc = BidiStream<v1::PipelineRequest, v1::PipelineResponse>;
  struct Unanswered {
    pb::RequestOp command;
    std::size_t bytes;
  };

  Pipeline(Caller& caller, std::int64_t session, OnAnswer on_answer, const PipelineOptions& options);

  [[nodiscard]] bool IsFull() const {
    return unanswered_.size() > options_.window || bytes_ > options_.window_bytes;
  }
  // Opens a stream if needed, writes queued commands, and waits for one completion until `deadline`.
  absl::Status Step(SteadyTime deadline);
  void RestartTimeouts();
  absl::Status OpenStream();
  bool MemberHangs();
  void WriteWhatWaits();
  void OnTag(StreamTag tag, bool ok);
  absl::Status OnResponse();
  // Fails over, or ends the pipeline with the stream's error.
  absl::Status OnStreamEnd();
  // REQUIRES: no pending command can have taken effect.
  absl::Status ReplaceSession();
  // REQUIRES: no command is pending.
  absl::Status ReplaceIdleSession();
  absl::Status End(const grpc::Status& status);
  absl::Status FailOver(const grpc::Status& status);

  Caller& caller_;
  Endpoints& endpoints_;
  std::int64_t session_;
  std::uint64_t before_session_ = 0;  // Commands completed in earlier sessions; a session counts from 1.
  // A command with a lower number was written on a stream that broke, so it may have taken effect.
  std::uint64_t in_doubt_below_ = 0;
  const OnAnswer on_answer_;
  const PipelineOptions options_;

  std::deque<Unanswered> unanswered_;  // In the order of their numbers.
  std::uint64_t first_ = 1;            // Number of the front, or of the next command.
  std::size_t bytes_ = 0;              // Total size of `unanswered_`.
  std::size_t written_ = 0;            // How many of them were written to the current stream.
  SteadyTime last_answer_;             // Or when the queue became non-empty.
  SteadyTime paused_at_;               // When the last step stopped waiting.

  grpc::CompletionQueue queue_;
  grpc::Alarm wake_;  // Never set; CloseQueue() requires it.
  Rotation rotation_;
  CallToken token_{endpoints_.login()};
  std::unique_ptr<Rpc> stream_;  // Null: none is open.
  bool started_ = false;         // The stream accepts writes.
  SteadyTime respond_by_;        // Failover deadline.
  // With the defaults, half of the patience exceeds the 7 s that a member gives a commit, and leaves time for
  // a failover.
  SilenceLimit silence_{endpoints_.size(), options_.silence, options_.patience / 2};
  std::int64_t resumptions_ = 0;
  std::string last_trouble_;
  std::optional<absl::Status> ended_;
};

}  // namespace cairn::kv::client
