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

// A client that may ask again for what it has asked already, and what it was answered.
struct Session {
  std::int64_t ttl_seconds = 0;  // As opened.
  ClusterTime deadline;          // Nobody may end it before.
  std::uint64_t owner = 0;       // The auth::User::id of who opened it; 0: anonymous.
  std::uint64_t answered = 0;    // No request up to here will come again; if it does it is refused.
  // By sequence number, as they are stored (kv/store/schema/session_rows.h). Invariant: all are above
  // `answered`.
  absl::btree_map<std::uint64_t, std::string> answers = {};
  std::size_t bytes = 0;  // Invariant: the sum of RememberedBytes() of the answers.
  struct Row {
    std::uint64_t last = 0;  // Sequence number. A row up to `answered` can be written anew.
    std::size_t bytes = 0;
  };
  std::vector<Row> rows = {};  // Of answers, in the store.
  std::size_t row_bytes = 0;   // Invariant: the sum of the rows' `bytes`.
};

// What an answer counts for, its place in memory included.
constexpr std::size_t RememberedBytes(std::size_t answer) { return answer + 64; }

// The sessions there are. One thread changes it, the applier, and it alone may look at a session; any thread
// may ask how many there are and which are due.
class SessionBook {
 public:
  // REQUIRES: there is no session `id`.
  void Add(SessionId id, Session session);
  // REQUIRES: there is a session `id`.
  void SetDeadline(SessionId id, ClusterTime deadline);
  void Remove(SessionId id);
  // REQUIRES: there is a session `id` without an answer to `sequence`, which is above what is answered.
  void Remember(SessionId id, std::uint64_t sequence, std::string answer);
  // Drops the answers up to `answered`. REQUIRES: there is a session `id`, of which no more is answered yet.
  void Forget(SessionId id, std::uint64_t answered);
  // What its row `number` of the store holds now. REQUIRES: there is a session `id`.
  void SetRow(SessionId id, std::size_t number, Session::Row row);
  // All that is remembered is in row 0. REQUIRES: there is a session `id`.
  void SetOnlyRow(SessionId id, Session::Row row);

  // For the applier; null if there is none. Until it is removed.
  [[nodiscard]] const Session* Find(SessionId id) const;
  // Of all sessions together. For the applier.
  [[nodiscard]] std::size_t answer_bytes() const { return answer_bytes_; }

  [[nodiscard]] std::size_t size() const;
  // Those whose deadline is not after `time`, soonest first, not more than `max`.
  [[nodiscard]] std::vector<SessionId> DueBy(ClusterTime time, std::size_t max) const;

 private:
  [[nodiscard]] Session& Get(SessionId id);

  std::size_t answer_bytes_ = 0;  // Invariant: the sum of the sessions' `bytes`.
  absl::flat_hash_map<SessionId, std::unique_ptr<Session>> sessions_;  // The applier's.
  mutable absl::Mutex mu_;
  // Invariant: has each of `sessions_` once.
  absl::btree_set<std::pair<ClusterTime, SessionId>> by_deadline_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv
