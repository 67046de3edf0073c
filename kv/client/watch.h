#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "kv/client/endpoints.h"
#include "kv/client/proto.h"

namespace cairn::kv::client {

template <typename Request, typename Response>
class ResumingStream;
class WatchCursor;

struct WatchOptions {
  std::string key = {};
  std::string range_end = {};             // Empty: only the key. One zero byte: all keys from it on.
  std::int64_t start_revision = 0;        // Inclusive; 0 watches future changes only.
  bool prev_kv = false;                   // Events include the previous key-value pair.
  bool progress_notify = false;           // Next() returns periodic progress notifications.
  std::optional<std::size_t> first = {};  // The endpoint to try first.
  // Fail over if a member does not confirm the watch within this time.
  std::chrono::milliseconds open_timeout{3000};
  // Next() fails if no member has confirmed the watch by this time. Once confirmed, it retries forever.
  std::chrono::milliseconds first_open_timeout{5000};
};

// A watch that survives member failures.
//
// A broken stream resumes on another endpoint after the last delivered revision. No event is lost or
// repeated, and revisions are delivered whole. It ends if the server rejects the watch (compacted history, an
// empty range, no permission).
//
// A watcher has no thread: all I/O, including reconnection, happens in Next(). Only Stop() and
// RequestProgress() are thread-safe. The endpoints must outlive it.
class Watcher {
 public:
  Watcher(Endpoints& endpoints, WatchOptions options);
  ~Watcher();

  Watcher(const Watcher&) = delete;
  Watcher& operator=(const Watcher&) = delete;

  // Waits up to `time` for the next response:
  //   OK: the events of whole revisions. Without events, all up to header.revision has been delivered.
  //   DeadlineExceeded: nothing arrived; call again.
  // All other errors are final:
  //   Cancelled: Stop() was called.
  //   OutOfRange with CompactRevisionOf() > 0: earlier history is compacted; see cancellation().
  //   Unavailable: the watch was never opened.
  //   DataLoss: the server sent events out of order.
  //   anything else: the server rejected the watch.
  // A login is not interrupted: it can delay the return by up to `open_timeout`.
  absl::StatusOr<pb::WatchResponse> Next(std::chrono::milliseconds time);

  // Ends the watch and interrupts Next(). Any thread.
  void Stop();

  // Requests a progress notification, which Next() returns. Lost if the stream breaks. Any thread.
  void RequestProgress();

  // The response by which the server ended the watch, if it did.
  const std::optional<pb::WatchResponse>& cancellation() const { return cancellation_; }
  // The next revision this watch waits for.
  std::int64_t next_revision() const;
  // How often the watch has resumed on a new stream.
  std::int64_t resumptions() const { return streams_confirmed_ > 0 ? streams_confirmed_ - 1 : 0; }
  // Streams that broke, or could not be opened.
  std::int64_t failures() const;
  // Duplicate events that were dropped.
  std::int64_t repeated_events() const;

 private:
  // Handles Stop(), RequestProgress() and a watch that has never opened. An error ends the watch.
  absl::Status DoWhatIsDue();
  void Create();
  // How long one member may take for the login, and to confirm the watch.
  std::chrono::milliseconds OpenTimeout() const;
  // Handles a received message. Returns the result for Next(), if there is one yet.
  std::optional<absl::StatusOr<pb::WatchResponse>> OnResponse(pb::WatchResponse response);
  std::optional<absl::StatusOr<pb::WatchResponse>> OnCancelled(const pb::WatchResponse& response);
  absl::Status End(absl::Status status);

  Endpoints& endpoints_;
  const WatchOptions options_;
  const std::unique_ptr<WatchCursor> cursor_;
  const std::unique_ptr<ResumingStream<pb::WatchRequest, pb::WatchResponse>> stream_;
  std::atomic<bool> stopped_ = false;
  std::atomic<bool> progress_wanted_ = false;
  const SteadyTime first_open_by_;
  bool is_confirmed_ = false;  // The server has sent `created` on this stream.
  std::int64_t streams_confirmed_ = 0;
  absl::Status rejection_;  // A learner's. It is the result if the watch never opens.
  std::optional<pb::WatchResponse> cancellation_;
  std::optional<absl::Status> ended_;  // Once set, every Next() returns it.
};

}  // namespace cairn::kv::client
