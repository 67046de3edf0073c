#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "kv/model/revision.h"
#include "raft/base/types.h"

namespace cairn::kv {

// The replicated state of a client session: its deadline and the responses cached for retries.
struct SessionState {
  std::int64_t ttl_seconds = 0;    // As opened.
  ClusterTime deadline;            // The session cannot expire earlier.
  std::uint64_t owner = 0;         // The auth::User::id of its creator; 0 if anonymous.
  std::uint64_t acknowledged = 0;  // Sequence numbers up to this one are rejected.
  // Encoded responses (kv/store/schema/session_rows.h) by sequence number, all above `acknowledged`.
  absl::btree_map<std::uint64_t, std::string> responses = {};
  std::size_t bytes = 0;  // Invariant: the sum of CachedResponseBytes() over `responses`.
  struct Row {
    std::uint64_t last = 0;  // The row's highest sequence number. Once acknowledged, the row is reusable.
    std::size_t bytes = 0;
  };
  std::vector<Row> rows = {};  // The store rows that hold the responses.
  std::size_t row_bytes = 0;   // Invariant: the sum of the rows' `bytes`.
};

// The accounted size of a cached response, including container overhead.
constexpr std::size_t CachedResponseBytes(std::size_t response) { return response + 64; }

// All sessions, indexed by ID and by deadline. size() and DueBy() are thread-safe; all other methods are for
// the applier.
class SessionTable {
 public:
  // REQUIRES: there is no session `id`.
  void Add(SessionId id, SessionState session);
  // REQUIRES: there is a session `id`.
  void SetDeadline(SessionId id, ClusterTime deadline);
  void Remove(SessionId id);
  // REQUIRES: session `id` exists, and `sequence` is neither cached nor acknowledged.
  void CacheResponse(SessionId id, std::uint64_t sequence, std::string response);
  // Evicts the responses up to `acknowledged`. REQUIRES: session `id` exists; `acknowledged` does not
  // decrease.
  void Acknowledge(SessionId id, std::uint64_t acknowledged);
  // Records the contents of store row `number`. REQUIRES: session `id` exists.
  void SetRow(SessionId id, std::size_t number, SessionState::Row row);
  // Records that row 0 holds all cached responses. REQUIRES: session `id` exists.
  void SetOnlyRow(SessionId id, SessionState::Row row);

  // Returns null if not found. The pointer is valid until the session is removed.
  [[nodiscard]] const SessionState* Find(SessionId id) const;
  // The total over all sessions.
  [[nodiscard]] std::size_t response_bytes() const { return response_bytes_; }

  [[nodiscard]] std::size_t size() const;
  // Returns up to `max` sessions with a deadline at or before `time`, earliest first.
  [[nodiscard]] std::vector<SessionId> DueBy(ClusterTime time, std::size_t max) const;

 private:
  [[nodiscard]] SessionState& Get(SessionId id);

  std::size_t response_bytes_ = 0;  // Invariant: the sum of the sessions' `bytes`.
  absl::flat_hash_map<SessionId, std::unique_ptr<SessionState>> sessions_;  // Applier only.
  mutable absl::Mutex mu_;
  // Invariant: one element per session.
  absl::btree_set<std::pair<ClusterTime, SessionId>> by_deadline_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv
