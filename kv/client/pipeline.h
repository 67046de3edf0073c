#pragma once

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
  // Commands under way, and their bytes; Send() waits while there are more.
  std::size_t window = 4096;
  std::size_t window_bytes = std::size_t{4} << 20;
  // A node that answers nothing for so long is left for another.
  std::chrono::milliseconds silence{2000};
  // When no command has been answered for so long it is given up.
  std::chrono::milliseconds patience{15'000};
  CallOptions call = {};  // Of opening the session.
};

// Many writes, one behind the other, without waiting for each: they take effect in the order of Send(), each
// once, whatever breaks in between, and are answered in that order. Puts, deletions and transactions.
//
// It has no thread: Send() and Flush() do the work and call `on_answer`. Not thread-safe. The client must
// outlive it. Only cairn can do this; Open() is Unimplemented elsewhere.
class Pipeline {
 public:
  // `number` counts the commands from 1 on. An answer with a code other than 0 is that of a command which was
  // refused, and did nothing; those behind it are made all the same.
  using OnAnswer = std::function<void(std::uint64_t number, const v1::PipelineAnswer& answer)>;

  static absl::StatusOr<std::unique_ptr<Pipeline>> Open(Client& client, OnAnswer on_answer,
                                                        const PipelineOptions& options = {});
  // Leaves what is not answered to its fate.
  ~Pipeline();

  Pipeline(const Pipeline&) = delete;
  Pipeline& operator=(const Pipeline&) = delete;

  // Takes a command, and waits while too much is under way. After an error the pipeline has ended: of the
  // commands without an answer nobody knows.
  absl::Status Send(pb::RequestOp command);
  // Waits until all are answered.
  absl::Status Flush();

  // How often it had to go on elsewhere.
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
  // Opens a stream, writes what waits, takes what comes; waits for that until `deadline`.
  absl::Status Step(SteadyTime deadline);
  void RestartTimeouts();
  absl::Status OpenStream();
  void WriteWhatWaits();
  void OnTag(StreamTag tag, bool ok);
  absl::Status OnResponse();
  // Goes on elsewhere, or ends with its error.
  absl::Status OnStreamEnd();
  // REQUIRES: no unanswered command can have taken effect.
  absl::Status ReplaceSession();
  absl::Status End(const grpc::Status& status);
  absl::Status FailOver(const grpc::Status& status);

  Caller& caller_;
  Endpoints& endpoints_;
  std::int64_t session_;
  std::uint64_t before_session_ = 0;  // Commands answered in earlier sessions; a session counts from 1.
  // A command with a lower number was written on a stream that broke, so it may have taken effect.
  std::uint64_t in_doubt_below_ = 0;
  const OnAnswer on_answer_;
  const PipelineOptions options_;

  std::deque<Unanswered> unanswered_;  // In the order of their numbers.
  std::uint64_t first_ = 1;            // Number of the front, or of the next command.
  std::size_t bytes_ = 0;              // Of `unanswered_`.
  std::size_t written_ = 0;            // So many of them have been written on the present stream.
  SteadyTime last_answer_;             // Or since when there is something to answer.
  SteadyTime paused_at_;               // When the last step stopped waiting.

  grpc::CompletionQueue queue_;
  grpc::Alarm wake_;  // Never set; the queue is closed with it.
  Rotation rotation_;
  CallToken token_{endpoints_.login()};
  std::unique_ptr<Rpc> stream_;  // Null: none is open.
  bool started_ = false;         // It is, and takes writes.
  SteadyTime respond_by_;        // Then its member is left for another.
  std::int64_t resumptions_ = 0;
  std::string last_trouble_;
  std::optional<absl::Status> ended_;
};

}  // namespace cairn::kv::client
