#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>

#include "kv/client/endpoints.h"
#include "kv/client/proto.h"
#include "kv/client/watch_options.h"

namespace cairn::kv::client {

class WatchSet;

// A watch that survives member failures.
//
// A broken stream resumes on another endpoint after the last delivered revision. No event is lost or
// repeated, and revisions are delivered whole. It ends if the server rejects the watch (compacted history, an
// empty range, no permission), or if it meets another cluster or a store that has gone back.
//
// A watcher has no thread: all I/O, including reconnection, happens in Next(). A Subscription
// (subscription.h) calls back instead. Only Stop() and RequestProgress() are thread-safe. The endpoints must
// outlive it.
class Watcher {
 public:
  // Every change after its return is delivered. Without a start revision, it therefore waits for a member to
  // confirm the watch. If none does, Next() returns the error.
  Watcher(Endpoints& endpoints, WatchOptions options);
  // Delivers every change after the read that had this header, in place of `options.start_revision`.
  Watcher(Endpoints& endpoints, WatchOptions options, const pb::ResponseHeader& listed);
  ~Watcher();

  Watcher(const Watcher&) = delete;
  Watcher& operator=(const Watcher&) = delete;

  // Waits up to `time` for the next response:
  //   OK: the events of whole revisions, or none. All up to header.revision has been delivered.
  //   DeadlineExceeded: nothing arrived; call again. status() tells whether the cluster serves the watch.
  // All other errors are final:
  //   Cancelled: Stop() was called.
  //   OutOfRange with CompactRevisionOf() > 0: earlier history is compacted; see cancellation().
  //   Unavailable: the watch was never opened.
  //   DataLoss: with NeedsNewList(), the store is another one. Otherwise it sent events out of order.
  //   anything else: the server rejected the watch.
  // A login is not interrupted: it can delay the return by up to `open_timeout`.
  absl::StatusOr<pb::WatchResponse> Next(std::chrono::milliseconds time);

  // Ends the watch and interrupts Next(). Any thread.
  void Stop();

  // Requests a progress notification, which Next() returns. Lost if the stream breaks. Any thread.
  void RequestProgress();

  // As of the last Next(): OK if a member with a leader serves the watch, so that no event means no change.
  // Otherwise why none does. A member that hangs is noticed within ChannelOptions' keepalive times.
  absl::Status status() const;
  // The response by which the server ended the watch, if it did.
  const std::optional<pb::WatchResponse>& cancellation() const { return cancellation_; }
  // The start revision of a watch that continues this one without a gap.
  std::int64_t next_revision() const { return next_revision_; }
  // How often the watch has resumed on a new stream.
  std::int64_t resumptions() const { return streams_confirmed_ > 0 ? streams_confirmed_ - 1 : 0; }
  // Streams that broke, or could not be opened.
  std::int64_t failures() const;
  // Duplicate events that were dropped.
  std::int64_t repeated_events() const;

 private:
  // Waits for one event of the stream. Returns the result for Next(), if there is one yet.
  std::optional<absl::StatusOr<pb::WatchResponse>> Step(SteadyTime deadline);
  // Handles Stop(), RequestProgress() and a watch that has never opened. An error ends the watch.
  absl::Status DoWhatIsDue();
  // How long one member may take for the login, and to confirm the watch.
  std::chrono::milliseconds OpenTimeout() const;
  absl::Status End(absl::Status status);

  Endpoints& endpoints_;
  const WatchOptions options_;
  const std::unique_ptr<WatchSet> set_;
  std::int64_t next_revision_;
  const std::uint64_t id_;  // In the set.
  // Of `first_open_timeout`. The time between calls of Next() does not count, since no attempt is made then.
  SteadyTime::duration opening_left_;
  std::atomic<bool> stopped_ = false;
  std::atomic<bool> progress_wanted_ = false;
  std::int64_t streams_confirmed_ = 0;
  absl::Status rejection_;  // A learner's. It is the result if the watch never opens.
  std::optional<pb::WatchResponse> cancellation_;
  std::optional<absl::Status> ended_;  // Once set, every Next() returns it.
};

}  // namespace cairn::kv::client
