#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "kv/client/client.h"

namespace cairn::kv::client {

enum class StreamEvent : std::uint8_t;

struct PipelineOptions {
  // Limits on the commands in flight. Send() blocks above them.
  std::size_t window = 4096;
  std::size_t window_bytes = std::size_t{4} << 20;
  // Fail over if the member is silent for this long. One that awaits a commit sends heartbeats.
  std::chrono::milliseconds silence{2000};
  // Send() and Flush() fail once they have waited for this long without an answer.
  std::chrono::milliseconds patience{15'000};
  CallOptions call = {};  // For opening and renewing the session.
};

// Pipelined puts, deletes and transactions. Commands are applied exactly once and in Send() order, even
// across failovers, and responses arrive in that order.
//
// A thread of the pipeline does the I/O, and Send(), Flush() and Poll() call `on_answer`. Not thread-safe.
// The client must outlive it. On etcd, Open() returns Unimplemented.
class Pipeline {
 public:
  // `number` counts commands from 1. A non-zero code means that the command was rejected without effect;
  // later commands still run.
  using OnAnswer = std::function<void(std::uint64_t number, const v1::PipelineAnswer& answer)>;

  static absl::StatusOr<std::unique_ptr<Pipeline>> Open(Client& client, OnAnswer on_answer,
                                                        const PipelineOptions& options = {});
  // Abandons the commands in flight, which may still be applied. Waits for a call about the session.
  ~Pipeline();

  Pipeline(const Pipeline&) = delete;
  Pipeline& operator=(const Pipeline&) = delete;

  // Queues a command, and blocks while the window is full. An error ends the pipeline and leaves the outcome
  // of pending commands unknown.
  absl::Status Send(pb::RequestOp command);
  // Waits for all responses.
  absl::Status Flush();
  // Passes on the responses that have arrived, without waiting.
  absl::Status Poll();

  // The number of failovers.
  [[nodiscard]] std::int64_t resumptions() const;

 private:
  struct Unanswered {
    pb::RequestOp command;
    std::size_t bytes;
  };

  Pipeline(Caller& caller, std::int64_t session, OnAnswer on_answer, const PipelineOptions& options);

  [[nodiscard]] bool IsFull() const {
    return unanswered_.size() > options_.window || bytes_ > options_.window_bytes;
  }
  [[nodiscard]] bool ShouldWrite() const;
  // On the caller's thread: passes on the answers until `is_done` holds.
  absl::Status AwaitAnswers(std::unique_lock<std::mutex>& lock, bool (*is_done)(const Pipeline&));

  // On the pipeline's thread. An error ends the pipeline.
  absl::Status Step(std::unique_lock<std::mutex>& lock);
  absl::Status MaintainSession(std::unique_lock<std::mutex>& lock);
  [[nodiscard]] v1::PipelineRequest NextRequest() const;
  void WriteCommands();
  absl::Status OnResponse(v1::PipelineResponse& response);
  absl::Status OnStreamEnd(StreamEvent event);
  [[nodiscard]] absl::Status EndingWith(const absl::Status& cause) const;

  Caller& caller_;
  const OnAnswer on_answer_;
  const PipelineOptions options_;
  const std::unique_ptr<ResumingStream<v1::PipelineRequest, v1::PipelineResponse>> stream_;
  std::uint64_t delivered_ = 0;  // To `on_answer`.

  std::mutex mu_;  // Guards all that follows. It is not held during a wait, a call or `on_answer`.
  std::condition_variable progress_;
  std::optional<std::int64_t> session_;  // Empty: it was lost while no command was in doubt.
  SteadyTime renew_at_;
  std::uint64_t before_session_ = 0;  // Commands completed in earlier sessions; a session counts from 1.
  // A command with a lower number was written on a stream that broke, so it may have taken effect.
  std::uint64_t in_doubt_below_ = 0;
  std::deque<Unanswered> unanswered_;            // In the order of their numbers.
  std::uint64_t first_ = 1;                      // Number of the front, or of the next command.
  std::size_t bytes_ = 0;                        // Total size of `unanswered_`.
  std::size_t written_ = 0;                      // How many of them were written to the current stream.
  std::vector<v1::PipelineResponse> responses_;  // Not yet passed on.
  bool caller_waits_ = false;
  absl::Status trouble_;  // The last error that was retried.
  std::optional<absl::Status> ended_;
  std::thread thread_;  // Last: it uses the other fields.
};

}  // namespace cairn::kv::client
