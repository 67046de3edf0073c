#pragma once

#include <absl/status/status.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/lease/session_book.h"
#include "kv/store/ordered_kv.h"
#include "kv/store/schema/session_rows.h"

namespace cairn::kv {

// Keeps the store's rows of answers in step with a SessionBook (ADR 14).
//
// Most answers are forgotten within milliseconds, with their client's next request. So those of a batch,
// whatever their sessions, are one row of a journal. When that is full, or a session ends, it is settled:
// what is still remembered of it goes to the rows of the sessions, and it is emptied, in one batch.
//
// The applier's thread.
class StoredAnswers {
 public:
  // `sessions` outlives this.
  StoredAnswers(SessionBook& sessions, std::size_t most_journal_bytes)
      : sessions_(sessions), most_journal_bytes_(most_journal_bytes) {}

  // Gives the book, which has the store's sessions by now, their answers. Data loss if a row is damaged or of
  // no session. Writes to a store of format 1. Once, and first.
  absl::Status Load(OrderedKv& kv);

  // An encoded answer that the book is given.
  void Add(SessionId id, std::uint64_t sequence, std::string_view answer);
  // Before the book lets the session go. `batch` is the one for the next PutInto().
  void EndSession(SessionId id, WriteBatch& batch);

  // Of what was added since the last batch.
  [[nodiscard]] std::size_t pending_bytes() const { return pending_.size(); }
  // A store that gets `batch` loads what the book remembers now.
  void PutInto(WriteBatch& batch);

 private:
  using Request = std::pair<SessionId, std::uint64_t>;

  absl::Status LoadRows(OrderedKv& kv);
  absl::Status LoadRow(const schema::AnswersPlace& place, std::string_view value);
  absl::Status LoadJournal(OrderedKv& kv);
  absl::Status LoadAnswer(SessionId id, const schema::NumberedAnswer& stored);

  void Settle(WriteBatch& batch);
  // Those of `requests`, all of one session, that it still remembers become one of its rows.
  void PutRow(const Session& session, std::span<const Request> requests, bool may_gather, WriteBatch& batch);
  // Puts all that the session remembers into one row, and takes its others away.
  void Gather(SessionId id, const Session& session, WriteBatch& batch);

  SessionBook& sessions_;
  const std::size_t most_journal_bytes_;
  std::string pending_;             // The journal's next row.
  std::vector<Request> unsettled_;  // In that row and in the journal.
  std::uint64_t journal_rows_ = 0;  // Invariant: they are numbered from 0, without a gap.
  std::size_t journal_bytes_ = 0;
  bool session_ended_ = false;  // Since the last batch.
};

}  // namespace cairn::kv
