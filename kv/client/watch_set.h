#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "kv/client/resuming_stream.h"
#include "kv/client/watch_cursor.h"
#include "kv/client/watch_options.h"

namespace cairn::kv::client {

// Any number of watches on one stream. When the stream breaks, each resumes on the next one after the last
// revision that it has delivered.
//
// It has no thread: all I/O happens in Poll(). Only Wake() and failovers() are thread-safe. The endpoints
// must outlive it.
class WatchSet {
 public:
  using Id = std::uint64_t;

  struct Update {
    enum class Kind : std::uint8_t {
      kConfirmed,  // Once for each stream.
      kResponse,   // Whole revisions, or progress.
      kEnded,      // The watch has left the set. `response` is the server's cancellation, if it sent one.
    };

    Id id = 0;
    Kind kind = Kind::kResponse;
    std::int64_t resume_revision = 0;  // For a watch that continues after this update.
    pb::WatchResponse response = {};
    absl::Status status = {};  // Why it ended.
    // With kConfirmed: the member has started since the watch last heard of the cluster, perhaps on older
    // data.
    bool follows_restart = false;
  };

  // Without `first`, it begins at the endpoint that responded last.
  WatchSet(Endpoints& endpoints, std::optional<std::size_t> first);

  // `listed` is the header of the read that the watch continues, if there was one, and `asked` its start.
  Id Add(WatchOptions options, const pb::ResponseHeader& listed = {},
         SteadyTime asked = std::chrono::steady_clock::now());
  // Updates that are queued may still name it.
  void Remove(Id id);
  // Asks for a progress notification to every watch. The request is lost if the stream breaks.
  void RequestProgress() { wants_progress_ = true; }
  // Gives up the member unless it sends some message within `silence`.
  void Await(std::chrono::milliseconds silence) { stream_.Await(silence); }

  // Returns a queued update, or else waits until `deadline` for one event of the stream, which may bring
  // none. A member has `open_timeout` for each step of opening. A login and a check of the revision are not
  // interrupted.
  std::optional<Update> Poll(SteadyTime deadline, std::chrono::milliseconds open_timeout);
  void Wake() { stream_.Wake(); }
  // Ends the stream. No Poll() may follow.
  void Close() { stream_.Close(); }

  // OK while a member serves the stream. Otherwise why the last stream ended, or could not be opened.
  [[nodiscard]] absl::Status status() const { return is_served_ ? absl::OkStatus() : stream_.failure(); }
  // Whether the last Poll() has found nothing to do.
  [[nodiscard]] bool is_idle() const { return is_idle_; }
  [[nodiscard]] std::uint64_t member_id() const { return member_id_; }
  [[nodiscard]] std::int64_t failovers() const { return stream_.failovers(); }
  // REQUIRES: the watch is in the set.
  [[nodiscard]] std::int64_t resume_revision(Id id) const { return watches_.at(id).cursor.resume_revision(); }
  [[nodiscard]] bool has_updates() const { return !updates_.empty(); }
  [[nodiscard]] std::int64_t repeated_events() const { return repeated_; }

 private:
  struct Watch {
    WatchOptions options;
    WatchCursor cursor;
    // All that the watch has seen is from a cluster that was running at this time or later. It is the time of
    // a request, because a response may be read long after it was sent, as in a process that was paused.
    SteadyTime valid_at;
    SteadyTime created_at = {};                  // When the present stream's request for it was written.
    std::optional<std::int64_t> server_id = {};  // Set while it is confirmed on the present stream.
    bool has_logged_in_again = false;            // Since its last confirmation.
  };

  void Write();
  [[nodiscard]] pb::WatchRequest CreateRequest(const Watch& watch) const;
  void ForgetStream();
  void OnResponse(pb::WatchResponse& response);
  void ReadOrigin(pb::WatchResponse& response);
  void OnCreated(pb::WatchResponse& response);
  // Returns OtherStore() if the store cannot continue the watch, or the error of a read that would have told.
  absl::Status CheckStore(const Watch& watch, const pb::ResponseHeader& header);
  absl::StatusOr<pb::RangeResponse> Read(const pb::RangeRequest& request);
  [[nodiscard]] bool FollowsRestart(const Watch& watch) const { return watch.valid_at < member_started_; }
  void OnProgress(const pb::WatchResponse& response);
  void OnCancelled(const pb::WatchResponse& response);
  void Deliver(Id id, pb::WatchResponse response);
  void End(Id id, absl::Status status, pb::WatchResponse cancellation = {});
  void Abandon(const std::string& cause);

  Endpoints& endpoints_;
  ResumingStream<pb::WatchRequest, pb::WatchResponse> stream_;
  std::map<Id, Watch> watches_;
  Id last_id_ = 0;
  std::deque<Update> updates_;  // At most two for each watch, since Poll() reads only when there is none.
  std::chrono::milliseconds open_timeout_{0};
  bool wants_progress_ = false;
  bool is_idle_ = false;
  std::int64_t repeated_ = 0;

  // All that follows describes the present stream.
  std::deque<Id> to_create_;
  std::deque<Id> creating_;  // The server responds in this order. Some may have been removed.
  std::map<std::int64_t, Id> by_server_id_;
  std::deque<std::int64_t> to_cancel_;
  std::set<std::int64_t> cancelling_;  // Until the server has acknowledged it.
  std::int64_t highest_server_id_ = -1;
  bool has_response_ = false;
  bool is_served_ = false;
  WatchCursor::Origin origin_;  // Not null if the server is cairn's.
  std::uint64_t member_id_ = 0;
  SteadyTime member_started_ = SteadyTime::min();  // No earlier than the truth. Unknown with etcd.
  std::optional<std::int64_t> read_revision_;      // Of a linearizable read since the stream has opened.
};

}  // namespace cairn::kv::client
