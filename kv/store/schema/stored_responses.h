#pragma once

#include <absl/status/status.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/lease/session_table.h"
#include "kv/store/ordered_kv.h"
#include "kv/store/schema/session_rows.h"

namespace cairn::kv {

// Persists the cached responses of a SessionTable (docs/internals/leases.md).
//
// The client's next request evicts most responses within milliseconds, so all responses of a batch go into
// one journal row. When the journal is full or a session is removed, one batch drains it: responses that are
// still cached move to per-session rows.
//
// Applier only.
class StoredResponses {
 public:
  // `sessions` outlives this.
  StoredResponses(SessionTable& sessions, std::size_t max_journal_bytes)
      : sessions_(sessions), max_journal_bytes_(max_journal_bytes) {}

  // Loads the responses into the table. Returns DataLoss if a row is damaged
  // or has no session. REQUIRES: this is the first call, and the table has the store's sessions.
  absl::Status Load(OrderedKv& kv);

  // Journals an encoded response that is being added to the table.
  void Add(SessionId id, std::uint64_t sequence, std::string_view response);
  // Call before removing the session from the table, with the batch of the next PutInto().
  void RemoveSession(SessionId id, WriteBatch& batch);

  // Bytes added since the last batch.
  [[nodiscard]] std::size_t pending_bytes() const { return pending_.size(); }
  // Adds the writes to `batch` that make the stored responses match the table.
  void PutInto(WriteBatch& batch);

 private:
  using Request = std::pair<SessionId, std::uint64_t>;

  absl::Status LoadRows(OrderedKv& kv);
  absl::Status LoadRow(const schema::ResponseRowId& row_id, std::string_view value);
  absl::Status LoadJournal(OrderedKv& kv);
  absl::Status LoadResponse(SessionId id, const schema::NumberedResponse& stored);

  void DrainJournal(WriteBatch& batch);
  // Writes the still-cached responses to `requests`, which belong to `session`, as one row.
  void PutRow(const SessionState& session, std::span<const Request> requests, bool may_consolidate,
              WriteBatch& batch);
  // Replaces all of the session's rows with one.
  void ConsolidateRows(SessionId id, const SessionState& session, WriteBatch& batch);

  SessionTable& sessions_;
  const std::size_t max_journal_bytes_;
  std::string pending_;             // The journal's next row.
  std::vector<Request> journaled_;  // The requests in `pending_` and in the journal.
  std::uint64_t journal_rows_ = 0;  // Invariant: rows are numbered from 0 without gaps.
  std::size_t journal_bytes_ = 0;
  bool session_ended_ = false;  // Since the last batch.
};

}  // namespace cairn::kv
